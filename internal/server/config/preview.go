package config

import (
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/text/strictyaml"
	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/templates"
)

// LoadPolicies reads a project without its templates, for a command that describes message types. The result cannot be
// served. Its Problems are only those of the policy files, because a missing account does not invalidate a policy.
func LoadPolicies(from Sources, getenv func(string) string) (*Project, error) {
	return loadPoliciesFrom(disk{}, from, getenv)
}

// LoadPolicyOf is like LoadPolicies, but skips the policies of other types. If typ has none, it reads them all, so that
// the caller can list the types that exist.
func LoadPolicyOf(typ string, from Sources, getenv func(string) string) (*Project, error) {
	p, err := loadPoliciesFrom(policyFilter{typ: typ}, from, getenv)
	if err != nil || p.Policies.Policy(typ) != nil {
		return p, err
	}
	return LoadPolicies(from, getenv)
}

// policyFilter is a disk whose directories list only one type's policy and the defaults.
type policyFilter struct {
	disk
	typ string
}

func (f policyFilter) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := f.disk.ReadDir(name)
	isOther := func(e fs.DirEntry) bool { return e.Name() != f.typ+".yaml" && e.Name() != "_defaults.yaml" }
	return slices.DeleteFunc(entries, isOther), err
}

func loadPoliciesFrom(files fs.FS, from Sources, getenv func(string) string) (*Project, error) {
	p, err := newProject(from, getenv)
	if err != nil {
		return nil, err
	}
	p.Policies, p.Problems = policy.Load(files, filepath.ToSlash(p.PoliciesDir))
	p.redactProblems()
	return p, nil
}

// WithTemplatesOf returns a copy of a project from LoadPolicyOf that has the templates of one policy. Its Problems are
// only those of these templates.
func (p *Project) WithTemplatesOf(pol *policy.Policy) *Project {
	isNeeded := func(folder string) bool {
		return slices.ContainsFunc(pol.Channels, func(ch policy.Channel) bool { return ch.Template == folder })
	}
	own := *p
	dir := filepath.ToSlash(p.TemplatesDir)
	own.Templates, own.Problems = templates.LoadWith(disk{}, dir, templates.Options{Only: isNeeded})
	if !slices.ContainsFunc(own.Templates.All(), (*templates.Template).Misread) {
		// The problems in the shared folder are then about the unsubscribe page, which is not part of a message.
		own.Problems = slices.DeleteFunc(own.Problems, func(problem strictyaml.Problem) bool {
			return strings.HasPrefix(problem.File+"/", path.Join(dir, templates.SharedFolder)+"/")
		})
	}
	own.redactProblems()
	return &own
}
