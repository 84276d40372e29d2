package route

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// throttled is a push that the provider accepted, and then reported as throttled in a receipt.
var throttled = combine(sent, receipt(notifier.StateRejected, notifier.ReasonThrottled))

func TestNeedsRetry_AfterAFailureReceipt(t *testing.T) {
	t.Parallel()
	resend := notifier.DeliveryID{Notification: notifier.ID{1}}
	for _, c := range []struct {
		name     string
		delivery trait
		want     bool
	}{
		{"throttled", throttled, true},
		{"bad credentials", combine(sent, receipt(notifier.StateRejected, notifier.ReasonBadCredentials)), true},
		{"refused, so the push may be shown", bounced, false},
		{"delivered", delivered, false},
		{"throttled in a response", ended(notifier.StateRejected, notifier.ReasonThrottled), false},
		{"claim_first", combine(throttled, claimFirst), false},
		{"resend_keyed", combine(throttled, keyed(time.Hour)), false},
		{"content erased", combine(throttled, noContent), false},
		{"resolved", combine(throttled, resolvedAs(notifier.OutcomeNotSent)), false},
		{"resent", combine(throttled, withEvidence(ledger.EvidenceSummary{Kind: ledger.EvidenceResend, Owner: ledger.Owner(resend.String())})), false},
	} {
		if got := (deliveries{c.delivery}).load().Deliveries[0].needsRetry(); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
}

func TestRetryAfterReceipts(t *testing.T) {
	t.Parallel()
	const now, retried, retriedHop = 2 * time.Minute, "redrive 0 (backoff until 2m15s)", "hop 1, check at 1h0m0s"
	secondTry := func(s *stored) { s.Terms.ReceiptRetries = 1 }
	runAdvanceCases(t, Options{}, []advanceCase{
		{"no route", deliveries{unrouted(throttled), unrouted()}, closed, now, retried, "closed"},
		{"retry exists", deliveries{throttled, redriveOf(0, time.Minute)}, closed, now, "", "closed"},
		{"retry failed too", deliveries{throttled, combine(redriveOf(0, time.Minute), secondTry, throttled)}, closed, now, "redrive 1 (backoff until 2m30s)", "closed"},
		{"last tenth counts from the first attempt", deliveries{throttled, combine(redriveOf(0, 50*time.Minute), secondTry, throttled)}, closed, 54*time.Minute - 1,
			"redrive 1 (backoff until 54m0s)", "closed"},
		{"operator's redrive with a later expiry", deliveries{expired, combine(redriveOf(0, 2*time.Hour), expiresAt(3*time.Hour), throttled)}, closed, 174*time.Minute - 1,
			"redrive 1 (backoff until 2h54m0s) expiring at 3h0m0s", "closed"},
		{"expired", deliveries{throttled}, closed, time.Hour, "", "closed"},
		{"cancelled", deliveries{throttled, cancelled}, closed, now, "", "closed"},
		{"too many deliveries", deliveries{throttled}.withoutFreeOrdinals(), closed, now, "", "closed"},
		{"fallback can resume", deliveries{hop(1, throttled), hop(2, gaveUp)}, closed, now, "redrive 1", "hop 2 until 1h0m0s"},
		{"fallback is unfinished", deliveries{hop(1, throttled), hop(2, due)}, secondHop, now, "", "hop 2, check at 1h0m0s"},
		{"fallback was sent", deliveries{hop(1, throttled), hop(2, sent)}, secondHop, now, "", "closed"},
		{"fallback failed", deliveries{hop(1, throttled), hop(2, invalid)}, secondHop, now, retried, retriedHop},
		{"fallback was capped", deliveries{hop(1, throttled), hop(2, capped)}, secondHop, now, retried, retriedHop},
		{"fallback was sent to a cc", deliveries{hop(1, throttled), hop(2, cc, sent)}, secondHop, now, retried, retriedHop},
	})
}

// Frequency caps count a retry as its first attempt, and not as a redrive.
func TestRetryAfterReceipts_Terms(t *testing.T) {
	t.Parallel()
	manual := combine(redriveOf(0, 0), func(s *stored) { s.Terms.Redrives = 1 })
	automatic := combine(redriveOf(1, 0), func(s *stored) {
		s.Terms.Redrives = 1
		s.Terms.ReceiptRetries = 1
		s.Terms.RetriedOrdinal = 1
	})
	n := deliveries{invalid, combine(manual, throttled), combine(automatic, throttled)}.load()
	n.retryAfterReceipts(at(time.Minute))
	got := n.Plan.Create[0]
	if got.By != reach.ByRoute || got.Terms.Redrives != 1 || got.Terms.ReceiptRetries != 2 || got.Terms.RetriedOrdinal != 1 {
		t.Errorf("got %+v by %q, want the route's second retry of delivery 1, after one redrive", got.Terms, got.By)
	}
}

func TestReceiptRetryTime(t *testing.T) {
	t.Parallel()
	const none = time.Duration(-1)
	hour := at(time.Hour)
	for _, c := range []struct {
		name                 string
		retries, maxAttempts int
		expires              time.Time
		now, want            time.Duration
	}{
		{"first retry", 0, 0, hour, 0, 15 * time.Second},
		{"third retry", 2, 0, hour, 0, time.Minute},
		{"last of max_attempts", 1, 3, hour, 0, 30 * time.Second},
		{"max_attempts used", 2, 3, hour, 0, none},
		{"last retry without an expiry", 16, 0, time.Time{}, 0, 15 * time.Second << 16},
		{"retries used without an expiry", 17, 0, time.Time{}, 0, none},
		{"delay would skip the last tenth", 8, 0, hour, 30 * time.Minute, 54 * time.Minute},
		{"in the last tenth", 0, 0, hour, 54 * time.Minute, 54*time.Minute + 15*time.Second},
		{"due at the expiry", 0, 0, hour, time.Hour - 15*time.Second, none},
	} {
		terms := notifier.Terms{ReceiptRetries: c.retries, Retry: notifier.Retry{MaxAttempts: c.maxAttempts}}
		got := none
		if due, ok := receiptRetryTime(&terms, at(0), c.expires, at(c.now)); ok {
			got = elapsed(due)
		}
		if got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestReceiptRetryTime_ExpiryInQuietHours(t *testing.T) {
	t.Parallel()
	terms := notifier.Terms{ReceiptRetries: 10, Quiet: notifier.QuietHours{From: 22 * 60, To: 7 * 60, Zone: "UTC"}}
	if due, ok := receiptRetryTime(&terms, at(0), at(16*time.Hour), at(7*time.Hour)); !ok || !due.Equal(at(9*time.Hour)) {
		t.Errorf("got %v and %t, want a retry at 21:00", due, ok)
	}
}
