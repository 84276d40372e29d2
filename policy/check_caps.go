package policy

import (
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/text/country"
	"github.com/notifier/notifier/internal/text/phrase"
	"github.com/notifier/notifier/internal/text/strictyaml"
)

func (c *checker) checkCaps(f *file) {
	seen := map[string]bool{}
	for i, written := range f.Caps {
		limit := c.Caps[i]
		if limit.Name == "" && c.hasDecodeError("caps", i) {
			continue
		}
		switch {
		case limit.Name == "":
			c.addError(at("caps", i, "name"), "required")
		case !capName.MatchString(limit.Name):
			c.addError(at("caps", i, "name"), "invalid cap name %q: use up to 64 characters from a-z, 0-9, - and _, starting with a letter or digit", limit.Name)
		case seen[limit.Name]:
			c.addError(at("caps", i, "name"), "duplicate cap name %q; names must be unique within a policy", limit.Name)
		}
		seen[limit.Name] = true
		c.checkCapScope(i, written)
		c.checkCapExceptions(i, written)
		c.checkCapChannels(i, limit)
		if limit.Limit < 1 {
			c.addError(at("caps", i, "limit"), "must be at least 1")
		}
		if limit.Window <= 0 {
			c.addError(at("caps", i, "window"), "must be greater than 0")
		}
	}
}

// maxScopedLimit is the highest limit of an address, country or tenant cap.
const maxScopedLimit = 1_000_000

// checkCapScope validates a cap's scope and the settings that depend on it.
func (c *checker) checkCapScope(i int, written fileCap) {
	limit, rules := c.Caps[i], []notifier.CapRule{notifier.CapSuppress, notifier.CapDefer}
	switch limit.Scope {
	case notifier.ScopeRecipient:
		c.checkCapVariables(i, written)
	case notifier.ScopeAddress:
	case notifier.ScopeCountry:
		rules = rules[:1]
		if slices.ContainsFunc(limit.On, func(ch notifier.Channel) bool { return ch != notifier.ChannelSMS }) {
			c.addError(at("caps", i, "on"), "a cap with scope: country counts only sms; remove on")
		} else if c.own.Has("caps") && len(limit.On) == 0 && !slices.ContainsFunc(c.Channels, func(ch Channel) bool { return ch.Channel == notifier.ChannelSMS }) {
			c.addWarning(at("caps", i, "scope"), "a cap with scope: country counts only sms, which the policy's channels do not include")
		}
	case notifier.ScopeTenant:
		rules[1] = notifier.CapPause
	default:
		c.addError(at("caps", i, "scope"), "invalid value %q; allowed: recipient, address, country, tenant", limit.Scope)
		return
	}
	code := slices.IndexFunc(c.variableNames(), func(name string) bool { return c.Data[name].Code })
	switch {
	case slices.Contains(rules, limit.Then):
		if limit.Then == notifier.CapPause && code >= 0 {
			c.addError(at("caps", i, "then"), "pause is not allowed with the one-time code in data.%s, because anyone could stop all codes by requesting some; use suppress", c.variableNames()[code])
		}
	case limit.Then == notifier.CapPause:
		c.addError(at("caps", i, "then"), "pause requires scope: tenant; allowed: %s", phrase.List(rules))
	default:
		c.addError(at("caps", i, "then"), "invalid value %q; allowed: %s", limit.Then, phrase.List(rules))
	}
	if limit.Scope == notifier.ScopeRecipient {
		return
	}
	if written.Per != nil {
		c.addError(at("caps", i, "per"), "not allowed with scope: %s; remove per or scope", limit.Scope)
	}
	if limit.Limit > maxScopedLimit {
		c.addError(at("caps", i, "limit"), "must be at most %d with scope: %s", maxScopedLimit, limit.Scope)
	}
}

