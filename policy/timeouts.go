package policy

import (
	"time"

	"github.com/notifier/notifier"
)

// A hung request or a crashed node must leave time for a retry, so the defaults of send_timeout and lease are at most a
// quarter of expires_after.

const (
	// minDefaultSendTimeout lets a provider that is merely slow respond.
	minDefaultSendTimeout = 10 * time.Second
	// minDefaultLease lets another node take over soon after a crash, and still covers a ten-second Postgres switchover.
	minDefaultLease = 20 * time.Second
)

// DefaultSendTimeout returns the send_timeout of a channel that sets none. usual is the channel's own default, which
// stays if no retry could follow a timeout.
func (p *Policy) DefaultSendTimeout(usual time.Duration) time.Duration {
	if !p.resendsAfterTimeout() || p.ExpiresAfter <= minDefaultSendTimeout {
		return usual
	}
	return p.fitIntoLifetime(usual, minDefaultSendTimeout)
}

// resolveLease shortens the default lease if the delivery is retried after a crash.
func (p *Policy) resolveLease() {
	if p.retriesUnknown() && !p.isSet("lease") {
		p.Lease = p.fitIntoLifetime(defaultLease, minDefaultLease)
	}
}

func (p *Policy) fitIntoLifetime(usual, shortest time.Duration) time.Duration {
	quarter := (p.ExpiresAfter / 4).Truncate(time.Second)
	return min(usual, max(quarter, shortest))
}

// retriesUnknown reports whether an attempt with an unknown outcome can be followed by another.
func (p *Policy) retriesUnknown() bool {
	hasSecondAttempt := p.Retry.MaxAttempts != 1 && p.Retry.MaxUnknown != 1
	return p.Order == notifier.OrderSendFirst && p.Unknown != notifier.UnknownStop && hasSecondAttempt
}

// resendsAfterTimeout is like retriesUnknown, but false if the retry depends on a lookup or on the account's key window.
func (p *Policy) resendsAfterTimeout() bool {
	return p.Unknown == notifier.UnknownResend && p.retriesUnknown()
}
