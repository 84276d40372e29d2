package delivery_test

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func TestAccept_RepeatsMakeNothing(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		first := w.Accept(deliverytest.NewRequest("nudge", "k"))
		for range 4 {
			if got := w.Accept(deliverytest.NewRequest("nudge", "k")); got.ID != first.ID || !got.Replayed || len(got.Ignored) > 0 {
				t.Errorf("got %+v, want a replay of %s", got, first.ID)
			}
		}
		var wg sync.WaitGroup
		for range 20 {
			wg.Go(func() {
				got, err := w.Engine.Accept(t.Context(), deliverytest.NewRequest("nudge", "at once"))
				if err != nil {
					t.Error(err)
				}
				w.WaitEnded(got.ID)
			})
		}
		wg.Wait()
		w.WaitEnded(first.ID)
		if got := w.Provider.RequestCount(); got != 2 {
			t.Errorf("got %d requests for two keys, want 2", got)
		}
		n, err := w.Ledger.Notification(t.Context(), "default", first.ID)
		if err != nil || n.Repeats != 4 {
			t.Errorf("got %d repeats, %v, want 4", n.Repeats, err)
		}
	})
}

func TestAccept_ReusedKeyDifferentRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		first := w.Accept(deliverytest.NewRequest("nudge", "k"))
		other := deliverytest.NewRequest("alert", "k")
		other.Data["n"] = "something else"
		_, err := w.Engine.Accept(t.Context(), other)
		e := deliverytest.WantCode(t, err, notifier.CodeKeyReused, "key")
		if d := cmp.Diff(map[string]any{"differs": []string{"data", "type"}, "id": first.ID.String()}, e.Details); d != "" {
			t.Errorf("details (-want +got):\n%s", d)
		}
	})
}

func TestAccept_ReplayKeepsFirstAddressAndSchedule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		first := w.Accept(deliverytest.NewRequest("nudge", "k"))
		again := deliverytest.NewRequest("nudge", "k")
		again.To = map[notifier.Channel][]notifier.Address{notifier.ChannelAPNs: {{Value: "another"}}}
		again.SendAt = time.Now().Add(time.Hour)
		got := w.Accept(again)
		if want := (notifier.Accepted{ID: first.ID, Replayed: true, Ignored: []string{"send_at", "to"}}); !cmp.Equal(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestAccept_ReplaySucceedsAfterPolicyChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		req := deliverytest.NewRequest("nudge", "k")
		req.ExpiresAt = time.Now().Add(300 * time.Millisecond)
		first := w.Accept(req)
		w.WaitEnded(first.ID)
		deliverytest.WaitUntil(t, "the expiry", func() bool { return time.Now().After(req.ExpiresAt) })
		if got := w.Accept(req); got.ID != first.ID || !got.Replayed {
			t.Errorf("after the expiry: got %+v, want a replay", got)
		}
		w.Stop()
		// The policy now requires another variable. New requests must have it; replays need
		// not.
		w = deliverytest.OpenWorld(t, w.Path,
			deliverytest.WithPolicy("nudge",
				deliverytest.DefaultPolicies["nudge"][:len(deliverytest.DefaultPolicies["nudge"])-len("data: {n: {required: true}}\nretry: {initial: 10ms, factor: 1, max: 10ms}\n")]+
					"data: {n: {required: true}, more: {required: true}}\n"))
		if got := w.Accept(req); got.ID != first.ID || !got.Replayed {
			t.Errorf("under a stricter policy: got %+v, want a replay", got)
		}
		_, err := w.Engine.Accept(t.Context(), deliverytest.NewRequest("nudge", "new"))
		deliverytest.WantCode(t, err, notifier.CodeDataMissing, "data.more")
		req.Data["n"] = "changed"
		_, err = w.Engine.Accept(t.Context(), req)
		deliverytest.WantCode(t, err, notifier.CodeKeyReused, "key")
	})
}

