package delivery_test

import (
	"context"
	"net/url"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/delivery"
)

// newSMTPSender returns the real email channel, connected to a simulated server.
func newSMTPSender(t *testing.T) (*email.Sender, *simulate.Server) {
	server, err := simulate.Start(simulate.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	files := server.Files()
	u := url.URL{Scheme: "smtp", User: url.UserPassword(files.SMTPUser, files.SMTPPassword), Host: server.SMTPAddr()}
	sender, err := email.New(email.Config{SMTP: u.String(), TLS: "starttls", From: "shop@example.com", AccountConfig: channels.AccountConfig{CAFile: files.CAFile}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = sender.Close() })
	return sender, server
}

// unguardedChannel is a custom channel that sends without its Guard, and is always refused.
type unguardedChannel struct{}

func (unguardedChannel) Send(context.Context, *channels.Call) channels.Result {
	return respondRefused.Result
}

func (unguardedChannel) Close() error { return nil }

// Only a refusal that provably preceded the message lets an at-most-once delivery fall back, or be redriven without a resolution.
func TestRefusal_BeforeAndAfterTransmission(t *testing.T) {
	t.Parallel()
	const (
		claimFirst = "order: claim_first\n"
		sendFirst  = "order: send_first\n"
		stop       = sendFirst + "unknown: stop\n"
	)
	cases := map[string]struct {
		policy, account, stage string
		attempt                string
		fallsBack, redrivable  bool
	}{
		"claim_first_rcpt":      {claimFirst, "smtp", simulate.StageRcpt, "not_sent", true, true},
		"claim_first_data":      {claimFirst, "smtp", simulate.StageData, "not_sent", true, true},
		"claim_first_dot":       {claimFirst, "smtp", simulate.StageDot, "rejected", false, false},
		"claim_first_unguarded": {claimFirst, "custom", simulate.StageDot, "rejected", false, false},
		"stop_rcpt":             {stop, "smtp", simulate.StageRcpt, "not_sent", true, true},
		"stop_dot":              {stop, "smtp", simulate.StageDot, "rejected", false, true},
		"send_first_rcpt":       {sendFirst, "smtp", simulate.StageRcpt, "rejected", true, true},
	}
	onBothLedgers(t, func(t *testing.T, l checkedLedger, sole bool) {
		sender, server := newSMTPSender(t)
		engine, pushes, stopEngine := startEngine(t, l, sole, func(c *delivery.Config, policies map[string]string) {
			c.Kinds[notifier.ChannelEmail] = email.Kind{}
			c.Accounts[notifier.ChannelEmail] = map[string]delivery.Account{"smtp": {Channel: sender}, "custom": {Channel: unguardedChannel{}}}
			for name, tc := range cases {
				policies[name] = tc.policy + "expires_after: 1h\ndata: {n: {required: true}}\nroute: first\n" +
					"channels: [{channel: email, account: " + tc.account + ", give_up_after: 10m}, apns]\n"
			}
		})
		defer stopEngine()
		for name, tc := range cases {
			t.Run(name, func(t *testing.T) {
				w := &world{t: t, engine: engine}
				server.SetFaults([]simulate.Fault{{Kind: simulate.FaultReply, Stage: tc.stage, Status: 554, Reason: "5.7.1 Not welcome"}})
				waitEnded := func(id notifier.ID) {
					if err := engine.Wait(t.Context(), "default", id); err != nil {
						t.Fatal(err)
					}
				}
				pushesBefore := pushes.requestCount()
				req := noteRequest(name)
				req.Type = name
				id := w.accept(req).ID
				waitEnded(id)
				w.wantTimeline(id, "rejected refused: "+tc.attempt+"@"+tc.account)
				if got := pushes.requestCount() > pushesBefore; got != tc.fallsBack {
					t.Errorf("fell back: got %t, want %t", got, tc.fallsBack)
				}

				req.Key += "/email only"
				delete(req.To, notifier.ChannelAPNs)
				id = w.accept(req).ID
				waitEnded(id)
				n, err := engine.Notification(t.Context(), "default", id)
				if err != nil {
					t.Fatal(err)
				}
				refused := n.Deliveries[0]
				if got := refused.Redrivable(n.Order); got != tc.redrivable || refused.PossibleEffects != 0 {
					t.Errorf("got redrivable %t with %d possible effects, want %t with none", got, refused.PossibleEffects, tc.redrivable)
				}
				if _, _, err := w.redrive(refused.ID); (err == nil) != tc.redrivable {
					t.Errorf("redrive: got the error %v, want success: %t", err, tc.redrivable)
				}
				waitEnded(id)
			})
		}
		stopEngine()
		for _, problem := range l.Check(t.Context()) {
			t.Errorf("ledger invariant: %s", problem)
		}
	})
}

// A custom channel can report a retryable attempt with the reason refused. That proves nothing about the next attempt.
func TestRefusal_OnlyLastAttemptIsProof(t *testing.T) {
	t.Parallel()
	runScenario(t, "unsent, then transmitted", "order: claim_first\nchannels: [apns]\nretry: {initial: 100ms}", func(s *scenario) {
		s.scriptResponses(response{Result: newResult(notifier.OutcomeNotSent, notifier.ReasonRefused)}, respondRefused)
		id := s.send(newRequest("note", "k"))
		if d := s.waitEnded(id); d.Redrivable(notifier.OrderClaimFirst) || s.redriveFirst(id) == nil {
			s.t.Errorf("%s can be redriven without a resolution", s.timeline(id))
		}
	})
}
