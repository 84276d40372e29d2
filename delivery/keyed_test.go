package delivery_test

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
)

const keyedEmail = "unknown: resend_keyed\nchannels: [{channel: email, account: main}]\n"

func TestKeyedResend(t *testing.T) {
	t.Parallel()
	const base = keyedEmail + "order: send_first\nretry: {initial: 100ms, factor: 1, max: 100ms, max_attempts: 3, max_unknown: 3}\n"
	const policy, unknown = base + "expires_after: 1h\n", "unknown reply_lost"
	const once, twice = "k:main", "k:main k:main"
	for name, tc := range map[string]struct {
		policy     string
		responses  []response
		end, calls string
	}{
		"confirmed":                  {policy, []response{respondLost}, "sent", twice},
		"first attempt rejected":     {policy, []response{respondRefused}, "rejected refused", once},
		"resend rejected":            {policy, []response{respondLost, respondRefused}, unknown, twice},
		"attempts used":              {policy, []response{respondLost, respondTransient, respondTransient}, unknown, twice + " k:main"},
		"half the window has passed": {policy, []response{respondLost.after(10 * time.Second)}, unknown, once},
		"outage":                     {policy, []response{respondLost, respondRetryAfter(25 * time.Second)}, unknown, twice},
		"window closes at the gate":  {policy, []response{respondLost, respondOK.connectingFor(10 * time.Second)}, unknown, once},
		"expires while waiting":      {base + "expires_after: 1m\n", []response{respondLost, respondRetryAfter(time.Hour)}, unknown, twice},
		"capped":                     {policy + onePerHour, []response{respondLost, respondLost}, "unknown unknowns_used", twice},
	} {
		runScenario(t, name, tc.policy, func(s *scenario) {
			s.scriptResponses(tc.responses...)
			s.wantEnd(s.send(noteRequest("k")), tc.end)
			s.wantCalls(tc.calls, 0)
		})
	}
	for name, change := range map[string]func(*scenario){
		"account changed": func(s *scenario) { s.scope = "another server" },
		"window removed":  func(s *scenario) { s.window = 0 },
	} {
		runScenario(t, name, policy, func(s *scenario) {
			s.scriptResponses(respondLost)
			id := s.send(noteRequest("k"))
			s.withLock(func() { change(s) })
			s.wantEnd(id, unknown)
			s.wantCalls(once, 0)
		})
	}
	runScenario(t, "no window", policy, func(s *scenario) {
		s.withLock(func() { s.window = 0 })
		s.scriptResponses(respondLost)
		s.wantStates(s.send(noteRequest("k")), unknown)
	})
	runScenario(t, "unsent attempts are retried after the window", policy, func(s *scenario) {
		s.scriptResponses(respondRetryAfter(15 * time.Second))
		s.wantEnd(s.send(noteRequest("k")), "sent")
	})
	runScenario(t, "the window starts after quiet hours", policy+quietSecondMinute, func(s *scenario) {
		time.Sleep(time.Minute)
		s.scriptResponses(respondLost)
		s.wantEnd(s.send(noteRequest("k")), "sent")
		s.wantCalls(twice, 2*time.Minute)
	})
}

// An email's response is lost, and a suppression blocks its retry.
func TestKeyedResend_Suppressed(t *testing.T) {
	t.Parallel()
	const (
		base    = "order: send_first\nexpires_after: 1h\nretry: {initial: 100ms}\n"
		routed  = base + "unknown: resend_keyed\nroute: first\nchannels: [{channel: email, account: main, give_up_after: 10s}, {channel: apns}]\n"
		stopped = "suppressed suppression, suppressed gave_up"
	)
	for name, tc := range map[string]struct {
		policy string
		cause  notifier.SuppressionCause
		scope  string
		end    string
	}{
		"unsubscribe":                         {routed, notifier.CauseUnsubscribe, "", stopped},
		"unsubscribe after an account change": {routed, notifier.CauseUnsubscribe, "another server", stopped},
		"unsubscribe without a route":         {base + keyedEmail, notifier.CauseUnsubscribe, "", "unknown reply_lost"},
		"operator's suppression":              {routed, notifier.CauseOperator, "", "unknown reply_lost, sent"},
	} {
		runScenario(t, name, tc.policy, func(s *scenario) {
			s.scriptResponses(respondLost)
			id := s.send(noteRequest("k"))
			s.suppress(notifier.Suppression{Address: notifier.Address{Value: "ann@example.com"}, Channel: notifier.ChannelEmail, Cause: tc.cause})
			s.withLock(func() { s.scope = tc.scope })
			s.wantEnd(id, tc.end)
		})
	}
}
