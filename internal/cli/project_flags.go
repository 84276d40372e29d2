package cli

import (
	"errors"
	"flag"
	"fmt"
	"path"

	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/text/phrase"
	"github.com/notifier/notifier/policy"
)

const configName = config.FileName

// projectFlags are the flags of the commands that read a project.
type projectFlags struct {
	set *flag.FlagSet
	config.Sources
}

// define adds -config and, if folders is true, -policies and -templates.
func (p *projectFlags) define(f *flag.FlagSet, folders bool) {
	p.set = f
	f.StringVar(&p.File, "config", configName, "the configuration `FILE`")
	if folders {
		f.StringVar(&p.PoliciesDir, "policies", "", "read policies from this `DIR` instead of the configured directory")
		f.StringVar(&p.TemplatesDir, "templates", "", "read templates from this `DIR` instead of the configured directory")
	}
}

func (p *projectFlags) load(getenv func(string) string) (*config.Project, error) {
	p.Required = wasSet(p.set, "config")
	return config.Load(p.Sources, getenv)
}

// loadPolicies is like load, but skips the templates. See config.LoadPolicies.
func (p *projectFlags) loadPolicies(getenv func(string) string) (*config.Project, error) {
	p.Required = wasSet(p.set, "config")
	return config.LoadPolicies(p.Sources, getenv)
}

// loadPolicyOf is like loadPolicies, but skips other types. See config.LoadPolicyOf.
func (p *projectFlags) loadPolicyOf(typ string, getenv func(string) string) (*config.Project, error) {
	p.Required = wasSet(p.set, "config")
	return config.LoadPolicyOf(typ, p.Sources, getenv)
}

// findPolicy returns a type's policy in a project from loadPolicies, or an error if it is missing or invalid.
func findPolicy(pr *config.Project, typ string) (*policy.Policy, error) {
	pol := pr.Policies.Policy(typ)
	switch {
	case pr.Unread(typ) != nil:
		return nil, pr.Unread(typ)
	case len(pr.Policies.Types()) == 0:
		return nil, errors.New(pr.NoPolicy())
	case pol == nil:
		return nil, fmt.Errorf("unknown message type %q in %s; available types: %s", typ, pr.PoliciesDir, phrase.List(pr.Policies.Types()))
	}
	own := *pr
	own.Problems = nil
	for _, p := range pr.Problems {
		if p.File == pol.File || path.Base(p.File) == "_defaults.yaml" {
			own.Problems = append(own.Problems, p)
		}
	}
	return pol, own.Unusable()
}
