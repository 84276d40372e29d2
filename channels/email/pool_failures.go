package email

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/emersion/go-smtp"
)

// A dial that fails after a reply, such as 421 or 535, has a known cause, so an email gets its error at once.
//
// A dial that fails without a reply may have met a connection limit or an outage. An open session does not show which,
// because it may hang. The failure is therefore held until one of these events:
//
//   - A session gets a response, so the server works. The dial is retried, unless enough dials have failed in a row to
//     suggest a connection limit.
//   - No session can respond, or none has for maxSilence. That is an outage, and an email gets the dial's error.

const (
	// maxSilence is how long the server counts as working without a response on any session.
	maxSilence = 5 * time.Second
	// limitStreak is how many consecutive failed dials mean a connection limit, and not one dead relay among several.
	limitStreak = 3
	// maxRejectionAge is how long a rejected login is kept for an email to report.
	maxRejectionAge = 20 * time.Second
)

var errConnectionLimit = errors.New("the SMTP server responds on other connections, so it probably limits their number")

func connectionLimitResult(cause error) sessionResult {
	return sessionResult{at: stageConnect, err: fmt.Errorf("%w (%w)", errConnectionLimit, cause)}
}

func (p *pool) recordSuccessfulDial() {
	p.failureStreak = 0
	p.rejectedLogin = nil
	p.recordResponse()
}

func (p *pool) recordFailedDial(d *dial) {
	switch {
	case !d.replied && !d.panicked:
		p.failureStreak++
		p.heldFailures = append(p.heldFailures, d)
	case len(p.waiters) > 0:
		p.reportDialError(d)
	case isLoginRejection(d.result):
		p.rejectedLogin = d
	}
}

func isLoginRejection(r sessionResult) bool {
	_, isReply := errors.AsType[*smtp.SMTPError](r.err)
	return isReply && r.at == stageAuth
}

// reportDialError gives the error of d to its owner, or else to another email. The engine reacts only to the errors of
// emails, so the pool would otherwise keep repeating a rejected login.
func (p *pool) reportDialError(d *dial) {
	if slices.Contains(p.waiters, d.owner) {
		p.answerWaiter(d.owner, d.result)
		return
	}
	p.failLastWaiter(d.result)
}

// reportRejectedLogin gives a recent rejection to the next email that would cause another login. In light traffic, a
// slow rejection usually arrives while no email waits.
func (p *pool) reportRejectedLogin() {
	d := p.rejectedLogin
	if d == nil || len(p.waiters) == 0 {
		return
	}
	p.rejectedLogin = nil
	if time.Since(d.endedAt) < maxRejectionAge {
		p.failLastWaiter(d.result)
	}
}

// recordResponse records that the server works, so the held failures were no outage.
func (p *pool) recordResponse() {
	p.activeAt = time.Now()
	if p.failureStreak >= limitStreak {
		p.reportConnectionLimit()
	}
	p.heldFailures = nil
}

// reportConnectionLimit shortens the queue by one email for each held failure. It spares the dials' owners, because an
// urgent email dials first, and is about to get a released session.
func (p *pool) reportConnectionLimit() {
	for _, d := range p.heldFailures {
		// Remove the advice about ports and TLS settings, which the working sessions disprove.
		cause := cmp.Or(errors.Unwrap(d.result.err), d.result.err)
		p.failLastWaiter(connectionLimitResult(cause))
	}
}

// expectsResponse reports whether any connection could still show that the server works.
func (p *pool) expectsResponse() bool { return p.busy > 0 || len(p.dials) > 0 }

// reportOutage gives the error of each held failure, if any, to an email.
func (p *pool) reportOutage() {
	for _, d := range p.heldFailures {
		p.reportDialError(d)
	}
	p.heldFailures = nil
}

// watchForSilence schedules an update for the moment at which the server would become silent, if that could cancel a
// dial or end a hold. That update schedules another if the server has responded meanwhile.
func (p *pool) watchForSilence(untilSilence time.Duration) {
	if p.silenceTimer != nil {
		return
	}
	if len(p.dials) > 0 || len(p.heldFailures) > 0 {
		p.silenceTimer = p.updateAfter(untilSilence, func() { p.silenceTimer = nil })
	}
}
