package policy

import (
	"slices"
	"time"

	"github.com/notifier/notifier"
)

// ShortLived reports whether the type has a secret and expires within an hour. Its content is erased once it has
// expired, and the pause after a restore does not hold it. It does not depend on SignIn.
func (p *Policy) ShortLived() bool {
	if p.ExpiresAfter <= 0 || p.ExpiresAfter > time.Hour {
		return false
	}
	for _, d := range p.Data {
		if d.Secret {
			return true
		}
	}
	return false
}

// HasCode reports whether the policy declares a one-time code.
func (p *Policy) HasCode() bool {
	for _, d := range p.Data {
		if d.Code {
			return true
		}
	}
	return false
}

// defaultSignIn returns the value of sign_in for a policy that omits it. A short-lived secret alone is not enough,
// because it can be a voucher, which must obey unsubscribes.
func (p *Policy) defaultSignIn() bool {
	return p.ShortLived() && !p.Unsubscribe && (p.HasCode() || p.IgnoreUnsubscribes)
}

// resolveSignIn sets SignIn, and the settings that it implies. stated is the value in the policy file, if it has one.
func (p *Policy) resolveSignIn(stated bool) {
	p.SignIn = stated
	if !p.own.Has("sign_in") {
		p.SignIn = p.defaultSignIn()
	}
	if !p.SignIn {
		return
	}
	if p.isSetBySignIn("unsubscribe") {
		p.Unsubscribe = false
	}
	if p.isSetBySignIn("ignore_unsubscribes") {
		p.IgnoreUnsubscribes = !p.Unsubscribe
	}
	if p.isSetBySignIn("ignore_complaints") {
		p.IgnoreComplaints = true
	}
	if p.isSetBySignIn("priority") {
		p.Priority = notifier.PriorityHigh
	}
	if p.isSetBySignIn("quiet_hours") {
		p.QuietHours = nil
		p.quiet = notifier.QuietHours{}
	}
	if p.isSetBySignIn("lease") {
		p.Lease = minDefaultLease
	}
	// With several secrets, such as an HTML and a text body, one of them may well be blank.
	if secrets := p.SecretData(); len(secrets) == 1 {
		d := p.Data[secrets[0]]
		if d.Required && !d.Filled {
			d.Filled = true
			p.Data[secrets[0]] = d
			p.filledBySignIn = secrets[0]
		}
	}
}

// isSetBySignIn reports whether sign_in decides a top-level field. Only the type's own file takes precedence, because
// the defaults file is written for other types.
func (p *Policy) isSetBySignIn(field any) bool {
	if !p.SignIn || p.own.Has(field) {
		return false
	}
	if field == "lease" {
		// With a short lease, a stall could cost a claim_first delivery its only attempt.
		return p.Order == notifier.OrderSendFirst
	}
	return slices.Contains([]any{"unsubscribe", "ignore_unsubscribes", "ignore_complaints", "priority", "quiet_hours"}, field)
}

func (c *checker) checkSignIn() {
	if c.SignIn && len(c.SecretData()) == 0 && !c.own.Unread("data") {
		c.addError(at("sign_in"), "requires a variable with secret: true or code: true; mark the code or link, so that the dashboard hides it")
	}
}
