package delivery_test

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

const keyedEmail = "unknown: resend_keyed\nchannels: [{channel: email, account: main}]\n"

func TestKeyedResend(t *testing.T) {
	t.Parallel()
	const base = keyedEmail + "order: send_first\nretry: {initial: 100ms, factor: 1, max: 100ms, max_attempts: 3, max_unknown: 3}\n"
	const policy, unknown = base + "expires_after: 1h\n", "unknown reply_lost"
	const once, twice = "k:main", "k:main k:main"
	for name, tc := range map[string]struct {
		policy     string
		responses  []deliverytest.Response
		end, calls string
	}{
		"confirmed":              {policy, []deliverytest.Response{deliverytest.RespondLost}, "sent", twice},
		"first attempt rejected": {policy, []deliverytest.Response{deliverytest.RespondRefused}, "rejected refused", once},
		"resend rejected":        {policy, []deliverytest.Response{deliverytest.RespondLost, deliverytest.RespondRefused}, unknown, twice},
		"attempts used": {policy,
			[]deliverytest.Response{deliverytest.RespondLost, deliverytest.RespondTransient, deliverytest.RespondTransient}, unknown, twice + " k:main"},
		"half the window has passed": {policy, []deliverytest.Response{deliverytest.RespondLost.After(10 * time.Second)}, unknown, once},
		"outage": {policy,
			[]deliverytest.Response{deliverytest.RespondLost, deliverytest.RespondRetryAfter(25 * time.Second)}, unknown, twice},
		"window closes at the gate": {policy,
			[]deliverytest.Response{deliverytest.RespondLost, deliverytest.RespondOK.ConnectingFor(10 * time.Second)}, unknown, once},
		"expires while waiting": {base + "expires_after: 1m\n",
			[]deliverytest.Response{deliverytest.RespondLost, deliverytest.RespondRetryAfter(time.Hour)}, unknown, twice},
		"capped": {policy + deliverytest.OnePerHour,
			[]deliverytest.Response{deliverytest.RespondLost, deliverytest.RespondLost}, "unknown unknowns_used", twice},
	} {
		deliverytest.RunScenario(t, name, tc.policy, func(s *deliverytest.Scenario) {
			s.ScriptResponses(tc.responses...)
			s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), tc.end)
			s.WantCalls(tc.calls, 0)
		})
	}
	for name, change := range map[string]func(*deliverytest.Scenario){
		"account changed": func(s *deliverytest.Scenario) { s.Scope = "another server" },
		"window removed":  func(s *deliverytest.Scenario) { s.Window = 0 },
	} {
		deliverytest.RunScenario(t, name, policy, func(s *deliverytest.Scenario) {
			s.ScriptResponses(deliverytest.RespondLost)
			id := s.Submit(deliverytest.NoteRequest("k"))
			s.WithLock(func() { change(s) })
			s.WantEnd(id, unknown)
			s.WantCalls(once, 0)
		})
	}
	deliverytest.RunScenario(t, "no window", policy, func(s *deliverytest.Scenario) {
		s.WithLock(func() { s.Window = 0 })
		s.ScriptResponses(deliverytest.RespondLost)
		s.WantStates(s.Submit(deliverytest.NoteRequest("k")), unknown)
	})
	deliverytest.RunScenario(t, "unsent attempts are retried after the window", policy, func(s *deliverytest.Scenario) {
		s.ScriptResponses(deliverytest.RespondRetryAfter(15 * time.Second))
		s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), "sent")
	})
	deliverytest.RunScenario(t, "the window starts after quiet hours", policy+deliverytest.QuietSecondMinute, func(s *deliverytest.Scenario) {
		time.Sleep(time.Minute)
		s.ScriptResponses(deliverytest.RespondLost)
		s.WantEnd(s.Submit(deliverytest.NoteRequest("k")), "sent")
		s.WantCalls(twice, 2*time.Minute)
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
		deliverytest.RunScenario(t, name, tc.policy, func(s *deliverytest.Scenario) {
			s.ScriptResponses(deliverytest.RespondLost)
			id := s.Submit(deliverytest.NoteRequest("k"))
			s.Suppress(notifier.Suppression{Address: notifier.Address{Value: "ann@example.com"}, Channel: notifier.ChannelEmail, Cause: tc.cause})
			s.WithLock(func() { s.Scope = tc.scope })
			s.WantEnd(id, tc.end)
		})
	}
}
