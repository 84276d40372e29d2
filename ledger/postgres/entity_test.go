package postgres_test

import (
	"testing"

	"github.com/notifier/notifier"
)

// A node of an earlier release may start its request at any time during its permit, so that
// permit blocks a newer version even after the lease has run out.
func TestAdmit_WaitsForPermitOfEarlierRelease(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	l := openTestLedger(t, url)
	acceptAndAdmit := func(key string, version int64) notifier.Reason {
		t.Helper()
		in := newIntents(key, 1, notifier.OrderClaimFirst)
		in[0].Version, in[0].Deliveries[0].Terms.Versioned = version, true
		if _, err := l.Accept(t.Context(), in); err != nil {
			t.Fatal(err)
		}
		leased, err := l.Lease(t.Context(), busyLane, 1, "me")
		if err != nil || len(leased) != 1 {
			t.Fatalf("lease: got %v, %v", leased, err)
		}
		reasons, err := l.AdmitAll(t.Context(), []*notifier.Delivery{&leased[0].Delivery})
		if err != nil {
			t.Fatal(err)
		}
		return reasons[0]
	}
	acceptAndAdmit("older", 1)
	execSQL(t, url, `UPDATE q SET status = 2, permit_fence = fence, leased_at = now() - interval '5 minutes', lease_until = now() + interval '7 minutes'`)
	if got := acceptAndAdmit("newer", 2); got != notifier.ReasonEntityBusy {
		t.Errorf("got %q, want entity_busy", got)
	}
}
