package archive

import (
	"context"
	"encoding/json/v2"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/calls"
)

func day(n int) time.Time { return time.Date(2026, 12, n, 4, 0, 0, 0, time.UTC) }

// Each step is a run against a ledger that has the step's records, and reports its times.
func TestRun(t *testing.T) {
	t.Parallel()
	record := func(n uint16, ended, changed time.Time, omitted request.Omission) []request.Record {
		return []request.Record{{Delivery: notifier.DeliveryID{Notification: notifier.NewID(day(1), n, [8]byte{})}, EndedAt: ended, ChangedAt: changed, ContentOmitted: omitted}}
	}
	justBefore := day(1).Add(-time.Minute)
	dir := t.TempDir()
	for _, step := range []struct {
		name      string
		page      request.ChangePage
		keptSince time.Time
		want      Result
	}{
		{name: "first run", page: request.ChangePage{AsOf: day(1), Deliveries: record(1, justBefore, justBefore, "")}, keptSince: day(-90), want: Result{Appended: 1}},
		{name: "content expires in the overlap", page: request.ChangePage{AsOf: day(1), Deliveries: record(1, justBefore, justBefore, request.OmittedExpired)}},
		{name: "slow commit", page: request.ChangePage{AsOf: day(2), Deliveries: record(2, justBefore, justBefore, "")}, want: Result{Appended: 1}},
		{name: "bounce after the content expired", page: request.ChangePage{AsOf: day(9), Deliveries: record(1, justBefore, day(8), request.OmittedExpired)}, want: Result{Appended: 1}},
		{name: "content was never archived", page: request.ChangePage{AsOf: day(20), Deliveries: record(3, day(10), day(10), request.OmittedExpired)}, want: Result{Appended: 1, Expired: 1}},
		{name: "that fails only once", page: request.ChangePage{AsOf: day(21), Deliveries: record(3, day(10), day(10), request.OmittedExpired)}},
		{name: "secret content", page: request.ChangePage{AsOf: day(23), Deliveries: record(4, day(22), day(22), request.OmittedSecret)}, want: Result{Appended: 1}},
		{
			name: "restore of a backup that the archive never saw",
			page: request.ChangePage{AsOf: day(25), RestoredAt: day(24), GapStart: day(22), Deliveries: record(5, day(22), day(22), "")}, want: Result{Appended: 1},
		},
		{name: "clock far ahead", page: request.ChangePage{AsOf: day(400)}},
		{name: "clock corrected", page: request.ChangePage{AsOf: day(27), Deliveries: record(6, day(26), day(26), "")}, want: Result{Appended: 1}},
		{name: "last run is past retention", page: request.ChangePage{AsOf: day(200)}, keptSince: day(110), want: Result{Deleted: true}},
	} {
		fetch := func(_ context.Context, since time.Time, _ string) ([]byte, error) {
			page := calls.ChangePage{ChangePage: step.page, Tenant: "default", KeptSince: step.keptSince}
			if len(page.Deliveries) > 0 && page.Deliveries[0].ChangedAt.Before(since) {
				page.Deliveries = nil
			}
			return json.Marshal(&page)
		}
		got, err := Run(t.Context(), dir, fetch, func(int) {})
		if step.want.File = filepath.Join(dir, step.page.AsOf.Format(time.DateOnly)+".jsonl"); err != nil || got != step.want {
			t.Errorf("%s: got %+v, %v; want %+v", step.name, got, err, step.want)
		}
	}
}

func TestRun_Refuses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	fetch := func(context.Context, time.Time, string) ([]byte, error) { return []byte(`{"status": "ok"}`), nil }
	if _, err := Run(t.Context(), dir, fetch, func(int) {}); !errors.Is(err, errNotChanges) {
		t.Errorf("got %v for another server's JSON, want %v", err, errNotChanges)
	}
	if err := os.WriteFile(filepath.Join(dir, positionFile), []byte(`{"runs": [`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Run(t.Context(), dir, fetch, func(int) {}); err == nil || !strings.Contains(err.Error(), "is damaged") {
		t.Errorf("got %v for a damaged position", err)
	}
}
