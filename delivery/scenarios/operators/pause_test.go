package operators

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

func TestPause_ByType(t *testing.T) {
	t.Parallel()
	for _, typ := range []string{"nudge", "alert"} {
		t.Run(typ, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := deliverytest.NewWorld(t)
				other := map[string]string{"nudge": "alert", "alert": "nudge"}[typ]
				p := w.Pause(notifier.Pause{Type: typ, Why: "a test"})
				var ids []notifier.ID
				for i := range 50 {
					got := w.Accept(deliverytest.NewRequest(typ, deliverytest.NumberedKey(i)))
					if d := got.Fresh.Deliveries[0]; d.State != notifier.StatePending || d.Reason != notifier.ReasonPaused || d.NextAttemptAt != nil {
						t.Fatalf("accepted as %s %s, next attempt %v; want pending paused without a time", d.State, d.Reason, d.NextAttemptAt)
					}
					ids = append(ids, got.ID)
				}
				if d := w.WaitEnded(w.Accept(deliverytest.NewRequest(other, "other")).ID); d.State != notifier.StateSent {
					t.Errorf("the other type ended %s, want sent", d.State)
				}
				for _, id := range ids {
					w.WaitPaused(id)
					if d := w.ReadFirstDeliveryView(id); d.State != notifier.StatePending || d.Reason != notifier.ReasonPaused || d.NextAttemptAt != nil || len(d.Attempts) != 0 {
						t.Fatalf("got %+v, want pending paused without attempts or a time", d)
					}
				}
				if got := w.Provider.RequestCount(); got != 1 {
					t.Errorf("got %d requests, want 1, for the other type", got)
				}
				w.Resume(p.ID)
				for _, id := range ids {
					if d := w.WaitEnded(id); d.State != notifier.StateSent || d.PossibleEffects != 1 {
						t.Errorf("got %s with %d possible effects, want sent with 1", d.State, d.PossibleEffects)
					}
				}
				if got := w.Provider.RequestCount(); got != len(ids)+1 {
					t.Errorf("got %d requests, want %d", got, len(ids)+1)
				}
			})
		})
	}
}

func TestPause_WholeLaneIsNotLeased(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		reg := prometheus.NewRegistry()
		w := deliverytest.NewWorld(t, deliverytest.WithRegistry(reg))
		p := w.Pause(notifier.Pause{Channel: notifier.ChannelAPNs})
		w.Pause(notifier.Pause{Account: "shop", Type: "nudge"})
		id := w.Accept(deliverytest.NewRequest("nudge", "k")).ID
		deliverytest.WaitUntil(t, "the gauge counts it", func() bool {
			return deliverytest.SumGauge(t, reg, "notifier_deliveries", "apns", "pending", "paused") == 1
		})
		if got := deliverytest.SumGauge(t, reg, "notifier_deliveries", "due"); got != 0 {
			t.Errorf("%v deliveries count as due, want none", got)
		}
		if d := w.ReadStored(id); d.Reason != notifier.ReasonDue || len(d.Attempts) != 0 {
			t.Errorf("the row is %s with %d attempts, want untouched", d.Reason, len(d.Attempts))
		}
		if n, err := w.Engine.ByKey(t.Context(), "default", "k"); err != nil || n.Deliveries[0].Reason != notifier.ReasonPaused {
			t.Errorf("shown as %+v, %v; want paused", n, err)
		}
		if got, err := w.Engine.Ready(t.Context()); err != nil || !cmp.Equal(got, []string{"paused"}) {
			t.Errorf("ready: got %v, %v; want paused", got, err)
		}
		if got := deliverytest.SumGauge(t, reg, "notifier_pauses", "operator"); got != 2 {
			t.Errorf("got %v pauses in the gauge, want 2", got)
		}
		w.Resume(p.ID)
		w.WaitPaused(id) // the other pause still applies
		list, err := w.Engine.Pauses(t.Context())
		if err != nil || len(list) != 1 {
			t.Fatalf("got %+v, %v; want the other pause", list, err)
		}
		w.Resume(list[0].ID)
		if d := w.WaitEnded(id); d.State != notifier.StateSent {
			t.Errorf("got %s, want sent", d.State)
		}
		if got, err := w.Engine.Ready(t.Context()); err != nil || len(got) != 0 {
			t.Errorf("ready: got %v, %v; want nothing degraded", got, err)
		}
		if got := deliverytest.SumGauge(t, reg, "notifier_pauses"); got != 0 {
			t.Errorf("got %v pauses in the gauge, want none", got)
		}
	})
}

