package postgres_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/postgres"
)

// Queries about one notification open only its day's partitions. There may be hundreds of others, each
// as costly to open as the read itself. The test locks them, as dropping them would.
func TestPartitions_OtherDaysAreNotOpened(t *testing.T) {
	t.Parallel()
	url := privateDatabase(t)
	l, err := postgres.Open(t.Context(), url+"&lock_timeout=2s&statement_timeout=1min")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(l.Close)
	deliverBatches(t, l, "before", notifier.OrderClaimFirst) // prepares the statements

	tx, err := connectDirectly(t, url).Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, day := range []int{-1, 2, 3, 4, 5, 6, 7} {
		for _, table := range []string{"notification", "delivery", "outcome", "attempt_end", "evidence"} {
			name := time.Now().UTC().AddDate(0, 0, day).Format("20060102")
			if _, err := tx.Exec(t.Context(), fmt.Sprintf(`LOCK TABLE %s_%s IN ACCESS EXCLUSIVE MODE`, table, name)); err != nil {
				t.Fatal(err)
			}
		}
	}
	stored, err := l.Accept(t.Context(), newIntents("a", 4, notifier.OrderClaimFirst))
	if err != nil {
		t.Fatal(err)
	}
	leased, err := l.Lease(t.Context(), busyLane, 4, "me")
	if err != nil || len(leased) != 4 {
		t.Fatalf("lease: got %d, %v", len(leased), err)
	}
	hold, id := leased[0].LeaseID(), stored[0].ID
	for _, c := range []struct {
		name string
		do   func() error
	}{
		{"permit", func() error {
			_, err := l.Permit(t.Context(), "me", []ledger.Permit{{LeaseID: hold, For: time.Minute}})
			return err
		}},
		{"complete", func() error {
			_, err := l.Complete(t.Context(), "me", []ledger.Completion{{LeaseID: hold, State: notifier.StateSent, Called: true, Attempt: ledger.Attempt{Outcome: notifier.OutcomeSent}}})
			return err
		}},
		{"complete again", func() error {
			_, err := l.Complete(t.Context(), "me", []ledger.Completion{{LeaseID: hold, State: notifier.StateSent, Called: true, Attempt: ledger.Attempt{Outcome: notifier.OutcomeSent}}})
			return err
		}},
		{"return", func() error {
			_, err := l.Return(t.Context(), "me", []ledger.Return{{LeaseID: leased[1].LeaseID(), Reason: notifier.ReasonBackoff, After: time.Hour, Record: true, Attempt: ledger.Attempt{Outcome: notifier.OutcomeNotSent}}})
			return err
		}},
		{"read", func() error { _, err := l.Notification(t.Context(), "shop", id); return err }},
		{"read by key", func() error { _, err := l.ByKey(t.Context(), "shop", "a-0"); return err }},
		{"accept again", func() error {
			_, err := l.Accept(t.Context(), newIntents("a", 2, notifier.OrderClaimFirst))
			return err
		}},
		{"read what is not there", func() error {
			_, err := l.Notification(t.Context(), "shop", notifier.ID{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f, 0, 0x80})
			if e := (*notifier.Error)(nil); errors.As(err, &e) && e.Code == notifier.CodeNotFound {
				return nil
			}
			return fmt.Errorf("got %w, want it not found", err)
		}},
		{"cancel", func() error {
			_, err := l.CancelMany(t.Context(), "shop", []notifier.DeliveryID{leased[2].ID}, notifier.Cancellation{Reason: notifier.ReasonCaller})
			return err
		}},
		{"read a delivery", func() error { _, _, err := l.Delivery(t.Context(), leased[0].ID); return err }},
		{"read the content", func() error { _, err := l.StoredDelivery(t.Context(), "shop", leased[0].ID); return err }},
		{"keep evidence", func() error {
			return l.AddEvidenceMany(t.Context(), "me", []ledger.Evidence{{LeaseID: leased[3].LeaseID(), Kind: ledger.EvidenceLate, Attempt: ledger.Attempt{Outcome: notifier.OutcomeSent}}})
		}},
		{"list lookups", func() error { _, err := l.LookupCandidates(t.Context(), time.Time{}, 10); return err }},
		{"match no receipts", func() error { _, _, err := l.KeptReceipts(t.Context(), time.Hour, 10); return err }},
		{"keep a receipt", func() error {
			return l.KeepReceipt(t.Context(), notifier.Receipt{Delivery: leased[0].ID, State: notifier.StateDelivered})
		}},
		{"match a receipt", func() error {
			found, _, err := l.KeptReceipts(t.Context(), time.Hour, 10)
			if err == nil && len(found) != 1 {
				return fmt.Errorf("got %d receipts, want 1", len(found))
			}
			return err
		}},
		{"probe", func() error { return l.Probe(t.Context()) }},
	} {
		for range 7 { // Postgres switches to a generic plan after five executions
			if err := c.do(); err != nil {
				t.Errorf("%s: %v", c.name, err)
				break
			}
		}
	}
}
