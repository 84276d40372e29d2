package service

import (
	"cmp"
	"context"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/redisjournal"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/postgres"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/redisscript"
)

// useJournalFiles adds a SQLite ledger's journal. Each ledger ID has its own directory, so a new ledger ignores an old
// journal, and leaves it for a later restore.
func (s *stores) useJournalFiles(c *config.Settings, ledgerID string) {
	dir := filepath.Join(c.JournalDir(), ledgerID)
	isCrowded := func() bool {
		space, err := measureDisk(dir)
		return err == nil && journal.IsCrowded(space.total-space.free, space.total)
	}
	files := journal.NewFiles(dir, cmp.Or(c.JournalMaxSize, journal.DefaultMaxSize), isCrowded)
	files.Ledger = c.LedgerFile
	s.journal = func(string) journal.Log { return files }
	s.close = append(s.close, files.Close)
}

// storeSkips passes serve's -skip to the replay that is about to start.
func (s *stores) storeSkips(ctx context.Context, skips []journal.Skip, log *slog.Logger) error {
	if len(skips) == 0 {
		return nil
	}
	active, err := s.ledger.Pauses(ctx)
	if err != nil {
		return err
	}
	state, err := s.ledger.JournalState(ctx)
	if err != nil {
		return err
	}
	isReplayed := func(p notifier.Pause) bool { return p.ID == state.Repair.Pause && state.Repair.Failure == "" }
	isRewind := func(p notifier.Pause) bool { return p.Cause == notifier.PauseRewound }
	if !slices.ContainsFunc(active, isRewind) || slices.ContainsFunc(active, isReplayed) {
		log.Warn("-skip has no effect, because the journal has already been replayed: restore the backup again")
		return nil
	}
	return s.ledger.StoreSkips(ctx, append(state.Skips, skips...))
}

// StoreSkips makes the next start omit some choices from the replay of a ledger that was just restored.
func StoreSkips(ctx context.Context, c *config.Settings, skips []journal.Skip) error {
	if c.LedgerFile != "" {
		return sqlite.Update(ctx, c.LedgerFile, func(l *sqlite.Ledger) error { return l.StoreSkips(ctx, skips) })
	}
	l, err := postgres.Open(ctx, c.Ledger)
	if err != nil {
		return err
	}
	defer l.Close()
	return l.StoreSkips(ctx, skips)
}

// CheckRedisJournal tries the journal's commands with the nodes' login. See redisjournal.Check.
func CheckRedisJournal(ctx context.Context, c *config.Settings) error {
	client, err := redisscript.Open(c.Claims)
	if err != nil {
		return err
	}
	defer client.Close()
	return redisjournal.Check(ctx, client)
}