// A node applies pauses and resumes that another node wrote to the ledger.
func TestPause_OfAnotherNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		for i, p := range []notifier.Pause{
			{Type: "nudge", Cause: notifier.PauseOperator},
			{Channel: notifier.ChannelAPNs, Cause: notifier.PauseOperator},
			{Order: notifier.OrderClaimFirst, Cause: notifier.PauseRewound},
		} {
			placed, err := w.Ledger.Pause(t.Context(), p)
			if err != nil {
				t.Fatal(err)
			}
			at := time.Now()
			deliverytest.WaitUntil(t, "this node has seen the pause",
				func() bool { got, err := w.Engine.Ready(t.Context()); return err == nil && len(got) > 0 })
			if took := time.Since(at); took > 2*time.Second {
				t.Errorf("the pause took effect after %s, want at most 2s", took)
			}
			id := w.Accept(deliverytest.NewRequest("nudge", placed.ID)).ID
			// The delivery may be leased briefly before it is requeued.
			deliverytest.WaitUntil(t, "it is pending and paused", func() bool { return w.ReadFirstDeliveryView(id).Reason == notifier.ReasonPaused })
			if n := w.Provider.RequestCount(); n != i {
				t.Errorf("got %d requests, want only the earlier %d", n, i)
			}
			if _, _, err := w.Ledger.Resume(t.Context(), placed.ID, "ann", ""); err != nil {
				t.Fatal(err)
			}
			if d := w.WaitEnded(id); d.State != notifier.StateSent {
				t.Errorf("got %s, want sent", d.State)
			}
		}
	})
}

func TestPause_EndsByItself(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		end := time.Now().Add(1500 * time.Millisecond)
		w.Pause(notifier.Pause{Type: "alert", Until: end})
		id := w.Accept(deliverytest.NewRequest("alert", "k")).ID
		w.WaitPaused(id)
		if at := w.ReadFirstDeliveryView(id).NextAttemptAt; at == nil || at.Sub(end).Abs() > time.Millisecond {
			t.Errorf("the next attempt is at %v, want the end of the pause, %v", at, end)
		}
		if at := w.ReadStored(id).NextAttemptAt; at == nil || at.Sub(end).Abs() > 2*time.Second {
			t.Errorf("the delivery is postponed until %v, want about the end of the pause, %v", at, end)
		}
		if d := w.WaitEnded(id); d.State != notifier.StateSent || time.Now().Before(end) {
			t.Errorf("got %s at %v, want sent after %v", d.State, time.Now(), end)
		}
	})
}

func TestPause_DeliveriesStillExpire(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		byType := w.Pause(notifier.Pause{Type: "nudge"})
		req := deliverytest.NewRequest("nudge", "k")
		req.ExpiresAt = time.Now().Add(time.Second)
		id := w.Accept(req).ID
		lane := w.Pause(notifier.Pause{Channel: notifier.ChannelAPNs})
		req.Key = "untouched"
		untouched := w.Accept(req).ID
		for _, id := range []notifier.ID{id, untouched} {
			if d := w.WaitEnded(id); d.State != notifier.StateExpired || d.Reason != notifier.ReasonTooLate {
				t.Errorf("got %s %s, want expired too_late", d.State, d.Reason)
			}
		}
		w.Resume(byType.ID)
		w.Resume(lane.ID)
		if d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "next")).ID); d.State != notifier.StateSent {
			t.Errorf("got %s, want sent", d.State)
		}
		if got := w.Provider.RequestCount(); got != 1 {
			t.Errorf("got %d requests, want 1", got)
		}
	})
}

