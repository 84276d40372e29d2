package cli

import (
	"errors"
	"flag"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/storage/journal"
)

// defineSkips defines the flag -skip of the commands that restore a ledger.
func defineSkips(f *flag.FlagSet) *[]journal.Skip {
	skips := new([]journal.Skip)
	const usage = "undo a mistake: do not repeat the suppressions, pauses, cancellations, resolutions and erasures of an API key since a time, " +
		"written as `KEY@TIME`, such as ops@2026-12-01T09:00:00Z; may be repeated"
	defineRepeatable(f, "skip", usage, func(s string) error {
		key, since, ok := strings.CutLast(s, "@")
		if !ok || key == "" {
			return errors.New("must be an API key's name and a time, such as ops@2026-12-01T09:00:00Z")
		}
		at, err := parseTimeOrDate(since, time.Now(), past)
		*skips = append(*skips, journal.Skip{Key: key, Since: at})
		return err
	})
	return skips
}
