package route

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/action"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// wantError checks that err contains the text want, or is nil if want is empty.
func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want %q", err, want)
	}
}

func TestActionApply_FindsOnlyTheTenantsDeliveries(t *testing.T) {
	t.Parallel()
	n := deliveries{unrouted(), unrouted()}.load()
	identify := Action(func(_ *Notification, d *Delivery, _ time.Time) (out action.Result) {
		out.ID = d.ID
		return out
	})
	if got := identify.Apply(n, "shop", 1, at(0)); got.Err != nil || got.ID != n.Deliveries[1].ID {
		t.Errorf("got %+v, want the second delivery", got)
	}
	for name, got := range map[string]action.Result{
		"missing notification": identify.Apply(nil, "shop", 0, at(0)),
		"missing ordinal":      identify.Apply(n, "shop", 2, at(0)),
		"another tenant":       identify.Apply(n, "bank", 0, at(0)),
	} {
		if e, ok := errors.AsType[*notifier.Error](got.Err); !ok || e.Code != notifier.CodeNotFound {
			t.Errorf("%s: got %v, want not_found", name, got.Err)
		}
	}
}

func TestResolve(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name      string
		delivery  trait
		already   bool
		plan, err string
	}{
		{"unknown", unknown, false, "resolve 0", ""},
		{"resolved the same way", combine(unknown, resolvedAs(notifier.OutcomeNotSent)), true, "", ""},
		{"resolved the opposite way", combine(unknown, resolvedAs(notifier.OutcomeSent)), false, "", "final"},
		{"sent", sent, false, "", "the outcome is known"},
		{"unfinished", due, false, "", "not ended"},
	} {
		t.Run(c.name, func(t *testing.T) {
			resolve, err := Resolve(t.Context(), &notifier.Resolution{}, nil)
			if err != nil {
				t.Fatal(err)
			}
			n := deliveries{unrouted(c.delivery)}.load()
			got := resolve.Apply(n, "shop", 0, at(2*time.Hour))
			wantError(t, got.Err, c.err)
			if got.Already != c.already {
				t.Errorf("got already: %t, want %t", got.Already, c.already)
			}
			resolve.Apply(n, "shop", 0, at(2*time.Hour)) // a repetition in the same commit adds no write
			wantPlan(t, n, c.plan, "closed")
		})
	}
}

func TestRedrive_Conflicts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name       string
		deliveries deliveries
		request    notifier.Redrive
		plan, err  string
	}{
		{"rejected", deliveries{unrouted(invalid)}, notifier.Redrive{}, "redrive 0", ""},
		{"unfinished", deliveries{unrouted()}, notifier.Redrive{}, "", "not ended"},
		{"content erased", deliveries{unrouted(invalid, noContent)}, notifier.Redrive{}, "", "content has been removed"},
		{"unknown under claim_first", deliveries{unrouted(claimFirst, unknown)}, notifier.Redrive{}, "", "never sends twice"},
		{"another hop sent under claim_first", deliveries{hop(1, invalid), hop(2, sent)}.with(claimFirst), notifier.Redrive{}, "", "was sent"},
		{"another hop sent, by ID", deliveries{hop(1, invalid), hop(2, sent)}, notifier.Redrive{}, "redrive 0", ""},
		{"another hop sent, in bulk", deliveries{hop(1, invalid), hop(2, sent)}, notifier.Redrive{Bulk: true}, "", "was sent"},
		{"current revision", deliveries{unrouted(invalid), unrouted(cancelled)}, notifier.Redrive{IfRevision: new(1)}, "redrive 0", ""},
		{"outdated revision", deliveries{unrouted(invalid), unrouted(cancelled)}, notifier.Redrive{IfRevision: new(0)}, "", "in the meantime"},
		{"too many deliveries", deliveries{}.withoutFreeOrdinals(), notifier.Redrive{}, "", "too many deliveries"},
		{"too many deliveries and another conflict", deliveries{unrouted()}.withoutFreeOrdinals(), notifier.Redrive{}, "", "not ended"},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := c.deliveries.load()
			wantError(t, Redrive(&c.request).Apply(n, "shop", 0, at(time.Minute)).Err, c.err)
			wantPlan(t, n, c.plan, "closed")
		})
	}
}

func TestRedrive_Result(t *testing.T) {
	t.Parallel()
	n := deliveries{hop(1, unknown), hop(2, sms, invalid)}.load()
	redrive := Redrive(&notifier.Redrive{By: "ann"})
	want := ledger.Redriven{ID: notifier.DeliveryID{Notification: n.ID, Ordinal: 2}, Maybe: 1}
	got := redrive.Apply(n, "shop", 0, at(time.Minute))
	if got.Redriven != want || got.Lane != n.Deliveries[0].Lane || !slices.Equal(got.Parked, []notifier.Channel{notifier.ChannelSMS}) {
		t.Errorf("got %+v, want %+v in the first hop's lane, with the SMS waiting", got, want)
	}
	want.Already = true
	if got := redrive.Apply(n, "shop", 0, at(time.Minute)); got.Redriven != want || len(n.Plan.Create) != 2 {
		t.Errorf("repeated: got %+v and the plan %q, want %+v and no further redrive", got, describePlan(&n.Plan), want)
	}
	dryRun := Redrive(&notifier.Redrive{DryRun: true}).Apply(deliveries{unrouted(invalid)}.load(), "shop", 0, at(time.Minute))
	if dryRun.Err != nil || dryRun.ID != (notifier.DeliveryID{}) {
		t.Errorf("dry run: got %+v, want no ID and no error", dryRun)
	}
}

