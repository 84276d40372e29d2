package stores

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/provider/rotation"
	"github.com/notifier/notifier/internal/provider/shutdown"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
	"github.com/notifier/notifier/internal/testkit/mailserver"
)

// A cancellation succeeds exactly while the email has no permit, so it shows when the permit is written.
func TestLatePermit_CancellationInDialogue(t *testing.T) {
	t.Parallel()
	const deadlineRoute = "route: first\nchannels: [{channel: email, give_up_after: 10m}, apns]\n"
	for _, tc := range []struct {
		name, policy, greeting string
		versioned              bool
		at                     mailserver.Stage
		interrupts             bool
		blank                  int
	}{
		{name: "greeting", policy: emailOnly, at: mailserver.Connect, interrupts: true, blank: 1},
		{name: "DATA", policy: emailOnly, at: mailserver.Data, interrupts: true, blank: 1},
		{name: "final dot", policy: emailOnly, at: mailserver.Dot},
		{name: "msmtpd at RCPT", policy: emailOnly, greeting: "msmtpd", at: mailserver.Rcpt, interrupts: true},
		{name: "msmtpd at DATA", policy: emailOnly, greeting: "msmtpd", at: mailserver.Data},
		{name: "entity version", policy: emailOnly, versioned: true, at: mailserver.Connect},
		{name: "give_up_after", policy: deadlineRoute, at: mailserver.Connect},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			w := startMailWorld(t, newWatchedLedger(t), true, mailserver.Config{Greeting: tc.greeting}, tc.policy)
			req := mailboxRequest("ann")
			if tc.versioned {
				req.Entity = "order-1"
				req.Version = 1
			}
			if tc.policy == deadlineRoute {
				req.To[notifier.ChannelAPNs] = []notifier.Address{{Value: "token"}}
			}
			id, hold := w.sendUntil(tc.at, req)
			w.cancel(id)
			hold.Release()
			if !tc.interrupts {
				w.wantEnd(id, "ann", notifier.StateSent, 1)
				return
			}
			w.awaitClosedConnections()
			w.wantEnd(id, "ann", notifier.StateCancelled, 0)
			w.Stop()
			if got := w.server.Blank(); got != tc.blank {
				t.Errorf("%d connections closed after DATA, want %d", got, tc.blank)
			}
			if log, _ := os.ReadFile(w.logFile); strings.Contains(string(log), "provider responded") {
				t.Errorf("the log reports a response, although the server had no email:\n%s", log)
			}
		})
	}
}

func TestLatePermit_CancellationRefundsCaps(t *testing.T) {
	t.Parallel()
	const tenantCap = "caps: [{name: site, scope: tenant, limit: 1, window: 24h}]\n"
	for _, tc := range []struct {
		name, caps  string
		at          mailserver.Stage
		first       notifier.State
		replacement notifier.State
	}{
		{"before the permit", dailyCap, mailserver.Rcpt, notifier.StateCancelled, notifier.StateSent},
		{"before the permit, with a tenant cap", tenantCap, mailserver.Rcpt, notifier.StateCancelled, notifier.StateSent},
		{"after the permit", dailyCap, mailserver.Dot, notifier.StateSent, notifier.StateSuppressed},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			deliverytest.OnBothLedgers(t, func(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
				w := startMailWorld(t, l, sole, mailserver.Config{}, emailOnly+tc.caps)
				copies := map[notifier.State]int{notifier.StateSent: 1}
				first, hold := w.sendUntil(tc.at, mailboxRequest("first"))
				w.cancel(first)
				w.wantEnd(w.Accept(mailboxRequest("replacement")).ID, "replacement", tc.replacement, copies[tc.replacement])
				hold.Release()
				if tc.first == notifier.StateCancelled {
					deliverytest.WaitUntil(t, "the first dialogue ends", func() bool { return w.server.Blank() == 1 })
				}
				w.wantEnd(first, "first", tc.first, copies[tc.first])
				w.wantEnd(w.Accept(mailboxRequest("third")).ID, "third", notifier.StateSuppressed, 0)
			})
		})
	}
}

