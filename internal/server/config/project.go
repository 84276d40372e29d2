package config

import (
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/notifier/notifier/internal/request"
	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/strictyaml"
	"github.com/notifier/notifier/templates"
)

// Project is what an installation says: configuration, policies and templates.
type Project struct {
	*Settings
	Policies  *policy.Set
	Templates *templates.Set
	// Problems is everything that is wrong, warnings included.
	Problems []strictyaml.Problem
}

// Sources are where a project is read from.
type Sources struct {
	// File is the configuration, and Required says that it must be there.
	File     string
	Required bool
	// PoliciesDir and TemplatesDir are read in the place of the folders that the
	// configuration names; empty: those are.
	PoliciesDir, TemplatesDir string

	// reloading is true if the project is read for a running server.
	reloading bool
}

// Load reads all and checks each part by itself and the parts against each
// other. Problems are in the project; an error says that nothing could be read.
func Load(from Sources, getenv func(string) string) (*Project, error) {
	settings, problems, err := read(from, getenv)
	if err != nil {
		return nil, err
	}
	p := &Project{Settings: settings, Problems: problems}
	if from.PoliciesDir != "" {
		p.PoliciesDir = from.PoliciesDir
	}
	if from.TemplatesDir != "" {
		p.TemplatesDir = from.TemplatesDir
	}
	var more []strictyaml.Problem
	p.Policies, more = policy.Load(disk{p.files}, filepath.ToSlash(p.PoliciesDir))
	p.Problems = append(p.Problems, more...)
	p.Templates, more = templates.Load(disk{p.files}, filepath.ToSlash(p.TemplatesDir))
	p.Problems = append(p.Problems, more...)
	// Folders that are looked at by themselves are not held to accounts.
	alone := p.Source == "" && (from.PoliciesDir != "" || from.TemplatesDir != "")
	if p.Source == "" && !alone && len(p.Policies.Types()) > 0 {
		p.Problems = append(p.Problems, noFile(from.File))
	}
	known := p.Source != "" && !p.unread
	p.Problems = strictyaml.Sort(append(p.Problems, p.crossCheck(known && !alone)...))
	return p, nil
}

// Unread says why a type has no policy though it has a file; nil: it has none.
func (p *Project) Unread(typ string) error {
	file := path.Join(filepath.ToSlash(p.PoliciesDir), typ) + "."
	for _, problem := range p.Problems {
		if rest, ok := strings.CutPrefix(problem.File, file); ok && !strings.Contains(rest, "/") && p.Policies.Policy(typ) == nil {
			return errors.New(problem.String())
		}
	}
	return nil
}

// Rules are what the project holds requests to, without accounts: nothing is sent
// by them.
func (p *Project) Rules() *request.Rules {
	return &request.Rules{Policies: p.Policies, Templates: p.Templates, Kinds: p.Channels.Kinds(), PublicURL: p.PublicURL}
}

// Errors counts the problems that are not warnings.
func (p *Project) Errors() int {
	n := 0
	for _, problem := range p.Problems {
		if !problem.Warning {
			n++
		}
	}
	return n
}

// Unusable says in one line why nothing can be served from the project: the first
// problem, and where to read the others. Nil: it can be.
func (p *Project) Unusable() error {
	n := p.Errors()
	for _, problem := range p.Problems {
		switch {
		case problem.Warning:
		case n == 1:
			return fmt.Errorf("%s", problem)
		default:
			return fmt.Errorf(`%s (and %d more: run "notifier check%s")`, problem, n-1, p.configFlag())
		}
	}
	if len(p.Policies.Types()) == 0 {
		return fmt.Errorf("%s", p.NoPolicy())
	}
	return nil
}

// NoPolicy says what to do in a folder without policies.
func (p *Project) NoPolicy() string {
	return fmt.Sprintf(`no policy in %s/: run "notifier init %s"`, filepath.ToSlash(p.PoliciesDir), filepath.ToSlash(filepath.Dir(p.PoliciesDir)))
}

// configFlag is what a command that is advised must be given as well.
func (p *Project) configFlag() string {
	if p.Source == "" || p.Source == FileName {
		return ""
	}
	return " -config " + p.Source
}
