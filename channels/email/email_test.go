package email_test

import (
	"fmt"
	"net/url"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/channelstest"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/simulate"
)

func simulatedAccount(s *simulate.Server) email.Config {
	f := s.Files()
	u := url.URL{Scheme: "smtp", User: url.UserPassword(f.SMTPUser, f.SMTPPassword), Host: s.SMTPAddr()}
	return email.Config{SMTP: u.String(), TLS: "starttls", From: "Shop <no-reply@example.com>",
		AccountConfig: channels.AccountConfig{CAFile: f.CAFile}}
}

func openSender(t *testing.T, cfg email.Config) *email.Sender {
	t.Helper()
	s, err := email.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func wantResult(o notifier.Outcome, r notifier.Reason) channels.Result {
	return channels.Result{Outcome: o, Reason: r}
}

// suiteCases returns one case per SMTP stage and reply.
func suiteCases() []channelstest.Case {
	sent := wantResult(notifier.OutcomeSent, notifier.ReasonNone)
	lost := wantResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost)
	throttled := wantResult(notifier.OutcomeNotSent, notifier.ReasonThrottled)
	busy := throttled
	busy.AccountWide = true
	refused := wantResult(notifier.OutcomeRejected, notifier.ReasonRefused)
	dead := wantResult(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress)
	credentials := wantResult(notifier.OutcomeNotSent, notifier.ReasonBadCredentials)
	unsent := wantResult(notifier.OutcomeNotSent, notifier.ReasonUnreachable)
	cases := []channelstest.Case{
		{Name: "slow_dot", Fault: simulate.Fault{Kind: simulate.FaultSlowDot, Delay: 300 * time.Millisecond}, Want: sent, Received: 1},
		// A small email is written together with its final dot, so the client cannot tell that the
		// server closed before reading the dot.
		{Name: "close_before_dot", Fault: simulate.Fault{Kind: simulate.FaultCloseBeforeDot}, Want: lost},
		{Name: "close_after_dot", Fault: simulate.Fault{Kind: simulate.FaultCloseAfterDot}, Want: lost, Received: 1},
		{Name: "reply_dropped", Fault: simulate.Fault{Kind: simulate.FaultDropReply}, Want: lost, Received: 1},
		{Name: "accept_then_close", Fault: simulate.Fault{Kind: simulate.FaultAcceptThenClose}, Want: sent, Received: 1},
		{Name: "truncated_reply", Fault: simulate.Fault{Kind: simulate.FaultTruncate}, Want: lost, Received: 1},
		{Name: "hang", Fault: simulate.Fault{Kind: simulate.FaultHang},
			Want: wantResult(notifier.OutcomeUnknown, notifier.ReasonTimeOut), Received: 1, Timeout: 2 * time.Second},
		{Name: "replies_without_text", Fault: simulate.Fault{Kind: simulate.FaultTerse}, Fresh: true, Received: 1,
			Want: channels.Result{Outcome: notifier.OutcomeSent, ProviderStatus: "250"}},
		{Name: "dead_without_text", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: simulate.StageRcpt, Status: 550, Reason: "5.1.1"},
			Want: channels.Result{Outcome: notifier.OutcomeInvalidAddress, Reason: notifier.ReasonInvalidAddress, ProviderStatus: "550 5.1.1"}},
		{Name: "drop_before", Fault: simulate.Fault{Kind: simulate.FaultDropBefore}, Want: unsent},
		{Name: "dead", Fault: simulate.Fault{Kind: simulate.FaultDeadToken}, Want: dead},
		{Name: "moved_at_dot", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 550, Reason: "5.1.6 Moved"}, Want: dead, Received: 1},
		{Name: "too_big", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 552, Reason: "5.3.4 Too big"},
			Want: wantResult(notifier.OutcomeRejected, notifier.ReasonBadContent), Received: 1},
		{Name: "250_by_another_number", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 251, Reason: "2.0.0 Forwarded"}, Want: sent, Received: 1},
		{Name: "354_at_dot", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 354, Reason: "What"},
			Want: wantResult(notifier.OutcomeUnknown, notifier.ReasonProviderError), Received: 1},
		{Name: "auth_535", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: simulate.StageAuth, Status: 535}, Want: credentials, Fresh: true, Pause: time.Second},
		{Name: "auth_454", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: simulate.StageAuth, Status: 454}, Want: busy, Fresh: true},
		{Name: "connect_421", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: simulate.StageConnect, Status: 421}, Want: throttled, Fresh: true},
		{Name: "connect_554", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: simulate.StageConnect, Status: 554}, Want: credentials, Fresh: true},
		{Name: "mail_530", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: simulate.StageMail, Status: 530}, Want: credentials},
		// The server does not know the recipient yet, so it is rejecting the sender.
		{Name: "mail_553", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: simulate.StageMail, Status: 553, Reason: "5.7.1 Not owned by user"}, Want: credentials},
		{Name: "mail_5.1.1", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: simulate.StageMail, Status: 550, Reason: "5.1.1 Sender unknown"}, Want: credentials},
		{Name: "mail_552", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: simulate.StageMail, Status: 552},
			Want: wantResult(notifier.OutcomeRejected, notifier.ReasonBadContent)},
		{Name: "rcpt_552", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: simulate.StageRcpt, Status: 552, Reason: "5.2.2 Mailbox full"}, Want: refused},
		{Name: "quota_at_dot", Fault: simulate.Fault{Kind: simulate.FaultStatus, Status: 550, Reason: "5.4.5 Daily user sending limit exceeded"}, Want: busy, Received: 1},
		// A 250 in place of 354 does not accept the email, which has not been sent.
		{Name: "data_250", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: simulate.StageData, Status: 250}, Want: unsent},
		// After a 4xx to MAIL on a pooled connection, the sender reconnects.
		{Name: "mail_421", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: simulate.StageMail, Status: 421}, Want: throttled, Fresh: true},
	}
	for _, stage := range []string{simulate.StageMail, simulate.StageRcpt, simulate.StageData, simulate.StageDot} {
		received, no, localError, greylisted := 0, refused, throttled, throttled
		localError.AddressOnly, greylisted.AddressOnly, greylisted.Routine = stage != simulate.StageMail, true, true
		no.Unexplained = true
		no.MayBeBlanket = stage != simulate.StageDot
		switch stage {
		case simulate.StageDot:
			received, localError = 1, wantResult(notifier.OutcomeUnknown, notifier.ReasonProviderError)
		case simulate.StageMail:
			no = credentials
		}
		cases = append(cases,
			channelstest.Case{Name: stage + "_451", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: stage, Status: 451}, Want: localError, Received: received, Fresh: stage == simulate.StageMail},
			channelstest.Case{Name: stage + "_greylisted", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: stage, Status: 451, Reason: "4.7.1 Greylisted"}, Want: greylisted, Received: received, Fresh: stage == simulate.StageMail},
			channelstest.Case{Name: stage + "_554", Fault: simulate.Fault{Kind: simulate.FaultReply, Stage: stage, Status: 554}, Want: no, Received: received})
	}
	return cases
}

func TestSender_Suite(t *testing.T) {
	t.Parallel()
	channelstest.Run(t, channelstest.Subject{
		Kind: email.Kind{},
		Open: func(t *testing.T, s *simulate.Server) channels.Channel { return openSender(t, simulatedAccount(s)) },
		Address: func(_ *simulate.Server, n int) notifier.Address {
			return notifier.Address{Value: fmt.Sprintf("ann%d@example.com", n), Name: "Ann"}
		},
		Fields: map[string]any{"subject": "Your order", "text": "It left.\n.\n", "html": "<p>It left.</p>"},
		Crowd:  20,
		Cases:  suiteCases(), Answers: email.Answers(),
	})
}
