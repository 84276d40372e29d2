package sqlite

import (
	"database/sql"
	"path/filepath"
	"testing"

	"github.com/notifier/notifier/internal/testkit/ledgertest"
)

func TestListings_LeaveAConnection(t *testing.T) {
	t.Parallel()
	l, err := Open(t.Context(), filepath.Join(t.TempDir(), "notifier.db"))
	requireNoError(t, err)
	defer l.Close()
	var occupied *sql.Conn
	for range readers {
		occupied, err = l.reads.Conn(t.Context())
		requireNoError(t, err)
		defer occupied.Close()
	}
	started, finish := make(chan struct{}), make(chan struct{}, 1)
	defer close(finish)
	page := make(chan error, 1)
	go func() {
		page <- l.inPageSnapshot(t.Context(), func(*timelineReader) error {
			close(started)
			<-finish
			return nil
		})
	}()
	<-started
	ledgertest.CheckListingLimit(t, l, func() {
		finish <- struct{}{}
		requireNoError(t, <-page)
		requireNoError(t, occupied.Close())
	})
}
