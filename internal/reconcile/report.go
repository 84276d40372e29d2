package reconcile

import (
	"errors"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/phrase"
)

// maxListed limits the length of each list in a report. The totals include the omitted entries.
const maxListed = 10_000

// A Report is the result of a reconciliation. docs/operations/reconcile.md defines the classes of a Row.
type Report struct {
	// Since and Until are the time range after the slack is removed.
	Since time.Time `json:"since"`
	Until time.Time `json:"until"`
	Rows  []*Row    `json:"types"`
	// Log is nil if there was no provider log.
	Log            *LogSummary `json:"provider_log,omitempty"`
	ViolationCount int         `json:"violation_count"`
	Violations     []Violation `json:"violations"`
	// Unreached lists the notifications that Row.Unreached counts.
	Unreached []notifier.ID `json:"unreached"`

	// covered is true if any delivery used the channel and account that the log is for.
	covered bool
}

// A Row holds the figures of one type and order. Each delivery is counted in exactly one of
// the fields from SentOnce to Stuck.
type Row struct {
	Type          string         `json:"type"`
	Order         notifier.Order `json:"order"`
	Notifications int            `json:"notifications"`
	// Unreached counts the finished send_first notifications that are not known to have reached anyone. It excludes
	// declined notifications, as defined in docs/concepts/states.md.
	Unreached  int                    `json:"unreached"`
	Deliveries int                    `json:"deliveries"`
	States     map[notifier.State]int `json:"states"`

	SentOnce           int    `json:"sent_once"`
	PossiblyDuplicated Counts `json:"possibly_duplicated"`
	PossiblyLost       int    `json:"possibly_lost"`
	NotSent            Counts `json:"not_sent"`
	Open               int    `json:"open"`
	Stuck              int    `json:"stuck"`

	// Provider is nil if no delivery was compared with a provider log.
	Provider *Comparison `json:"provider,omitempty"`
}

// NewRow returns an empty row.
func NewRow(typ string, order notifier.Order) *Row {
	return &Row{Type: typ, Order: order, States: map[notifier.State]int{}, PossiblyDuplicated: Counts{}, NotSent: Counts{}}
}

// Counts breaks a figure down by its cause.
type Counts map[notifier.Reason]int

// Total returns the sum of the counts.
func (c Counts) Total() (total int) {
	for _, n := range c {
		total += n
	}
	return total
}

// A Comparison holds the figures that a provider log adds for finished deliveries.
type Comparison struct {
	Messages int `json:"messages"`
	// Duplicates counts unwanted extra messages, and Requested counts those that a redrive caused.
	Duplicates int `json:"duplicates"`
	Requested  int `json:"requested_duplicates"`
	// Missing and Unchecked count the sent deliveries that have no message in the log. A delivery is unchecked if the
	// log cannot be expected to show it.
	Missing   int `json:"missing"`
	Unchecked int `json:"unchecked"`
	// Failed counts the deliveries whose messages the provider accepted, but reports as bounced or undelivered.
	Failed int `json:"failed"`
	// Unknown counts the deliveries in state unknown, and UnknownArrived those of them whose arrival the log confirms.
	Unknown        int `json:"unknown"`
	UnknownArrived int `json:"unknown_arrived"`
}

// A LogSummary describes the provider log.
type LogSummary struct {
	Records int `json:"records"`
	// Ignored counts the entries that describe no outgoing message.
	Ignored int `json:"ignored"`
	// First and Last are the times of the earliest and the latest record.
	First time.Time `json:"first,omitzero"`
	Last  time.Time `json:"last,omitzero"`
	// UnfinishedArrived counts the unfinished deliveries that have arrived, so that another attempt would be a duplicate.
	UnfinishedArrived int `json:"unfinished_arrived"`
	// HeldUnchecked counts the deliveries that wait during a pause, and that the log has no way to identify.
	HeldUnchecked int `json:"held_unchecked"`
	// UnconfirmedCount counts the waiting deliveries whose email may be in Postfix's incoming or hold queue.
	UnconfirmedCount int           `json:"unconfirmed_count"`
	Unconfirmed      []Unconfirmed `json:"unconfirmed"`
	// Unmatched counts the messages in the time range that belong to no delivery.
	Unmatched       int          `json:"unmatched"`
	Resolved        int          `json:"resolved"`
	UnreadableCount int          `json:"unreadable_count"`
	Unreadable      []Unreadable `json:"unreadable"`
}

// Unconfirmed is a waiting delivery whose email Postfix has received, but has not started to deliver.
type Unconfirmed struct {
	Delivery notifier.DeliveryID `json:"delivery"`
	QueueID  string              `json:"queue_id"`
}

// Unreadable is a line of a provider log that could not be parsed.
type Unreadable struct {
	File    string `json:"file"`
	Line    int    `json:"line"`
	Message string `json:"message"`
}

// Kind classifies a violation.
type Kind string

// The kinds of violation.
const (
	KindDuplicate Kind = "claim_first_duplicate"
	KindExcess    Kind = "excess_messages"
	KindMissing   Kind = "missing"
	KindStuck     Kind = "stuck"
	KindUnmatched Kind = "unmatched"
)

// A Violation is evidence that a guarantee did not hold.
type Violation struct {
	Kind Kind `json:"kind"`
	// ID is a delivery ID. For KindUnmatched, it can be the provider's message ID.
	ID     string `json:"id"`
	Detail string `json:"detail"`
}

func (r *Report) addViolation(kind Kind, id, format string, args ...any) {
	if r.ViolationCount++; len(r.Violations) < maxListed {
		r.Violations = append(r.Violations, Violation{kind, id, fmt.Sprintf(format, args...)})
	}
}

func (r *Report) inRange(t time.Time) bool { return !t.Before(r.Since) && t.Before(r.Until) }

// CheckComplete returns an error if the comparison with the log could have missed violations
// because the log is damaged or is the wrong one.
func (r *Report) CheckComplete() error {
	messages, unchecked := 0, 0
	for _, row := range r.Rows {
		if c := row.Provider; c != nil {
			messages, unchecked = messages+c.Messages, unchecked+c.Unchecked
		}
	}
	switch {
	case r.Log == nil:
	case r.Log.UnreadableCount > 0:
		u := r.Log.Unreadable[0]
		return fmt.Errorf("the provider log has %s, starting at %s:%d: %s", phrase.Count(r.Log.UnreadableCount, "unreadable line"), u.File, u.Line, phrase.Printable(u.Message))
	case messages == 0 && unchecked > 0:
		return errors.New("the provider log matches none of the sent deliveries; check its time span, account and IDs")
	case messages > 0 && !r.covered:
		return errors.New("the provider log matches only deliveries of other accounts; check -channel and -account")
	}
	return nil
}