func TestAccept_Invalid(t *testing.T) {
	t.Parallel()
	w := deliverytest.NewWorld(t)
	for _, tc := range []struct {
		name   string
		change func(*notifier.Request)
		code   notifier.Code
		field  string
	}{
		{"no key", func(r *notifier.Request) { r.Key = "" }, notifier.CodeKeyRequired, "key"},
		{"bad key", func(r *notifier.Request) { r.Key = "a\nb" }, notifier.CodeInvalid, "key"},
		{"unknown type", func(r *notifier.Request) { r.Type = "nope" }, notifier.CodeUnknownType, "type"},
		{"no recipient", func(r *notifier.Request) { r.Recipient = "" }, notifier.CodeInvalid, "recipient"},
		{"no variable", func(r *notifier.Request) { r.Data = nil }, notifier.CodeDataMissing, "data.n"},
		{"undeclared variable", func(r *notifier.Request) { r.Data["x"] = 1 }, notifier.CodeUnknownField, "data.x"},
		{"no address", func(r *notifier.Request) { r.To = nil }, notifier.CodeNoAddress, "to"},
		{"only an unused channel", func(r *notifier.Request) {
			r.To = map[notifier.Channel][]notifier.Address{notifier.ChannelEmail: {{Value: "a@example.com"}}}
		}, notifier.CodeNoAddress, "to"},
		{"no such account", func(r *notifier.Request) { r.To[notifier.ChannelAPNs][0].Account = "x" }, notifier.CodeInvalid, "to.apns[0].account"},
		{"too much for all addresses", func(r *notifier.Request) {
			r.Data["n"] = strings.Repeat("n", 200_000)
			for i := range 99 {
				r.To[notifier.ChannelAPNs] = append(r.To[notifier.ChannelAPNs], notifier.Address{Value: strconv.Itoa(i)})
			}
		}, notifier.CodePayloadTooLarge, "to"},
		{"too far ahead", func(r *notifier.Request) { r.SendAt = time.Now().Add(401 * 24 * time.Hour) }, notifier.CodeInvalid, "send_at"},
		{"expired", func(r *notifier.Request) { r.ExpiresAt = time.Now().Add(-time.Second) }, notifier.CodeInvalid, "expires_at"},
	} {
		req := deliverytest.NewRequest("nudge", "refused")
		tc.change(&req)
		_, err := w.Engine.Accept(t.Context(), req)
		t.Run(tc.name, func(t *testing.T) { deliverytest.WantCode(t, err, tc.code, tc.field) })
	}
	if got := w.Accept(deliverytest.NewRequest("nudge", "refused")); got.Replayed {
		t.Error("the key of a refused request is not free")
	}
}

// Different spellings of one email address produce one delivery.
func TestAccept_OneMailboxInTwoSpellings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		req := deliverytest.NewRequest("nudge", "k")
		req.To[notifier.ChannelAPNs] = []notifier.Address{{Value: "Ann@example.com"}, {Value: "bob@example.com"}, {Value: "ann@EXAMPLE.com"}}
		got := w.Accept(req)
		if err := w.Engine.Wait(t.Context(), "default", got.ID); err != nil {
			t.Fatal(err)
		}
		if len(got.Fresh.Deliveries) != 2 || w.Provider.RequestCount() != 2 {
			t.Errorf("got %d deliveries and %d requests, want 2 and 2", len(got.Fresh.Deliveries), w.Provider.RequestCount())
		}
	})
}

// Upper- and lowercase spellings of one device token produce one delivery, which has the spelling and IDs of the first
// address and the latest registration time.
func TestAccept_OneTokenInTwoSpellings(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		capitals := strings.Repeat("0A", 32)
		registered := time.Now().Add(-time.Hour).Round(time.Microsecond)
		req := deliverytest.NewRequest("nudge", "k")
		req.To[notifier.ChannelAPNs] = []notifier.Address{
			{Value: capitals, RegisteredAt: registered.Add(-time.Hour)}, {Value: strings.ToLower(capitals), RegisteredAt: registered},
			{Value: "fcm:0A"}, {Value: "fcm:0a"},
		}
		var mu sync.Mutex
		calls := map[string]*notifier.Delivery{}
		w.Provider.Answer = func(_ context.Context, _ int, c *channels.Call) channels.Result {
			mu.Lock()
			defer mu.Unlock()
			calls[c.Delivery.Address.Value] = c.Delivery
			return channels.Result{Outcome: notifier.OutcomeSent}
		}
		if err := w.Engine.Wait(t.Context(), "default", w.Accept(req).ID); err != nil {
			t.Fatal(err)
		}
		mu.Lock()
		defer mu.Unlock()
		if len(calls) != 3 || calls["fcm:0A"] == nil || calls["fcm:0a"] == nil {
			t.Errorf("got %d calls, want 3: two of tokens that are not hexadecimal", len(calls))
		}
		d := calls[capitals]
		if d == nil {
			t.Fatal("there was no call to the token as it stands first")
		}
		if want := notifier.EffectKey("default", "k", notifier.ChannelAPNs, capitals); d.EffectKey != want || !d.Address.RegisteredAt.Equal(registered) {
			t.Errorf("got the effect key %s and %v, want %s and %v", d.EffectKey, d.Address.RegisteredAt, want, registered)
		}
	})
}

