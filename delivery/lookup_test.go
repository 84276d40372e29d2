package delivery_test

import (
	"context"
	"errors"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

type lookupProvider struct {
	*deliverytest.Provider
	lookupCount atomic.Int64
	answer      func(n int64) (channels.Found, error)
}

func (a *lookupProvider) Lookup(context.Context, *notifier.Delivery, time.Time) (channels.Found, error) {
	return a.answer(a.lookupCount.Add(1))
}

const (
	lookupAlert = "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 1h\nlease: 10s\nunknown: lookup\n" +
		"data: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms, max_attempts: 8, max_unknown: 2}\n"
	lookupNudge = "order: claim_first\nchannels: [{channel: apns}]\nlease: 10s\nunknown: lookup\ndata: {n: {required: true}}\n"
)

func withLookups(a *lookupProvider) deliverytest.Option {
	return func(c *delivery.Config, p map[string]string) {
		p["alert"], p["nudge"] = lookupAlert, lookupNudge
		a.Provider, _ = c.Accounts[notifier.ChannelAPNs]["shop"].Channel.(*deliverytest.Provider)
		c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: a}
		delivery.LookSoon(c)
	}
}

func TestLookup(t *testing.T) {
	t.Parallel()
	has := func(int64) (channels.Found, error) { return channels.Found{Sent: true, ProviderID: "p-1"}, nil }
	failed := func(int64) (channels.Found, error) {
		return channels.Found{Sent: true, ProviderID: "p-1", Failure: notifier.ReasonRefused}, nil
	}
	hasNot := func(int64) (channels.Found, error) { return channels.Found{}, nil }
	late := func(listed int64) func(int64) (channels.Found, error) {
		return func(n int64) (channels.Found, error) {
			return channels.Found{Sent: n == listed, AskAgain: time.Second}, nil
		}
	}
	silent := func(int64) (channels.Found, error) { return channels.Found{}, errors.New("no answer") }
	for _, tc := range []struct {
		name, typ string
		answer    func(int64) (channels.Found, error)
		lost      int
		want      deliverytest.EndSummary
		questions int64 // minimum number of lookups
	}{
		{"claim first, found", "nudge", has, 1, deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}, 1},
		{"claim first, found by the second lookup", "nudge", func(n int64) (channels.Found, error) { return channels.Found{Sent: n == 2}, nil }, 1,
			deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}, 2},
		{"claim first, not found: no retry", "nudge", hasNot, 1,
			deliverytest.EndSummary{State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost, Possible: 1, Requests: 1}, 2},
		{"claim first, lookup fails: lookup is retried", "nudge", silent, 1,
			deliverytest.EndSummary{State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost, Possible: 1, Requests: 1}, 5},
		{"send first, found: no retry", "alert", has, 1, deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}, 1},
		{"claim first, found undelivered: no retry", "nudge", failed, 1,
			deliverytest.EndSummary{State: notifier.StateRejected, Reason: notifier.ReasonRefused, Possible: 1, Requests: 1}, 1},
		{"send first, found undelivered: no retry", "alert", failed, 1,
			deliverytest.EndSummary{State: notifier.StateRejected, Reason: notifier.ReasonRefused, Possible: 1, Requests: 1}, 1},
		{"send first, not found: retried", "alert", hasNot, 1, deliverytest.EndSummary{State: notifier.StateSent, Possible: 2, Requests: 2}, 1},
		{"send first, lookup fails: retried", "alert", silent, 1, deliverytest.EndSummary{State: notifier.StateSent, Possible: 2, Requests: 2}, 1},
		{"send first, found after max_unknown", "alert", func(n int64) (channels.Found, error) { return channels.Found{Sent: n > 1}, nil }, 2,
			deliverytest.EndSummary{State: notifier.StateSent, Possible: 2, Requests: 2}, 2},
		{"send first, listed late: no retry", "alert", late(2), 1, deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}, 2},
		{"send first, never listed: retried", "alert", late(0), 1, deliverytest.EndSummary{State: notifier.StateSent, Possible: 2, Requests: 2}, 2},
		{"claim first, listed late", "nudge", late(3), 1, deliverytest.EndSummary{State: notifier.StateSent, Possible: 1, Requests: 1}, 3},
		{"claim first, never listed: three lookups", "nudge", late(4), 1,
			deliverytest.EndSummary{State: notifier.StateUnknown, Reason: notifier.ReasonReplyLost, Possible: 1, Requests: 1}, 3},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				a := &lookupProvider{answer: tc.answer}
				w := deliverytest.NewWorld(t, withLookups(a))
				var answers []channels.Result
				for range tc.lost {
					answers = append(answers, deliverytest.LostReply)
				}
				w.Provider.Answer = deliverytest.ScriptResults(answers...)
				id := w.Accept(deliverytest.NewRequest(tc.typ, "k")).ID
				w.WaitEnded(id)
				deliverytest.WaitUntil(t, "the lookups were made", func() bool { return a.lookupCount.Load() >= tc.questions })
				deliverytest.WaitUntil(t, "the expected final state", func() bool { return w.SummarizeEnd(w.ReadStored(id)) == tc.want })
			})
		})
	}
}

