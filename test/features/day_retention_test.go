package features

import (
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// These are the retention periods that "notifier init" writes.
const (
	contentKept = 7 * 24 * time.Hour
	recordsKept = 90 * 24 * time.Hour
)

// retained is how much of a notification the ledger still has.
type retained string

const (
	retainedContent retained = "its content"
	retainedRecord  retained = "only its record"
	retainedNothing retained = "nothing"
)

// checkRetention checks that the nodes have removed the history's expired content and records, and nothing else.
func (d *day) checkRetention() {
	for _, round := range d.past.rounds {
		age := d.created.Sub(round.at)
		var want retained
		switch {
		case age < contentKept:
			want = retainedContent
		case age < recordsKept:
			want = retainedRecord
		case age < recordsKept+24*time.Hour:
			continue // Postgres removes whole days
		default:
			want = retainedNothing
		}
		if !testkit.Within(testkit.Timeout, func() bool { return d.readRetained(round.sample) == want }) {
			d.t.Errorf("retention has left %s of an email that is %s old, want %s", d.readRetained(round.sample), age, want)
			return
		}
	}
	droppedDay := func(s *e2e.Server) bool { return strings.Contains(s.ReadLog(), "dropped old records") }
	if d.postgres != nil && !slices.ContainsFunc(d.Nodes, droppedDay) {
		d.t.Error("retention has dropped no day whole")
	}
}

// readRetained previews a resend of an email, which needs both its record and its content.
func (d *day) readRetained(id notifier.ID) retained {
	path := "/v1/deliveries/" + notifier.DeliveryID{Notification: id}.String() + "/resend"
	header := http.Header{"Authorization": {"Bearer " + dayKeyPrefix + largestTenant}, "Content-Type": {"application/json"}}
	status, text := d.request(d.balanced, http.MethodPost, path, header, []byte(`{"key": "preview", "dry_run": true}`))
	switch {
	case status == http.StatusNotFound:
		return retainedNothing
	case status == http.StatusConflict && strings.Contains(text, "erased"):
		return retainedRecord
	case status != http.StatusOK:
		d.t.Fatalf("POST %s: got %d %s", path, status, text)
	}
	return retainedContent
}