func TestAccept_SendAtAndUnusedChannels(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		req := deliverytest.NewRequest("nudge", "k")
		req.To[notifier.ChannelWebhook] = []notifier.Address{{Value: "https://example.com"}}
		req.To[notifier.ChannelAPNs] = append(req.To[notifier.ChannelAPNs], req.To[notifier.ChannelAPNs][0])
		req.SendAt = time.Now().Add(400 * time.Millisecond)
		got := w.Accept(req)
		if d := cmp.Diff([]string{"to.webhook"}, got.Ignored); d != "" {
			t.Errorf("ignored (-want +got):\n%s", d)
		}
		if d := w.ReadStored(got.ID); d.State != notifier.StatePending || d.Reason != notifier.ReasonScheduled {
			t.Errorf("got %s %s, want pending scheduled", d.State, d.Reason)
		}
		w.WaitEnded(got.ID)
		if time.Now().Before(req.SendAt) {
			t.Error("sent before send_at")
		}
	})
}

func TestAccept_FreshMatchesStored(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		req := deliverytest.NewRequest("nudge", "k")
		req.SendAt = time.Now().Add(time.Hour).Round(time.Microsecond)
		req.ExpiresAt = req.SendAt.Add(time.Hour)
		req.To[notifier.ChannelAPNs] = append(req.To[notifier.ChannelAPNs], notifier.Address{Value: "a second phone of the same person"})
		got := w.Accept(req)
		read, err := w.Ledger.Notification(t.Context(), "default", got.ID)
		if err != nil {
			t.Fatal(err)
		}
		sameInstant := cmp.Comparer(func(a, b time.Time) bool { return a.Sub(b).Abs() < time.Millisecond })
		if d := cmp.Diff(read, got.Fresh, sameInstant); d != "" {
			t.Errorf("fresh (-read +fresh):\n%s", d)
		}
	})
}

// An expiry later than the policy allows is ignored, and the response reports that.
func TestAccept_ExpiryBeyondPolicy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		for name, c := range map[string]struct {
			ahead time.Duration
			want  time.Duration
			says  []string
		}{
			"sooner": {30 * time.Minute, 30 * time.Minute, nil},
			"later":  {90 * time.Minute, time.Hour, []string{"expires_at"}}, // expires_after: 1h
		} {
			req := deliverytest.NewRequest("alert", name)
			req.SendAt = time.Now().Add(10 * time.Minute)
			req.ExpiresAt = req.SendAt.Add(c.ahead)
			got := w.Accept(req)
			if !cmp.Equal(got.Ignored, c.says) {
				t.Errorf("%s: got ignored %q, want %q", name, got.Ignored, c.says)
			}
			n, err := w.Ledger.Notification(t.Context(), "default", got.ID)
			if err != nil {
				t.Fatal(err)
			}
			if off := n.ExpiresAt.Sub(req.SendAt) - c.want; off.Abs() > time.Second {
				t.Errorf("%s: it expires %v after send_at, want %v", name, n.ExpiresAt.Sub(req.SendAt), c.want)
			}
		}
	})
}

func TestAccept_BlankRecipient(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		for _, who := range []string{"", " ", "\u00a0\u2003"} {
			req := deliverytest.NewRequest("alert", "k")
			req.Recipient = who
			_, err := w.Engine.Accept(t.Context(), req)
			deliverytest.WantCode(t, err, notifier.CodeInvalid, "recipient")
		}
	})
}
