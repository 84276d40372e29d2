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
)

type lookupProvider struct {
	*provider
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

func withLookups(a *lookupProvider) option {
	return func(c *delivery.Config, p map[string]string) {
		p["alert"], p["nudge"] = lookupAlert, lookupNudge
		a.provider, _ = c.Accounts[notifier.ChannelAPNs]["shop"].Channel.(*provider)
		c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: a}
		delivery.LookSoon(c)
	}
}

var lostReply = newResult(notifier.OutcomeUnknown, notifier.ReasonReplyLost)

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
		want      endSummary
		questions int64 // minimum number of lookups
	}{
		{"claim first, found", "nudge", has, 1, endSummary{notifier.StateSent, "", 1, 1}, 1},
		{"claim first, found by the second lookup", "nudge", func(n int64) (channels.Found, error) { return channels.Found{Sent: n == 2}, nil }, 1,
			endSummary{notifier.StateSent, "", 1, 1}, 2},
		{"claim first, not found: no retry", "nudge", hasNot, 1, endSummary{notifier.StateUnknown, notifier.ReasonReplyLost, 1, 1}, 2},
		{"claim first, lookup fails: lookup is retried", "nudge", silent, 1, endSummary{notifier.StateUnknown, notifier.ReasonReplyLost, 1, 1}, 5},
		{"send first, found: no retry", "alert", has, 1, endSummary{notifier.StateSent, "", 1, 1}, 1},
		{"claim first, found undelivered: no retry", "nudge", failed, 1, endSummary{notifier.StateRejected, notifier.ReasonRefused, 1, 1}, 1},
		{"send first, found undelivered: no retry", "alert", failed, 1, endSummary{notifier.StateRejected, notifier.ReasonRefused, 1, 1}, 1},
		{"send first, not found: retried", "alert", hasNot, 1, endSummary{notifier.StateSent, "", 2, 2}, 1},
		{"send first, lookup fails: retried", "alert", silent, 1, endSummary{notifier.StateSent, "", 2, 2}, 1},
		{"send first, found after max_unknown", "alert", func(n int64) (channels.Found, error) { return channels.Found{Sent: n > 1}, nil }, 2,
			endSummary{notifier.StateSent, "", 2, 2}, 2},
		{"send first, listed late: no retry", "alert", late(2), 1, endSummary{notifier.StateSent, "", 1, 1}, 2},
		{"send first, never listed: retried", "alert", late(0), 1, endSummary{notifier.StateSent, "", 2, 2}, 2},
		{"claim first, listed late", "nudge", late(3), 1, endSummary{notifier.StateSent, "", 1, 1}, 3},
		{"claim first, never listed: three lookups", "nudge", late(4), 1, endSummary{notifier.StateUnknown, notifier.ReasonReplyLost, 1, 1}, 3},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				a := &lookupProvider{answer: tc.answer}
				w := newWorld(t, withLookups(a))
				var answers []channels.Result
				for range tc.lost {
					answers = append(answers, lostReply)
				}
				w.provider.answer = scriptResults(answers...)
				id := w.accept(newRequest(tc.typ, "k")).ID
				w.waitEnded(id)
				waitUntil(t, "the lookups were made", func() bool { return a.lookupCount.Load() >= tc.questions })
				waitUntil(t, "the expected final state", func() bool { return w.summarizeEnd(w.readStored(id)) == tc.want })
			})
		})
	}
}

// After a restart, unknown outcomes are looked up, but completed lookups are not repeated.
func TestLookup_AfterARestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "notifier.db")
		w := openWorld(t, path, withPolicy("nudge", lookupNudge)) // this provider has no lookups
		w.provider.answer = scriptResults(lostReply)
		id := w.accept(newRequest("nudge", "k")).ID
		if got := w.waitEnded(id); got.State != notifier.StateUnknown {
			t.Fatalf("got %s, want unknown", got.State)
		}
		w.stop()

		none := &lookupProvider{answer: func(int64) (channels.Found, error) { return channels.Found{}, nil }}
		w = openWorld(t, path, withLookups(none))
		waitUntil(t, "two lookups were made", func() bool { return none.lookupCount.Load() == 2 })
		w.stop()
		later := &lookupProvider{answer: func(int64) (channels.Found, error) { return channels.Found{Sent: true}, nil }}
		w = openWorld(t, path, withLookups(later))
		other := w.accept(newRequest("nudge", "other"))
		w.waitEnded(other.ID)
		if n := later.lookupCount.Load(); n != 0 {
			t.Errorf("got %d lookups for a delivery whose lookups were complete", n)
		}
		if got := w.readStored(id); got.State != notifier.StateUnknown {
			t.Errorf("got %s, want unknown", got.State)
		}
	})
}

