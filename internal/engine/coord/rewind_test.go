package coord

import (
	"context"
	"log/slog"
	"testing"

	"github.com/notifier/notifier/internal/engine/enginetest"
)

// rewoundLedger has lost every mark. Like Postgres, it grants no leases until its latest restart is trusted.
type rewoundLedger struct {
	enginetest.Shared
	restarts, trusted int64
}

func (l *rewoundLedger) Mark(context.Context, string) (string, bool, error) { return "", false, nil }
func (l *rewoundLedger) Changes() int64                                     { return l.restarts }
func (l *rewoundLedger) Trust(changes int64)                                { l.trusted = changes }

// markedServer is a Redis server that holds a mark.
type markedServer struct{ Server }

func (markedServer) Mark(context.Context, string, string) (string, error) { return "mark", nil }

// The pause does not hold new send_first messages, such as login codes, so leasing must resume after each restart.
func TestRewind_RestartDuringThePauseIsTrusted(t *testing.T) {
	t.Parallel()
	marker := &rewoundLedger{}
	pauses := 0
	d := rewindDetector{
		marker: marker,
		server: markedServer{},
		log:    slog.New(slog.DiscardHandler),
		pause: RewindPause{
			Ensure:   func(bool) error { pauses++; return nil },
			IsActive: func() bool { return pauses > 0 },
		},
	}
	for range 3 {
		marker.restarts++
		if err := d.checkForRewind(t.Context()); err != nil {
			t.Fatal(err)
		}
		if marker.trusted != marker.restarts || pauses != 1 {
			t.Fatalf("restart %d: got %d trusted restarts and %d pauses, want all trusted and one pause", marker.restarts, marker.trusted, pauses)
		}
	}
}
