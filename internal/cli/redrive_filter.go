package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/phrase"
)

const redrivesPath = "/v1/redrives"

// redriveByFilter redrives the matching deliveries. A filter without a state omits expired and rejected ones, so it
// then counts those that could be redriven, and prints the command that does so. args are the command's arguments.
func (a *action) redriveByFilter(ctx context.Context, body map[string]any, args []string) error {
	if err := a.applyToFilter(ctx, redrivesPath, body); err != nil || a.filter["state"] != "" {
		return err
	}
	*a.dryRun = true
	if body["expires_at"] == nil {
		body["expires_at"] = time.Now().Add(time.Hour).Format(time.RFC3339)
		args = slices.Concat(args, []string{"-expires", "1h"})
	}
	for _, state := range []notifier.State{notifier.StateExpired, notifier.StateRejected} {
		a.filter["state"] = string(state)
		switch omitted, err := a.postAllPages(ctx, redrivesPath, body); {
		case err != nil: // the redrive itself succeeded
			fmt.Fprintf(a.p.stderr, "redrive: %s deliveries are not included, and could not be counted: %s\n", state, phrase.Printable(err.Error()))
		case omitted.Redriven > 0:
			fmt.Fprintf(a.p.stderr, "redrive: %d %s not included; to include them, run: notifier redrive -state %[2]s %s\n",
				omitted.Redriven, state, shellWords(args...))
		}
	}
	return nil
}