func TestPause_SurvivesRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		p := w.Pause(notifier.Pause{Type: "nudge"})
		away := w.Accept(deliverytest.NewRequest("nudge", "away")).ID
		w.WaitPaused(away)
		w.Stop()
		w = deliverytest.OpenWorld(t, w.Path)
		fresh := w.Accept(deliverytest.NewRequest("nudge", "fresh")).ID
		w.WaitPaused(fresh)
		if got := w.Provider.RequestCount(); got != 0 {
			t.Errorf("got %d requests after the restart, want none", got)
		}
		w.Resume(p.ID)
		for _, id := range []notifier.ID{away, fresh} {
			if d := w.WaitEnded(id); d.State != notifier.StateSent {
				t.Errorf("got %s, want sent", d.State)
			}
		}
	})
}

// After a crash immediately following a resume, the next process sends the paused deliveries.
func TestPause_ResumedAndKilled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		p := w.Pause(notifier.Pause{Type: "nudge"})
		id := w.Accept(deliverytest.NewRequest("nudge", "k")).ID
		w.WaitPaused(id)
		w.Stop()
		// Write the resume without rescheduling any delivery.
		w = deliverytest.OpenWorld(t, w.Path, func(c *delivery.Config, _ map[string]string) {
			if _, _, err := c.Ledger.Database().Resume(t.Context(), p.ID, "ann", ""); err != nil {
				t.Fatal(err)
			}
		})
		if d := w.WaitEnded(id); d.State != notifier.StateSent {
			t.Errorf("got %s, want sent", d.State)
		}
	})
}

func TestPause_Invalid(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := deliverytest.NewWorld(t)
		for name, tc := range map[string]struct {
			p           notifier.Pause
			code        notifier.Code
			field, says string
		}{
			"no selector":       {notifier.Pause{}, notifier.CodeInvalid, "type", "at least one of type, channel, account, tenant"},
			"unknown type":      {notifier.Pause{Type: "nuge"}, notifier.CodeUnknownType, "type", "available types: alert, nudge"},
			"unknown channel":   {notifier.Pause{Channel: notifier.ChannelEmail}, notifier.CodeInvalid, "channel", "configured channels: apns"},
			"unknown account":   {notifier.Pause{Account: "main"}, notifier.CodeInvalid, "account", "configured accounts: shop"},
			"until in the past": {notifier.Pause{Type: "nudge", Until: time.Now().Add(-time.Second)}, notifier.CodeInvalid, "until", "must be in the future"},
		} {
			_, err := w.Engine.Pause(tc.p)
			if e := deliverytest.WantCode(t, err, tc.code, tc.field); !strings.Contains(e.Message, tc.says) {
				t.Errorf("%s: got %q, want it to contain %q", name, e.Message, tc.says)
			}
		}
		_, err := w.Engine.Resume("pau_none", "ann", "")
		deliverytest.WantCode(t, err, notifier.CodeNotFound, "")
		if list, err := w.Engine.Pauses(t.Context()); err != nil || len(list) != 0 {
			t.Errorf("got %+v, %v; want none", list, err)
		}
	})
}

// A second resume is neither recorded nor logged.
func TestResume_RecordsFirstOperatorOnly(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		w := deliverytest.NewWorld(t, func(c *delivery.Config, _ map[string]string) { c.Log = slog.New(slog.NewJSONHandler(&log, nil)) })
		p, err := w.Engine.Pause(notifier.Pause{Type: "nudge", By: "zoe"})
		if err != nil {
			t.Fatal(err)
		}
		for _, by := range []string{"ann", "yuki"} {
			got, err := w.Engine.Resume(p.ID, by, "because of "+by)
			if err != nil || got.EndedBy != "ann" || got.EndedWhy != "because of ann" {
				t.Errorf("resumed by %s: got %+v, %v, want EndedBy ann", by, got, err)
			}
		}
		list, err := w.Engine.PausesEnded(t.Context(), time.Now().Add(-time.Minute))
		if err != nil || len(list) != 1 || list[0].EndedBy != "ann" {
			t.Errorf("got %+v, %v, want the one that ann ended", list, err)
		}
		w.Stop()
		if said := log.String(); strings.Contains(said, "yuki") || strings.Count(said, `"action":"resume"`) != 1 {
			t.Errorf("got the log %s, want ann named once", said)
		}
	})
}
