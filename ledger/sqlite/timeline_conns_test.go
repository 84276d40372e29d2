package sqlite

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/notifier/notifier"
)

// However many exports and searches are running, receipts and pauses need not wait for them.
func TestPages_LeaveAConnection(t *testing.T) {
	t.Parallel()
	l, err := Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"))
	requireNoError(t, err)
	defer l.Close()
	ids := []notifier.ID{{1}}
	requireNoError(t, l.inPageSnapshot(t.Context(), func(*timelineReader) error {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		if _, _, err := l.Transcripts(ctx, "shop", ids, 1); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("an export took the last connection: %v", err)
		}
		_, err := l.Pauses(t.Context())
		return err
	}))
	if _, read, err := l.Transcripts(t.Context(), "shop", ids, 1); read != 1 || err != nil {
		t.Errorf("after the other page: got %d, %v; want one ID read", read, err)
	}
}
