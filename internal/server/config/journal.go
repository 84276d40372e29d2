package config

import (
	"math"
	"path/filepath"
	"strings"

	"github.com/dustin/go-humanize"
)

// Journal configures the journal, which repairs a restored ledger.
type Journal struct {
	// Dir is "" for the default. See Settings.JournalDir.
	Dir string `yaml:"dir"`
	// MaxSize is "" for the default. See Settings.JournalMaxSize.
	MaxSize string `yaml:"max_size"`
}

// minJournalSize keeps a size without a unit from disabling the journal unnoticed.
const minJournalSize = 1_000_000

// JournalDir returns the directory of a SQLite ledger's journal. The default for notifier.db is notifier.journal, which a
// pattern for the ledger's own files does not match.
func (c *Settings) JournalDir() string {
	if c.Journal.Dir != "" {
		return c.Journal.Dir
	}
	dir := strings.TrimSuffix(c.LedgerFile, filepath.Ext(c.LedgerFile)) + ".journal"
	if dir == c.LedgerFile {
		dir += ".journal"
	}
	return dir
}

func (c *checker) checkJournal() {
	if c.Journal.Dir != "" && c.LedgerFile == "" {
		c.addError(at("journal", "dir"), "applies only to SQLite: remove it, because a Postgres ledger's journal is in Redis")
	}
	if !c.doc.Has("journal", "max_size") {
		return
	}
	size, err := humanize.ParseBytes(c.Journal.MaxSize)
	if err != nil || size < minJournalSize || size > math.MaxInt64 {
		c.addError(at("journal", "max_size"), "must be a size of at least 1MB, such as 256MB")
		return
	}
	c.JournalMaxSize = int64(size)
}
