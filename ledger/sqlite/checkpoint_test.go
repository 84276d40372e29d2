package sqlite

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestCheckpoint_SmallCommitsKeepTheLogShort(t *testing.T) {
	t.Parallel()
	const pageSize = 4096
	path := filepath.Join(t.TempDir(), "notifier.db")
	l, err := Open(t.Context(), path)
	requireNoError(t, err)
	defer l.Close()
	<-l.queued.counted // a reader would keep the log from being reused
	for i := 0; l.Commits() < 6*checkpointCommits; i++ {
		acceptAndMarkSent(t, l, newIntent(fmt.Sprint("k", i)))
	}
	log, err := os.Stat(path + "-wal")
	requireNoError(t, err)
	if pages := log.Size() / pageSize; pages >= checkpointPages {
		t.Errorf("the log has grown to %d pages, want a checkpoint before %d", pages, checkpointPages)
	}
}
