package config

import (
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
	p, err := newProject(from, getenv)
	if err != nil {
		return nil, err
	}
	p.Policies, p.Problems = policy.Load(disk{}, filepath.ToSlash(p.PoliciesDir))
	p.redactProblems()
	return p, nil
}

// WithTemplatesOf returns a copy of a project from LoadPolicies that has the templates of one policy. Its Problems are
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
