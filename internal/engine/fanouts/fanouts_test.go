package fanouts

import (
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/sqlite"
)

// A closed fan-out is neither reopened nor counted. Its members' idempotency keys may have expired,
// so a rerun would send duplicates and a count would be too low.
func TestClosedFanout(t *testing.T) {
	l, err := sqlite.Open(t.Context(), filepath.Join(t.TempDir(), "ledger.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	shared := &notifier.Request{Tenant: "shop", Key: "k", Type: "digest"}
	in, err := request.ReplayIntent(shared)
	if err != nil {
		t.Fatal(err)
	}
	id := fanout.ID("shop", "k")
	if err := l.CreateFanout(t.Context(), &fanout.Fanout{ID: id, Tenant: "shop", Fingerprint: in.Fingerprint[:]}, -time.Second); err != nil {
		t.Fatal(err)
	}
	s := New(store.New(l), nil, slog.New(slog.DiscardHandler))
	if _, err := s.Open(t.Context(), shared, nil); store.ErrorCode(err) != notifier.CodeStateConflict {
		t.Errorf("Open: got %v, want a conflict", err)
	}
	f, err := s.Find(t.Context(), "shop", id)
	if f == nil {
		t.Fatalf("Find: got no fan-out, %v", err)
	}
	if p, err := s.Progress(t.Context(), f); p != nil || err != nil {
		t.Errorf("Progress: got %v, %v; want none", p, err)
	}
}