// checkCapExceptions validates the countries that a cap ignores.
func (c *checker) checkCapExceptions(i int, written fileCap) {
	smsOnly := slices.Equal(written.On, []notifier.Channel{notifier.ChannelSMS})
	if len(written.Except) > 0 && written.Scope != notifier.ScopeCountry && !(written.Scope == notifier.ScopeTenant && smsOnly) {
		c.addError(at("caps", i, "except"), "requires scope: country, or scope: tenant with on: [sms]")
	}
	for j, code := range written.Except {
		if !country.Known(strings.ToUpper(code)) {
			c.addError(at("caps", i, "except", j), "unknown country %q; use two-letter ISO codes, such as US or GB", code)
		}
	}
}

// checkCapVariables validates a cap's "per" list, the template variables whose values select a
// counter. An optional variable is rejected, because all requests that omit it would
// share one counter. A secret variable is rejected, because the stored counter key would
// be derived from its value.
func (c *checker) checkCapVariables(i int, written fileCap) {
	path := at("caps", i, "per")
	if len(written.Per) > 0 && !slices.Contains(written.Per, perRecipient) {
		c.addError(path, "must include recipient, because frequency caps are counted per recipient")
	}
	for j, name := range written.Per {
		path := at("caps", i, "per", j)
		d, declared := c.Data[name]
		switch {
		case slices.Contains(written.Per[:j], name):
			c.addError(path, "%q is listed twice", name)
		case name == perRecipient:
		case !declared && c.ReportedUndeclared(name):
		case !declared:
			c.undeclared[name] = true
			c.addError(path, "%q is not declared under data; allowed: %s", name, phrase.List(append([]string{perRecipient}, c.variableNames()...)))
		case d.Secret:
			c.addError(path, "%q is secret and cannot be used in a cap, because counter keys are stored", name)
		case !d.Required:
			c.addError(path, "%q is optional, so requests that omit it would share one counter; declare it with required: true", name)
		}
	}
}

func (c *checker) checkCapChannels(i int, limit Cap) {
	for j, ch := range limit.On {
		uses := func(x Channel) bool { return x.Channel == ch }
		switch {
		case !slices.Contains(notifier.AllChannels(), ch):
			c.addError(at("caps", i, "on"), "unknown channel %q; allowed: %s", ch, channeltable.Names())
		case j > 0 && limit.On[j-1] == ch:
			c.addError(at("caps", i, "on"), "%s is listed twice", ch)
		case c.own.Has("caps") && !slices.ContainsFunc(c.Channels, uses):
			c.addWarning(at("caps", i, "on"), "the policy's channels do not include %s", ch)
		}
	}
}

// checkSharedCaps reports caps that have the same name in several policies but different
// settings. Caps with the same name share a counter.
func (s *Set) checkSharedCaps() []strictyaml.Problem {
	type first struct {
		policy *Policy
		cap    Cap
	}
	seen := map[string]first{}
	var problems []strictyaml.Problem
	for _, typ := range s.Types() {
		p := s.byType[typ]
		for i, c := range p.Caps {
			f, known := seen[c.Name]
			if !known {
				seen[c.Name] = first{p, c}
				continue
			}
			if f.policy == p {
				continue
			}
			if differs := differingField(f.cap, c); differs != "" {
				problems = append(problems, p.Problem(at("caps", i), "caps[%d]: the cap %q is shared with %s, which has a different value for %s; use the same settings or rename one cap",
					i, c.Name, f.policy.File, differs))
			}
		}
	}
	return problems
}

func differingField(a, b Cap) string {
	switch {
	case a.Then == notifier.CapPause || b.Then == notifier.CapPause:
		return "" // a cap that pauses counts each type separately
	case a.Limit != b.Limit:
		return "limit"
	case a.Window != b.Window:
		return "window"
	case a.Scope != b.Scope:
		return "scope"
	case !slices.Equal(a.Except, b.Except):
		return "except"
	case !slices.Equal(a.Per, b.Per):
		return "per"
	case (len(a.On) == 0) != (len(b.On) == 0):
		return "on (set it in both caps or in neither)"
	default:
		return ""
	}
}
