package stats

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/storage/tally"
)

func TestCountOutcome(t *testing.T) {
	t.Parallel()
	type counts = map[tally.Metric]int64
	end := func(state notifier.State, reason notifier.Reason, changes ...func(*End)) End {
		e := End{Tenant: "shop", Type: "code", State: state, Reason: reason, Address: notifier.Address{Value: "+15555550100"}}
		for _, change := range changes {
			change(&e)
		}
		return e
	}
	after := func(state notifier.State, ago time.Duration) func(*End) {
		return func(e *End) { e.Previous = &notifier.DeliveryState{State: state, EndedAt: time.Now().Add(-ago)} }
	}
	const sent, rejected, unknown, expired = notifier.StateSent, notifier.StateRejected, notifier.StateUnknown, notifier.StateExpired
	const refused, invalid = notifier.ReasonRefused, notifier.ReasonInvalidAddress
	otherAddress := func(e *End) { e.Address.Value = "+15555550101" }
	retried := func(e *End) { e.EarlierEffects = 1 }
	webhook := func(e *End) { e.Lane.Channel = notifier.ChannelWebhook }
	f := enginetest.New(t, sqlite.Open)
	for i, c := range []struct {
		name string
		ends []End
		want counts
	}{
		{"sent and delivered", []End{end(sent, ""), end(notifier.StateDelivered, "", after(sent, 0))}, counts{tally.OK: 1}},
		{"refused for two addresses", []End{end(rejected, refused), end(rejected, refused, otherAddress)}, counts{tally.Failed: 2}},
		{"refused twice for one address", []End{end(rejected, refused), end(rejected, refused)}, counts{tally.Failed: 1, tally.Routine: 1}},
		{"expired twice for one address", []End{end(expired, ""), end(expired, "")}, counts{tally.Late: 1, tally.LateRoutine: 1}},
		{"out of attempts", []End{end(notifier.StateDead, "")}, counts{tally.Late: 1}},
		{"a dead address", []End{end(rejected, invalid)}, counts{tally.Routine: 1}},
		{"a dead address with a fallback", []End{end(rejected, invalid, func(e *End) { e.hasNextHop = true })}, counts{}},
		{"a dismissed activity", []End{end(rejected, invalid, func(e *End) { e.Routine = true })}, counts{}},
		{"withheld", []End{end(expired, "", func(e *End) { e.withheld = true })}, counts{}},
		{"suppressed and cancelled", []End{end(notifier.StateSuppressed, notifier.ReasonGaveUp), end(notifier.StateCancelled, "")}, counts{}},
		{"a capped message", []End{end(notifier.StateSuppressed, notifier.ReasonCapped)}, counts{}},
		{"a capped retry", []End{end(notifier.StateSuppressed, notifier.ReasonCapped, retried)}, counts{tally.Late: 1}},
		{"a webhook's capped retry", []End{end(notifier.StateSuppressed, notifier.ReasonCapped, retried, webhook)}, counts{}},
		{"an abandoned retry", []End{end(notifier.StateSuppressed, notifier.ReasonGaveUp, retried)}, counts{}},
		{"unknown twice", []End{end(unknown, ""), end(unknown, "")}, counts{tally.Failed: 2}},
		{"unknown, then found", []End{end(unknown, ""), end(sent, "", after(unknown, 0))}, counts{tally.OK: 1}},
		{"unknown, then undelivered", []End{end(unknown, ""), end(rejected, refused, after(unknown, 0))}, counts{tally.Failed: 1}},
		{"a prompt failed receipt", []End{end(rejected, refused, after(sent, time.Minute))}, counts{tally.Late: 1}},
		{"a slow failed receipt", []End{end(rejected, refused, after(sent, time.Hour))}, counts{}},
		{"a bounce", []End{end(rejected, invalid, after(sent, 0))}, counts{}},
		{"a phone that is off", []End{end(rejected, refused, after(sent, 0), func(e *End) { e.Unreachable = true })}, counts{}},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := New(f.Ledger, ledger.Owner(fmt.Sprint("node-", i)), true, slog.New(slog.DiscardHandler))
			for _, e := range c.ends {
				e.Type = c.name
				r.countOutcome(&e)
			}
			r.Flush(t.Context())
			for _, tenant := range []string{"shop", tally.AllTenants} {
				stored, err := f.Ledger.Tallies(t.Context(), tally.Outcomes(tenant), time.Now().Add(-2*time.Hour), time.Minute)
				enginetest.Must(t, err)
				got := counts{}
				for _, row := range stored {
					if row.Type != c.name {
						continue
					}
					got[row.Metric] += row.Count
					if got[row.Metric] == 0 {
						delete(got, row.Metric)
					}
				}
				if diff := cmp.Diff(c.want, got); diff != "" {
					t.Errorf("tenant %q (-want +got):\n%s", tenant, diff)
				}
			}
		})
	}
}

// A large outage costs one line a minute, and every delivery is in the count of some line.
func TestExpiryLog(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := enginetest.New(t, sqlite.Open)
		var log strings.Builder
		r := New(f.Ledger, enginetest.Owner, true, slog.New(slog.NewTextHandler(&log, nil)))
		ctx, stop := context.WithCancel(t.Context())
		go r.expiryLog.run(ctx)
		expire := func(n, fails int, paused bool) {
			for range n {
				r.RecordExpired(t.Context(), &ledger.Swept{Type: "code", State: notifier.StateExpired, Expiry: ledger.Expiry{Fails: fails}}, paused)
			}
		}
		expire(7, 0, true) // withheld on purpose
		expire(900, 0, false)
		expire(100, 1, true)
		time.Sleep(1500 * time.Millisecond)
		for range 70 {
			expire(10, 1, false)
			time.Sleep(time.Second)
		}
		stop()
		synctest.Wait()
		r.Flush(t.Context())
		var got []string
		for line := range strings.Lines(log.String()) {
			_, attrs, _ := strings.Cut(line, `WARN msg="delivery expired" `)
			count, _, _ := strings.Cut(attrs, " ")
			got = append(got, count)
		}
		if diff := cmp.Diff([]string{"count=1000", "count=600", "count=100"}, got); diff != "" {
			t.Errorf("log (-want +got):\n%s", diff)
		}
	})
}