func TestRedriveRestartsRoute(t *testing.T) {
	t.Parallel()
	const (
		alone, restarted = "redrive 1", "redrive 1, redrive 2 (next_channel until 1h0m0s)"
		atSecondHop      = "hop 2 until 11m0s"
	)
	// Each case redrives delivery 1.
	for _, c := range []struct {
		name           string
		deliveries     deliveries
		plan, position string
	}{
		{"every hop failed", deliveries{hop(1, invalid), hop(2, invalid), hop(3, invalid)}, restarted, atSecondHop},
		{"another address failed too", deliveries{hop(2, invalid), hop(2, invalid), hop(3, invalid)}, restarted, atSecondHop},
		{"another address is unfinished", deliveries{hop(2, due), hop(2, invalid), hop(3, invalid)}, restarted, atSecondHop},
		{"another hop is unfinished", deliveries{hop(1, retrying), hop(2, invalid), hop(3, invalid)}, alone, "closed"},
		{"another hop arrived", deliveries{hop(1, sent), hop(2, invalid), hop(3, invalid)}, alone, "closed"},
		{"another hop lacks its receipt", deliveries{hop(1, awaitReceipt, sent), hop(2, invalid), hop(3, invalid)}, restarted, atSecondHop},
		{"only a cc arrived", deliveries{hop(1, cc, sent), hop(2, invalid), hop(3, invalid)}, restarted, atSecondHop},
		{"redrive of a cc", deliveries{hop(1, invalid), hop(2, cc, invalid), hop(3, invalid)}, alone, "closed"},
		{"cancelled", deliveries{hop(1, cancelled), hop(2, invalid), hop(3, invalid)}, alone, "closed"},
		{"later hop without content", deliveries{hop(1, invalid), hop(2, invalid), hop(3, invalid, noContent)}, alone, atSecondHop},
		{"later hop already waits for a restart", deliveries{hop(1, invalid), hop(2, invalid), hop(3, invalid), hop(3, redriveOf(2, time.Minute))}, alone, atSecondHop},
	} {
		t.Run(c.name, func(t *testing.T) {
			n := c.deliveries.load()
			wantError(t, Redrive(&notifier.Redrive{}).Apply(n, "shop", 1, at(10*time.Minute)).Err, "")
			wantPlan(t, n, c.plan, c.position)
		})
	}
	t.Run("new expiry", func(t *testing.T) {
		n := deliveries{hop(1, expired), hop(2, expired)}.load()
		wantError(t, Redrive(&notifier.Redrive{ExpiresAt: at(3 * time.Hour)}).Apply(n, "shop", 0, at(2*time.Hour)).Err, "")
		wantPlan(t, n, "redrive 0 expiring at 3h0m0s, redrive 1 (next_channel until 3h0m0s) expiring at 3h0m0s", "hop 1 until 2h1m0s")
	})
}

// Each case redrives the last delivery of a chain of redrives.
func TestNeedsNewKey_IdempotencyKeyOfARedrive(t *testing.T) {
	t.Parallel()
	rejectedAttempt := func(s *stored) { s.HasRejected = true }
	unknownAttempt := func(s *stored) { s.HasUnknown = true }
	for _, c := range []struct {
		name   string
		chain  deliveries
		newKey bool
	}{
		{"rejected", deliveries{refused}, true},
		{"bounced", deliveries{bounced}, true},
		{"expired after a rejected attempt", deliveries{combine(expired, rejectedAttempt)}, true},
		{"expired", deliveries{expired}, false},
		{"unknown", deliveries{unknown}, false},
		{"rejected after an unknown attempt", deliveries{combine(refused, unknownAttempt)}, false},
		{"rejected twice", deliveries{refused, combine(redriveOf(0, 0), refused)}, true},
		{"capped redrive of a rejection", deliveries{refused, combine(redriveOf(0, 0), capped)}, false},
		{"unknown two redrives ago", deliveries{refused, combine(redriveOf(0, 0), unknown), combine(redriveOf(1, 0), refused), combine(redriveOf(2, 0), refused)}, false},
	} {
		n := c.chain.with(func(s *stored) { s.Terms.KeyRevision = 7 }).load()
		if err := Redrive(&notifier.Redrive{}).Apply(n, "shop", uint16(len(c.chain)-1), at(time.Minute)).Err; err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		want := map[bool]int{false: 7, true: 8}[c.newKey]
		if got := n.Plan.Create[0].Terms.KeyRevision; got != want {
			t.Errorf("%s: got the key revision %d, want %d", c.name, got, want)
		}
	}
}

func TestCreateRedrive(t *testing.T) {
	t.Parallel()
	afterReceipts := func(s *stored) {
		s.Terms.ReceiptRetries = 1
		s.Terms.RetriedOrdinal = 1
	}
	n := deliveries{invalid, combine(redriveOf(0, 0), invalid), combine(redriveOf(1, 0), invalid, afterReceipts)}.load()
	original := n.Deliveries[2]
	d := n.createRedrive(original, "ann", at(2*time.Hour), at(time.Minute))
	if d.ID.Ordinal != 3 || d.By != "ann" || elapsed(d.SendAt) != time.Minute || elapsed(d.Due) != time.Minute {
		t.Errorf("got %+v, want ann's delivery 3, due at 1m", d)
	}
	if d.Terms.Redrives != 3 || d.Terms.ReceiptRetries != 0 || d.Terms.RetriedOrdinal != 0 {
		t.Errorf("got the terms %+v, want the third redrive and no retries after receipts", d.Terms)
	}
	if original.View.Redrivable(original.Order) {
		t.Error("the original can be redriven a second time")
	}
}
