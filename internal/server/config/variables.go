package config

import (
	"maps"
	"slices"

	"github.com/notifier/notifier/internal/text/nearest"
	"github.com/notifier/notifier/policy"
)

// checkUnusedVariables reports declared variables that no template, collapse ID or cap uses.
func (c *crossChecker) checkUnusedVariables(p *policy.Policy) {
	read, renamed := c.usedVariables(p), map[string]string{}
	for missing, variable := range c.misspelledVariables(p) {
		renamed[variable] = missing
	}
	for _, name := range slices.Sorted(maps.Keys(p.Data)) {
		switch missing := renamed[name]; {
		case read[name], missing != "" && p.ReportedUndeclared(missing):
		case missing != "":
			c.found = append(c.found, p.Problem(at("data", name), "data.%s: declared but unused, while %q is used but not declared; check for a typo", name, missing))
		default:
			c.found = append(c.found, p.Warning(at("data", name), "data.%s: declared but not used by any template", name))
		}
	}
}

// usedVariables returns the variables that a type's templates, collapse IDs and caps use.
func (c *crossChecker) usedVariables(p *policy.Policy) map[string]bool {
	read := map[string]bool{}
	for i := range p.Channels {
		ch := &p.Channels[i]
		for _, t := range c.templatesOf(ch) {
			for _, name := range t.Variables() {
				read[name] = true
			}
		}
		for _, name := range collapseVariables(ch) {
			read[name] = true
		}
	}
	for _, limit := range p.Caps {
		for _, name := range limit.Per {
			read[name] = name != "recipient" // "recipient" is not a template variable
		}
	}
	return read
}

// misspelledVariables maps each undeclared variable to an unused declaration with a similar name.
// The typo is then reported once in the policy, instead of at every use.
func (c *crossChecker) misspelledVariables(p *policy.Policy) map[string]string {
	for i := range p.Channels {
		if !c.templatesLoaded(&p.Channels[i]) {
			return nil
		}
	}
	read := c.usedVariables(p)
	var idle []string
	for _, name := range slices.Sorted(maps.Keys(p.Data)) {
		if !read[name] {
			idle = append(idle, name)
		}
	}
	renamed := map[string]string{}
	for name, is := range read {
		if _, declared := p.Data[name]; !is || declared || name == policy.DatumUnsubscribe {
			continue
		}
		if variable := nearest.Word(name, idle); variable != "" {
			renamed[name] = variable
		}
	}
	return renamed
}