// A relay can deliver a text without its final dot, so the gate alone would stop these emails too late.
func TestLatePermit_PauseStopsTheText(t *testing.T) {
	t.Parallel()
	for _, duringPermit := range []bool{false, true} {
		t.Run(fmt.Sprint("during the permit: ", duringPermit), func(t *testing.T) {
			t.Parallel()
			l := newWatchedLedger(t)
			w := startMailWorld(t, l, true, mailserver.Config{}, emailOnly)
			id, hold := w.sendUntil(mailserver.Data, mailboxRequest("ann"))
			paused := make(chan notifier.Pause, 1)
			pause := func() { paused <- w.Pause(notifier.Pause{Type: "note", Tenant: "default"}) }
			var permitted atomic.Bool
			if duringPermit {
				l.duringNextPermit(pause)
			} else {
				l.duringNextPermit(func() { permitted.Store(true) })
				pause()
			}
			hold.Release()
			w.awaitClosedConnections()
			if w.server.Copies(mailbox("ann")) > 0 || permitted.Load() {
				t.Fatalf("the paused email got a permit or was transmitted: %s", w.Timeline(id))
			}
			w.Resume((<-paused).ID)
			w.wantEnd(id, "ann", notifier.StateSent, 1)
		})
	}
}

func TestLatePermit_FailedPermitsSendNoText(t *testing.T) {
	t.Parallel()
	l := newWatchedLedger(t)
	w := startMailWorld(t, l, true, mailserver.Config{}, emailOnly+dailyCap)
	var permits atomic.Int32
	l.SetFaults(func() error {
		if permits.Add(1) <= 2 {
			return errors.New("the response was lost")
		}
		return nil
	}, nil)
	id := w.Accept(mailboxRequest("ann")).ID
	w.wantEnd(id, "ann", notifier.StateSent, 1)
	w.Stop()
	if len(l.returns) != 2 {
		t.Fatalf("got %d requeues, want 2", len(l.returns))
	}
	for i, r := range l.returns {
		if want := time.Duration(i+1) * time.Second; r.After != want || r.Try {
			t.Errorf("requeue %d: got %+v, want a delay of %s that costs no attempt", i+1, r, want)
		}
	}
}

func TestLatePermit_SlowPermit(t *testing.T) {
	t.Parallel()
	const slow = 200 * time.Millisecond
	t.Run("server hangs up", func(t *testing.T) {
		t.Parallel()
		l := newWatchedLedger(t)
		w := startMailWorld(t, l, true, mailserver.Config{}, emailOnly)
		l.duringNextPermit(func() {
			w.server.HangUp()
			time.Sleep(slow)
		})
		id := w.Accept(mailboxRequest("ann")).ID
		w.wantEnd(id, "ann", notifier.StateSent, 1)
		w.WantTimeline(id, "sent: not_sent@main sent@main")
	})
	t.Run("server waits, with TLS", func(t *testing.T) {
		t.Parallel()
		l := newWatchedLedger(t)
		sender, simulator := deliverytest.NewSMTPSender(t)
		w := startMailWorld(t, l, true, mailserver.Config{}, emailOnly, withEmailChannel(sender))
		l.SetFaults(func() error { time.Sleep(slow); return nil }, nil)
		for _, key := range []string{"ann", "bob"} { // the second email reuses the connection
			id := w.Accept(mailboxRequest(key)).ID
			w.wantEnd(id, key, notifier.StateSent, 0)
			w.WantTimeline(id, "sent: sent@main")
		}
		if got := len(simulator.Effects()); got != 2 {
			t.Errorf("got %d emails, want 2", got)
		}
	})
}

func withEmailChannel(ch channels.Channel) deliverytest.Option {
	return func(c *delivery.Config, _ map[string]string) {
		c.Accounts[notifier.ChannelEmail]["main"] = delivery.Account{Channel: ch}
	}
}