// After a restart, unknown outcomes are looked up, but completed lookups are not repeated.
func TestLookup_AfterARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "notifier.db")
		w := deliverytest.OpenWorld(t, path, deliverytest.WithPolicy("nudge", lookupNudge)) // this provider has no lookups
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply)
		id := w.Accept(deliverytest.NewRequest("nudge", "k")).ID
		if got := w.WaitEnded(id); got.State != notifier.StateUnknown {
			t.Fatalf("got %s, want unknown", got.State)
		}
		w.Stop()

		none := &lookupProvider{answer: func(int64) (channels.Found, error) { return channels.Found{}, nil }}
		w = deliverytest.OpenWorld(t, path, withLookups(none))
		deliverytest.WaitUntil(t, "two lookups were made", func() bool { return none.lookupCount.Load() == 2 })
		w.Stop()
		later := &lookupProvider{answer: func(int64) (channels.Found, error) { return channels.Found{Sent: true}, nil }}
		w = deliverytest.OpenWorld(t, path, withLookups(later))
		other := w.Accept(deliverytest.NewRequest("nudge", "other"))
		w.WaitEnded(other.ID)
		if n := later.lookupCount.Load(); n != 0 {
			t.Errorf("got %d lookups for a delivery whose lookups were complete", n)
		}
		if got := w.ReadStored(id); got.State != notifier.StateUnknown {
			t.Errorf("got %s, want unknown", got.State)
		}
	})
}

// Deliveries whose provider does not support lookups do not block the lookups of other deliveries.
func TestLookup_Unsupported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &lookupProvider{answer: func(int64) (channels.Found, error) { return channels.Found{Sent: true}, nil }}
		w := deliverytest.NewWorld(t, withLookups(a), func(c *delivery.Config, p map[string]string) {
			c.Accounts[notifier.ChannelAPNs]["mute"] = delivery.Account{Channel: a.Provider}
			p["alert"] = strings.Replace(lookupAlert, "{channel: apns}", "{channel: apns, account: shop}", 1)
			p["nudge"] = strings.Replace(lookupNudge, "{channel: apns}", "{channel: apns, account: mute}", 1)
		})
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply)
		id := w.Accept(deliverytest.NewRequest("nudge", "k")).ID
		w.WaitEnded(id)
		deliverytest.WaitUntil(t, "no lookup is pending", func() bool {
			open, err := w.Ledger.LookupCandidates(t.Context(), time.Now().Add(-time.Hour), 10)
			if err != nil {
				t.Fatal(err)
			}
			return len(open) == 0
		})
		if got := w.ReadStored(id); got.State != notifier.StateUnknown || a.lookupCount.Load() != 0 {
			t.Errorf("got %s after %d lookups on another account, want unknown after none", got.State, a.lookupCount.Load())
		}
	})
}

// An unresponsive provider with many unknown outcomes does not block lookups at other
// providers or delay retries.
func TestLookup_OneProviderUnresponsive(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dead := &lookupProvider{answer: func(n int64) (channels.Found, error) {
			if n%2 == 0 {
				return channels.Found{}, nil
			}
			return channels.Found{}, errors.New("503")
		}}
		well := &lookupProvider{answer: func(int64) (channels.Found, error) { return channels.Found{Sent: true}, nil }}
		w := deliverytest.NewWorld(t, withLookups(dead), func(c *delivery.Config, _ map[string]string) {
			well.Provider = dead.Provider
			c.Accounts[notifier.ChannelAPNs]["well"] = delivery.Account{Channel: well}
		})
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result { return deliverytest.LostReply }
		send := func(key, account string) notifier.ID {
			req := deliverytest.NewRequest("nudge", key)
			req.To[notifier.ChannelAPNs][0].Account = account
			id := w.Accept(req).ID
			w.WaitEnded(id)
			return id
		}
		for i := range 250 {
			send(strconv.Itoa(i), "shop")
		}
		id := send("other", "well")
		deliverytest.WaitUntil(t, "the other provider's lookup succeeded", func() bool { return w.ReadStored(id).State == notifier.StateSent })
	})
}

// If a provider's lookups show messages only after a delay, each unknown outcome is looked up twice. The second lookup
// comes sooner if the delivery is about to expire.
func TestLookup_ListsLate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &lookupProvider{answer: func(int64) (channels.Found, error) { return channels.Found{AskAgain: time.Hour}, nil }}
		w := deliverytest.NewWorld(t, withLookups(a), func(_ *delivery.Config, p map[string]string) {
			p["alert"] = strings.NewReplacer("max_unknown: 2", "max_unknown: 3", "expires_after: 1h", "expires_after: 20s").Replace(lookupAlert)
		})
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply, deliverytest.LostReply)
		want := deliverytest.EndSummary{State: notifier.StateSent, Possible: 3, Requests: 3}
		if got := w.SummarizeEnd(w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID)); got != want {
			t.Errorf("got %+v, want it sent with the third attempt, before it expires", got)
		}
		if n := a.lookupCount.Load(); n != 4 {
			t.Errorf("got %d lookups, want two before each of two retries", n)
		}
	})
}

type hangingLookups struct{ *deliverytest.Provider }

func (hangingLookups) Lookup(ctx context.Context, _ *notifier.Delivery, _ time.Time) (channels.Found, error) {
	<-ctx.Done()
	return channels.Found{}, ctx.Err()
}

// A hung lookup times out early enough to leave time on the lease for the retry.
func TestLookup_HangsBeforeRetry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t, deliverytest.WithPolicy("alert", strings.Replace(lookupAlert, "lease: 10s", "lease: 1s", 1)),
			func(c *delivery.Config, _ map[string]string) {
				p, _ := c.Accounts[notifier.ChannelAPNs]["shop"].Channel.(*deliverytest.Provider)
				c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: hangingLookups{p}}
			})
		w.Provider.Answer = deliverytest.ScriptResults(deliverytest.LostReply)
		want := deliverytest.EndSummary{State: notifier.StateSent, Possible: 2, Requests: 2}
		if got := w.SummarizeEnd(w.WaitEnded(w.Accept(deliverytest.NewRequest("alert", "k")).ID)); got != want {
			t.Errorf("got %+v, want it sent with the second attempt", got)
		}
	})
}
