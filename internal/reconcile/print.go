package reconcile

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/notifier/notifier/internal/text/phrase"
)

// maxPrinted limits the length of each list that Print writes.
const maxPrinted = 100

// Print writes the report as text.
func (r *Report) Print(out io.Writer) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "notifications accepted from %s to %s\n", r.Since.Format(time.RFC3339), r.Until.Format(time.RFC3339))
	if len(r.Rows) == 0 {
		fmt.Fprintln(w, "none; to include the edges of the range, use -slack 0s")
	} else {
		fmt.Fprintln(w, "TYPE\tORDER\tNOTIFICATIONS\tSENT ONCE\tPOSSIBLY DUPLICATED\tPOSSIBLY LOST\tOPEN\tSTUCK\tNOT SENT")
	}
	for _, row := range r.Rows {
		fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%s\t%d\t%d\t%d\t%s\n", phrase.Printable(row.Type), row.Order, row.Notifications,
			row.SentOnce, row.PossiblyDuplicated, row.PossiblyLost, row.Open, row.Stuck, row.NotSent)
	}
	r.printUnreached(w)
	if r.Log != nil {
		r.printComparison(w)
	}
	fmt.Fprintf(w, "\n%s\n", phrase.Count(r.ViolationCount, "violation"))
	for _, v := range r.Violations[:min(len(r.Violations), maxPrinted)] {
		fmt.Fprintf(w, "%s\t%s\t%s\n", v.Kind, phrase.Printable(v.ID), phrase.Printable(v.Detail))
	}
	printOmitted(w, r.ViolationCount)
	return w.Flush()
}

func (r *Report) printUnreached(w io.Writer) {
	total := 0
	for _, row := range r.Rows {
		total += row.Unreached
	}
	if total == 0 {
		return
	}
	fmt.Fprintf(w, "\n%s not known to have reached anyone\n", phrase.Count(total, "send_first notification"))
	for _, id := range r.Unreached[:min(len(r.Unreached), maxPrinted)] {
		fmt.Fprintln(w, id)
	}
	printOmitted(w, total)
}

func (r *Report) printComparison(w io.Writer) {
	log := r.Log
	fmt.Fprintf(w, "\nprovider log: %s", phrase.Count(log.Records, "record"))
	if log.Records > 0 {
		fmt.Fprintf(w, " from %s to %s", log.First.Format(time.RFC3339), log.Last.Format(time.RFC3339))
	}
	fmt.Fprintf(w, "; %d unmatched, %d ignored, %d unreadable\n", log.Unmatched, log.Ignored, log.UnreadableCount)
	for _, u := range log.Unreadable[:min(len(log.Unreadable), maxPrinted)] {
		fmt.Fprintf(w, "%s:%d: %s\n", u.File, u.Line, phrase.Printable(u.Message))
	}
	printOmitted(w, log.UnreadableCount)
	fmt.Fprintln(w, "TYPE\tORDER\tMESSAGES\tDUPLICATES\tREQUESTED DUPLICATES\tMISSING\tUNCHECKED\tUNKNOWN ARRIVED\tFAILED")
	for _, row := range r.Rows {
		if c := row.Provider; c != nil {
			fmt.Fprintf(w, "%s\t%s\t%d\t%d\t%d\t%d\t%d\t%d of %d\t%d\n", phrase.Printable(row.Type), row.Order,
				c.Messages, c.Duplicates, c.Requested, c.Missing, c.Unchecked, c.UnknownArrived, c.Unknown, c.Failed)
		}
	}
	if log.Resolved > 0 {
		fmt.Fprintf(w, "resolved %s as sent\n", phrase.Count(log.Resolved, "unknown outcome"))
	}
	fmt.Fprintf(w, "unfinished deliveries that have already arrived: %d\n", log.UnfinishedArrived)
	if log.HeldUnchecked > 0 {
		fmt.Fprintf(w, "warning: held deliveries that were not checked, because the log is empty or lacks their IDs: %d\n", log.HeldUnchecked)
	}
	if log.UnconfirmedCount > 0 {
		fmt.Fprintf(w, "warning: waiting deliveries that may be in Postfix's incoming or hold queue: %d\n", log.UnconfirmedCount)
	}
	for _, u := range log.Unconfirmed[:min(len(log.Unconfirmed), maxPrinted)] {
		fmt.Fprintf(w, "%s\tqueue ID %s\n", u.Delivery, u.QueueID)
	}
	printOmitted(w, log.UnconfirmedCount)
}

func printOmitted(w io.Writer, total int) {
	if total > maxPrinted {
		fmt.Fprintf(w, "and %d more; -json lists up to %d\n", total-maxPrinted, maxListed)
	}
}

// String returns the total and its breakdown, such as "3 (capped 2, stale 1)".
func (c Counts) String() string {
	if len(c) == 0 {
		return "0"
	}
	var parts []string
	for _, cause := range slices.Sorted(maps.Keys(c)) {
		parts = append(parts, fmt.Sprintf("%s %d", cause, c[cause]))
	}
	return fmt.Sprintf("%d (%s)", c.Total(), strings.Join(parts, ", "))
}
