package outages

import (
	"context"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// unguardedChannel is a custom channel that sends without its Guard, and is always refused.
type unguardedChannel struct{}

func (unguardedChannel) Send(context.Context, *channels.Call) channels.Result {
	return deliverytest.RespondRefused.Result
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
	deliverytest.OnBothLedgers(t, func(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
		sender, server := deliverytest.NewSMTPSender(t)
		engine, pushes, stopEngine := deliverytest.StartEngine(t, l, sole, func(c *delivery.Config, policies map[string]string) {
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
				w := &deliverytest.World{T: t, Engine: engine}
				server.SetFaults([]simulate.Fault{{Kind: simulate.FaultReply, Stage: tc.stage, Status: 554, Reason: "5.7.1 Not welcome"}})
				waitEnded := func(id notifier.ID) {
					if err := engine.Wait(t.Context(), "default", id); err != nil {
						t.Fatal(err)
					}
				}
				pushesBefore := pushes.RequestCount()
				req := deliverytest.NoteRequest(name)
				req.Type = name
				id := w.Accept(req).ID
				waitEnded(id)
				w.WantTimeline(id, "rejected refused: "+tc.attempt+"@"+tc.account)
				if got := pushes.RequestCount() > pushesBefore; got != tc.fallsBack {
					t.Errorf("fell back: got %t, want %t", got, tc.fallsBack)
				}

				req.Key += "/email only"
				delete(req.To, notifier.ChannelAPNs)
				id = w.Accept(req).ID
				waitEnded(id)
				n, err := engine.Notification(t.Context(), "default", id)
				if err != nil {
					t.Fatal(err)
				}
				refused := n.Deliveries[0]
				if got := refused.Redrivable(n.Order); got != tc.redrivable || refused.PossibleEffects != 0 {
					t.Errorf("got redrivable %t with %d possible effects, want %t with none", got, refused.PossibleEffects, tc.redrivable)
				}
				if _, _, err := w.Redrive(refused.ID); (err == nil) != tc.redrivable {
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
	deliverytest.RunScenario(t, "unsent, then transmitted", "order: claim_first\nchannels: [apns]\nretry: {initial: 100ms}", func(s *deliverytest.Scenario) {
		s.ScriptResponses(deliverytest.Response{Result: deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonRefused)}, deliverytest.RespondRefused)
		id := s.Submit(deliverytest.NewRequest("note", "k"))
		if d := s.WaitEnded(id); d.Redrivable(notifier.OrderClaimFirst) || s.RedriveFirst(id) == nil {
			s.T.Errorf("%s can be redriven without a resolution", s.Timeline(id))
		}
	})
}