func TestLatePermit_RenewsLeaseInDialogue(t *testing.T) {
	t.Parallel()
	l := newWatchedLedger(t)
	w := startMailWorld(t, l, true, mailserver.Config{}, emailOnly+"lease: 3s\n")
	id, hold := w.sendUntil(mailserver.Rcpt, mailboxRequest("ann"))
	deliverytest.WaitUntil(t, "the lease is renewed", func() bool { return l.renewals.Load() > 0 })
	hold.Release()
	w.wantEnd(id, "ann", notifier.StateSent, 1)
}

// The tombstone of a send that the ledger has lost can appear during the dialogue.
func TestLatePermit_TombstoneStopsTheText(t *testing.T) {
	t.Parallel()
	w := startMailWorld(t, newWatchedLedger(t), false, mailserver.Config{}, emailOnly)
	id, hold := w.sendUntil(mailserver.Data, mailboxRequest("ann"))
	other := claims.Claim{Key: notifier.EffectKey("default", "ann", notifier.ChannelEmail, mailbox("ann")), Fence: 7, Owner: "another node"}
	if err := w.claims.WriteTombstone(t.Context(), other, notifier.OutcomeSent.String(), time.Hour); err != nil {
		t.Fatal(err)
	}
	hold.Release()
	w.awaitClosedConnections()
	w.wantEnd(id, "ann", notifier.StateSent, 0)
}

// The ledger's check, which runs when the test ends, requires a permit for a refusal too.
func TestLatePermit_RefusalBeforePermit(t *testing.T) {
	t.Parallel()
	const refusal = "550 5.7.1 Not welcome"
	deliverytest.OnSampledLedgers(t, func(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
		w := startMailWorld(t, l, sole, mailserver.Config{}, emailOnly)
		for _, at := range []mailserver.Stage{mailserver.Rcpt, mailserver.Data} {
			w.server.Hold(at).ReleaseWith(refusal)
			id := w.Accept(mailboxRequest("refused-" + string(at))).ID
			deliverytest.WaitUntil(t, "the refusal is recorded", func() bool { return w.ReadFirstDeliveryView(id).State.Finished() })
			w.WantTimeline(id, "rejected refused: not_sent@main")
		}

		id, hold := w.sendUntil(mailserver.Rcpt, mailboxRequest("cancelled"))
		w.cancel(id)
		hold.ReleaseWith(refusal)
		w.Stop()
		if d := w.ReadFirstDeliveryView(id); d.State != notifier.StateCancelled || d.PossibleEffects != 0 {
			t.Errorf("got %+v, want it cancelled without an effect", d)
		}
	})
}

func TestLatePermit_DrainFinishesDialogue(t *testing.T) {
	t.Parallel()
	w := startMailWorld(t, newWatchedLedger(t), true, mailserver.Config{}, emailOnly)
	id, hold := w.sendUntil(mailserver.Rcpt, mailboxRequest("ann"))
	go w.Stop()
	deliverytest.WaitUntil(t, "the engine drains", func() bool { _, err := w.Engine.Ready(t.Context()); return err != nil })
	hold.Release()
	w.Stop()
	w.WantTimeline(id, "sent: sent@main")
}

// A stop does not hang up on a server that greets slowly.
func TestDrain_WaitsForGreeting(t *testing.T) {
	t.Parallel()
	withLongDrain := func(c *delivery.Config, _ map[string]string) { c.Drain = time.Hour }
	w := startMailWorld(t, newWatchedLedger(t), true, mailserver.Config{}, emailOnly, withLongDrain)
	id, hold := w.sendUntil(mailserver.Connect, mailboxRequest("ann"))
	go w.Stop()
	deliverytest.WaitUntil(t, "the engine drains", func() bool { _, err := w.Engine.Ready(t.Context()); return err != nil })
	hold.Release()
	w.Stop()
	w.WantTimeline(id, "sent: sent@main")
}

