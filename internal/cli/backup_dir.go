package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/notifier/notifier/internal/cli/draft"
)

// backupName is the time layout of the files of "backup -dir", in UTC. Their names sort by age.
const backupName = "notifier-2006-01-02T150405Z"

// toDirectory adds a backup to dir. If keep is positive, it then deletes all but that many of such files.
func (b *backupJob) toDirectory(ctx context.Context, dir string, keep int) error {
	if err := draft.EnsureDir(dir); err != nil {
		return err
	}
	file, err := draft.Begin(ctx, filepath.Join(dir, "backup"))
	if err != nil {
		return err
	}
	defer file.Discard()
	nameNow := func() string { return time.Now().UTC().Format(backupName) + b.extension() }
	name := nameNow()
	for ; !isMissing(filepath.Join(dir, name)); name = nameNow() {
		if _, err := os.Lstat(filepath.Join(dir, name)); err != nil {
			return err
		}
		time.Sleep(100 * time.Millisecond)
	}
	if err := b.commit(ctx, file, filepath.Join(dir, name)); err != nil || keep == 0 {
		return err
	}

	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	// The new file stays even if the clock was set back.
	older := slices.DeleteFunc(entries, func(e os.DirEntry) bool {
		_, err := time.Parse(backupName+b.extension(), e.Name())
		return err != nil || !e.Type().IsRegular() || e.Name() == name
	})
	for _, e := range older[:max(0, len(older)-(keep-1))] {
		path := filepath.Join(dir, e.Name())
		if err := os.Remove(path); err != nil && !isMissing(path) {
			return err
		}
		fmt.Fprintf(b.p.stdout, "deleted %s\n", path)
	}
	return nil
}

func (b *backupJob) extension() string {
	if b.cfg.LedgerFile != "" {
		return ".db"
	}
	return ".dump"
}
