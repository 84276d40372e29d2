package repair

import (
	"fmt"
	"strings"
	"time"

	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/text/phrase"
)

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// describeRepair returns the report for the operator. Unless the journal covers the gap, it promises nothing about
// requests that are submitted again.
func describeRepair(r *journal.Repair) string {
	var lines []string
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if !r.GapStart.IsZero() {
		add("The ledger is complete up to %s.", formatTime(r.GapStart))
	}
	counts := fmt.Sprintf("%s, %s, %s and %s", phrase.Count(r.Sends, "send"), phrase.Count(r.OptOuts, "opt-out"),
		phrase.Count(r.Cancellations, "cancellation"), phrase.Count(r.Erasures, "erased notification"))
	switch {
	case r.Failure != "":
		add("The repair from the journal has failed, and is being retried: %s.", r.Failure)
		add("Fix the cause, or follow the manual steps before you resume: %s", status.LostJournalPage)
		return strings.Join(lines, "\n")
	case r.Flaw != "":
		add("The journal does not cover the gap, because %s.", r.Flaw)
		if !r.Until.IsZero() {
			add("It repaired only %s.", counts)
		}
		add("Follow the manual steps before you submit requests again or resume: %s", status.LostJournalPage)
		return strings.Join(lines, "\n")
	}
	add("The journal repaired it up to %s, from the records of %s.", formatTime(r.Until), counts)
	if r.Unknown > 0 {
		add("In flight and now unknown: %s.", phrase.Count(r.Unknown, "claim_first delivery"))
	}
	add("Requests since %s may be lost. Submit them again with their idempotency keys: "+
		"those that were sent or cancelled are not sent again, unless they are older than their type's dedupe_window.",
		formatTime(r.GapStart))
	add("If the old ledger was not in use after %s, run: notifier resume %s", formatTime(r.Until), r.Pause)
	return strings.Join(lines, "\n")
}
