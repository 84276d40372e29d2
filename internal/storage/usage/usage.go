// Package usage defines the usage report, which counts the provider requests that may be billed.
//
// No totals are stored. The ledgers group their attempts in SQL, so the report is as durable as the attempts themselves.
package usage

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/notifier/notifier"
)

// Query selects the attempts that started in the interval [Since, Until).
type Query struct {
	// Tenant is ignored if AllTenants is true.
	Tenant     string
	AllTenants bool
	// Types restricts the report to types that match a pattern. Empty means all types.
	Types        []string
	Since, Until time.Time
	// Cursor is Report.NextCursor from the previous call, or empty for the first call.
	Cursor string
	// Retention is how long the ledger keeps records, or zero if it keeps them forever.
	Retention time.Duration
}

// Group holds the fields by which the report is grouped.
type Group struct {
	Tenant  string           `json:"tenant"`
	Type    string           `json:"type"`
	Channel notifier.Channel `json:"channel"`
	// Account is the account that was called, which may be a backup.
	Account string `json:"account"`
	// Country is set only for a measured SMS.
	Country string `json:"country"`
}

// Count is a number of equivalent attempts that may have arrived.
type Count struct {
	// Group has the delivery's own account.
	Group
	// Backup is the account that was called instead, if any.
	Backup string
	// Accepted is false if the outcome is unknown.
	Accepted bool
	// Segments is Terms.Segments.
	Segments, Attempts int64
}

// Row returns c's share of the report.
func (c *Count) Row() Row {
	r := Row{Group: c.Group}
	r.Account = cmp.Or(c.Backup, c.Account)
	if c.Accepted {
		r.Accepted, r.AcceptedSegments = c.Attempts, c.Attempts*c.Segments
	} else {
		r.Unknown, r.UnknownSegments = c.Attempts, c.Attempts*c.Segments
	}
	if c.Channel == notifier.ChannelSMS && c.Segments == 0 {
		r.Unmeasured = c.Attempts
	}
	return r
}

// Row counts a group's attempts by their recorded outcome, regardless of later evidence.
type Row struct {
	Group
	Accepted         int64 `json:"accepted"`
	Unknown          int64 `json:"unknown"`
	AcceptedSegments int64 `json:"accepted_segments"`
	UnknownSegments  int64 `json:"unknown_segments"`
	// Unmeasured counts the SMS attempts for which an earlier release stored no segments or country.
	Unmeasured int64 `json:"unmeasured"`
}

// Totals adds up rows by group.
type Totals map[Group]Row

// Add adds r to its group.
func (t Totals) Add(r Row) {
	sum := t[r.Group]
	t[r.Group] = Row{r.Group, sum.Accepted + r.Accepted, sum.Unknown + r.Unknown,
		sum.AcceptedSegments + r.AcceptedSegments, sum.UnknownSegments + r.UnknownSegments, sum.Unmeasured + r.Unmeasured}
}

// Rows returns the totals, sorted by group. The result is never nil.
func (t Totals) Rows() []Row {
	rows := slices.AppendSeq(make([]Row, 0, len(t)), maps.Values(t))
	slices.SortFunc(rows, func(a, b Row) int {
		return cmp.Or(cmp.Compare(a.Tenant, b.Tenant), cmp.Compare(a.Type, b.Type), cmp.Compare(a.Channel, b.Channel),
			cmp.Compare(a.Account, b.Account), cmp.Compare(a.Country, b.Country))
	})
	return rows
}

// Report is one part of a usage report, and its API representation. A group's total is its sum over all parts.
type Report struct {
	Since time.Time `json:"since"`
	Until time.Time `json:"until"`
	Usage []Row     `json:"usage"`
	// Warning is set if retention may have deleted some of the attempts.
	Warning string `json:"warning,omitempty"`
	// NextCursor is empty in the last part.
	NextCursor string `json:"next_cursor"`
}
