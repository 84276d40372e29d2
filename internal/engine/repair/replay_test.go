package repair

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/pause"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/route"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// restored is a ledger with one pending delivery, and a journal that covers the time since then.
type restored struct {
	*enginetest.Fixture
	t        *testing.T
	service  *Service
	files    *journal.Files
	delivery journal.Record
}

func newRestored(t *testing.T) *restored {
	t.Helper()
	r := &restored{Fixture: enginetest.New(t, sqlite.Open), t: t, files: journal.NewFiles(t.TempDir(), journal.DefaultMaxSize, func() bool { return false })}
	t.Cleanup(func() { enginetest.Must(t, r.files.Close()) })
	found, err := r.Ledger.Identify(t.Context(), []notifier.DeliveryID{r.Accept("k")})
	enginetest.Must(t, err)
	r.delivery = found[0]
	_, position, err := r.files.Beat(t.Context(), 0)
	enginetest.Must(t, err)
	enginetest.Must(t, r.Ledger.StorePosition(t.Context(), "", position, ""))
	pauses := pause.New(r.Ledger, r.Accounts, r.Rules, prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "pauses"}, []string{"cause"}), r.Log)
	r.service, err = New(Config{Journal: func(string) journal.Log { return r.files }, Secret: []byte("secret"), Ledger: r.Ledger, Pauses: pauses,
		Rules: r.Rules, RecordChanges: func(*route.Result) {}, Log: r.Log})
	enginetest.Must(t, err)
	enginetest.Must(t, pauses.PauseForRewind())
	return r
}

// encode returns a record of the delivery. A result says that it was sent.
func (r *restored) encode(kind journal.Kind, attempt uint32) []byte {
	record := r.delivery
	record.Kind, record.Attempt, record.At = kind, attempt, time.Now()
	if kind == journal.Result {
		record.State = notifier.StateSent
	}
	return record.Append(nil)
}

// replay appends entries of sends, replays the journal and returns the report.
func (r *restored) replay(entries ...[]byte) string {
	r.t.Helper()
	for _, entry := range entries {
		_, err := r.files.Append(r.t.Context(), journal.PartSends, entry)
		enginetest.Must(r.t, err)
	}
	enginetest.Must(r.t, r.service.Start(r.t.Context()))
	return r.service.cfg.Pauses.Active()[0].Report
}

func TestReplay_PairsPermitsWithAnswers(t *testing.T) {
	t.Parallel()
	// Each record is its kind and its attempt.
	for records, want := range map[string]notifier.State{
		"p1":          notifier.StateUnknown,
		"p1 u1":       notifier.StatePending,
		"u1 p1":       notifier.StatePending,
		"p1 u1 p1":    notifier.StatePending,
		"p1 u1 p2":    notifier.StateUnknown,
		"p1 p2 u2":    notifier.StateUnknown,
		"p1 r1":       notifier.StateSent,
		"r1 p1":       notifier.StateSent,
		"p1 r1 p1 r1": notifier.StateSent,
		"p1 u1 p2 r2": notifier.StateSent,
	} {
		t.Run(records, func(t *testing.T) {
			t.Parallel()
			r := newRestored(t)
			var entries [][]byte
			for record := range strings.FieldsSeq(records) {
				entries = append(entries, r.encode(journal.Kind(record[0]), uint32(record[1])))
			}
			report := r.replay(entries...)
			if got := r.State(r.delivery.ID).State; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			if strings.Contains(report, "1 send,") != (want == notifier.StateSent) || strings.Contains(report, "now unknown: 1") != (want == notifier.StateUnknown) {
				t.Errorf("got the report %q for a delivery that is %s", report, want)
			}
		})
	}
}

// A flawed journal still repairs what it can, but its report does not advise a resubmission.
func TestReplay_ReportsFlaws(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for name, tc := range map[string]struct {
		entry []byte
		want  string
	}{
		"doubt before the backup": {(&journal.Doubt{From: now.Add(-2 * time.Hour), To: now.Add(-time.Hour)}).Append(nil), "Submit them again"},
		"doubt in the gap":        {(&journal.Doubt{From: now, To: now.Add(time.Hour)}).Append(nil), "it may lack records from"},
		"damaged entry":           {[]byte("?"), "it is damaged"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRestored(t)
			report := r.replay(tc.entry, r.encode(journal.Result, 1))
			if !strings.Contains(report, tc.want) || strings.Contains(report, "Submit them again") == strings.Contains(report, "manual steps") {
				t.Errorf("got the report %q, want %q, and only one of the two procedures", report, tc.want)
			}
			if got := r.State(r.delivery.ID).State; got != notifier.StateSent {
				t.Errorf("got %s, want sent", got)
			}
		})
	}
}

// The end of a backlog can reach the journal before the ledger's position, and its record after it.
func TestReplay_FindsTheEndOfABacklog(t *testing.T) {
	t.Parallel()
	since := time.Now().Add(-time.Minute).Truncate(time.Microsecond)
	for want, drained := range map[string]time.Time{"Submit them again": since, "it may lack records": since.Add(time.Second)} {
		r, ctx := newRestored(t), t.Context()
		position, err := r.files.Append(ctx, journal.PartSends, journal.AppendDrained(nil, drained))
		enginetest.Must(t, errors.Join(err, r.Ledger.StorePosition(ctx, "", position, "")))
		entry, err := r.service.codec.EncodeChoices(&journal.Choices{Backlogs: []journal.Doubt{{From: since, To: time.Now().Add(time.Second)}}})
		enginetest.Must(t, err)
		_, err = r.files.Append(ctx, journal.PartChoices, entry)
		enginetest.Must(t, err)
		if report := r.replay(); !strings.Contains(report, want) {
			t.Errorf("got the report %q, want %q", report, want)
		}
	}
}