// Deliveries whose provider does not support lookups do not block the lookups of other deliveries.
func TestLookup_Unsupported(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &lookupProvider{answer: func(int64) (channels.Found, error) { return channels.Found{Sent: true}, nil }}
		w := newWorld(t, withLookups(a), func(c *delivery.Config, p map[string]string) {
			c.Accounts[notifier.ChannelAPNs]["mute"] = delivery.Account{Channel: a.provider}
			p["alert"] = strings.Replace(lookupAlert, "{channel: apns}", "{channel: apns, account: shop}", 1)
			p["nudge"] = strings.Replace(lookupNudge, "{channel: apns}", "{channel: apns, account: mute}", 1)
		})
		w.provider.answer = scriptResults(lostReply)
		id := w.accept(newRequest("nudge", "k")).ID
		w.waitEnded(id)
		waitUntil(t, "no lookup is pending", func() bool {
			open, err := w.ledger.LookupCandidates(t.Context(), time.Now().Add(-time.Hour), 10)
			if err != nil {
				t.Fatal(err)
			}
			return len(open) == 0
		})
		if got := w.readStored(id); got.State != notifier.StateUnknown || a.lookupCount.Load() != 0 {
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
		w := newWorld(t, withLookups(dead), func(c *delivery.Config, _ map[string]string) {
			well.provider = dead.provider
			c.Accounts[notifier.ChannelAPNs]["well"] = delivery.Account{Channel: well}
		})
		w.provider.answer = func(context.Context, int, *channels.Call) channels.Result { return lostReply }
		send := func(key, account string) notifier.ID {
			req := newRequest("nudge", key)
			req.To[notifier.ChannelAPNs][0].Account = account
			id := w.accept(req).ID
			w.waitEnded(id)
			return id
		}
		for i := range 250 {
			send(strconv.Itoa(i), "shop")
		}
		id := send("other", "well")
		waitUntil(t, "the other provider's lookup succeeded", func() bool { return w.readStored(id).State == notifier.StateSent })
	})
}

// If a provider's lookups show messages only after a delay, each unknown outcome is looked up twice. The second lookup
// comes sooner if the delivery is about to expire.
func TestLookup_ListsLate(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &lookupProvider{answer: func(int64) (channels.Found, error) { return channels.Found{AskAgain: time.Hour}, nil }}
		w := newWorld(t, withLookups(a), func(_ *delivery.Config, p map[string]string) {
			p["alert"] = strings.NewReplacer("max_unknown: 2", "max_unknown: 3", "expires_after: 1h", "expires_after: 20s").Replace(lookupAlert)
		})
		w.provider.answer = scriptResults(lostReply, lostReply)
		if got := w.summarizeEnd(w.waitEnded(w.accept(newRequest("alert", "k")).ID)); got != (endSummary{notifier.StateSent, "", 3, 3}) {
			t.Errorf("got %+v, want it sent with the third attempt, before it expires", got)
		}
		if n := a.lookupCount.Load(); n != 4 {
			t.Errorf("got %d lookups, want two before each of two retries", n)
		}
	})
}

type hangingLookups struct{ *provider }

func (hangingLookups) Lookup(ctx context.Context, _ *notifier.Delivery, _ time.Time) (channels.Found, error) {
	<-ctx.Done()
	return channels.Found{}, ctx.Err()
}

// A hung lookup times out early enough to leave time on the lease for the retry.
func TestLookup_HangsBeforeRetry(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, withPolicy("alert", strings.Replace(lookupAlert, "lease: 10s", "lease: 1s", 1)), func(c *delivery.Config, _ map[string]string) {
			p, _ := c.Accounts[notifier.ChannelAPNs]["shop"].Channel.(*provider)
			c.Accounts[notifier.ChannelAPNs]["shop"] = delivery.Account{Channel: hangingLookups{p}}
		})
		w.provider.answer = scriptResults(lostReply)
		if got := w.summarizeEnd(w.waitEnded(w.accept(newRequest("alert", "k")).ID)); got != (endSummary{notifier.StateSent, "", 2, 2}) {
			t.Errorf("got %+v, want it sent with the second attempt", got)
		}
	})
}