// An email that got its connection late in a drain could be cut off after its final dot.
func TestDrain_RequeuesEmailWithoutConnection(t *testing.T) {
	t.Parallel()
	for name, policy := range map[string]string{
		"late permit":  emailOnly,
		"early permit": "route: first\nchannels: [{channel: email, give_up_after: 10m}, apns]\n",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := startMailWorld(t, newWatchedLedger(t), true, mailserver.Config{}, policy)
			req := mailboxRequest("ann")
			if policy != emailOnly {
				req.To[notifier.ChannelAPNs] = []notifier.Address{{Value: "token"}}
			}
			id, _ := w.sendUntil(mailserver.Connect, req)
			w.Stop()
			w.WantTimeline(id, "pending due: not_sent@main")
			if got := w.ReadFirstDeliveryView(id).Attempts[0].Reason; got != notifier.ReasonDrain {
				t.Errorf("got the reason %q, want drain", got)
			}
		})
	}
}

// The last email that gets a connection needs most of the drain for the server's confirmation.
func TestDrain_EndsWaitsEarly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", deliverytest.OutageReceipt),
			func(c *delivery.Config, _ map[string]string) { c.Drain = 10 * time.Second })
		w.Provider.Answer = func(ctx context.Context, _ int, _ *channels.Call) channels.Result {
			<-shutdown.Imminent(ctx)
			time.Sleep(7 * time.Second)
			if ctx.Err() != nil {
				t.Error("the drain cancelled the call")
			}
			return channels.Result{Outcome: notifier.OutcomeSent}
		}
		w.Accept(deliverytest.NewRequest("alert", "k"))
		<-w.Provider.Seen
		w.Stop()
	})
}

// Dialogues without a permit risk nothing, so the limit on unused permits does not apply to them.
func TestLatePermit_DialoguesExceedPermitWindow(t *testing.T) {
	t.Parallel()
	const dialogues = 45
	w := startMailWorld(t, newWatchedLedger(t), true, mailserver.Config{}, emailOnly)
	var ids []notifier.ID
	var holds []*mailserver.Hold
	for i := range dialogues {
		id, hold := w.sendUntil(mailserver.Rcpt, mailboxRequest(fmt.Sprint("user", i)))
		ids = append(ids, id)
		holds = append(holds, hold)
	}
	for _, hold := range holds {
		hold.Release()
	}
	for i, id := range ids {
		w.wantEnd(id, fmt.Sprint("user", i), notifier.StateSent, 1)
	}
}

// embeddingChannel is a custom channel that embeds the SMTP sender, but sends by other means and requests no permit.
type embeddingChannel struct{ *email.Sender }

func (embeddingChannel) Send(_ context.Context, c *channels.Call) channels.Result {
	if c.Guard.Pass() != nil {
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate}
	}
	return channels.Result{Outcome: notifier.OutcomeSent}
}

// reloadedChannel changes from SMTP to an HTTP API just after the engine has decided to defer a permit.
type reloadedChannel struct {
	embeddingChannel
	reloaded atomic.Bool
}

func (c *reloadedChannel) RequestsPermit() bool { return !c.reloaded.Swap(true) }

func TestLatePermit_NoChannelSendsWithoutOne(t *testing.T) {
	t.Parallel()
	sender, _ := deliverytest.NewSMTPSender(t)
	for _, tc := range []struct {
		name    string
		channel channels.Channel
		want    string
	}{
		{"custom channel", embeddingChannel{sender}, "sent: sent@main"},
		{"reloadable custom channel", rotation.Wrap(embeddingChannel{sender}), "sent: sent@main"},
		{"reload before the call", &reloadedChannel{embeddingChannel: embeddingChannel{sender}}, "sent: not_sent@main sent@main"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			w := startMailWorld(t, newWatchedLedger(t), true, mailserver.Config{}, emailOnly, withEmailChannel(tc.channel))
			id := w.Accept(mailboxRequest("ann")).ID
			w.wantEnd(id, "ann", notifier.StateSent, 0)
			w.WantTimeline(id, tc.want)
		})
	}
}
