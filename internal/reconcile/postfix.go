package reconcile

import (
	"slices"
	"time"

	"github.com/notifier/notifier"
)

// withSameMessageID adds to the queue IDs of delivery i those of the other emails with its
// Message-ID in a Postfix log. The ledger lacks the queue ID of an attempt whose response was lost.
func (l *Log) withSameMessageID(n *notifier.Notification, i int, queueIDs []string) ([]string, error) {
	if l.copies == nil {
		return queueIDs, nil
	}
	// The Message-ID starts with the collapse ID, unless the policy sets its own. In that case, it
	// is found through a known queue ID.
	known := ""
	if len(queueIDs) > 0 {
		known = queueIDs[0]
	}
	rows, err := l.copies.Query(n.Deliveries[i].CollapseID, known)
	if err != nil {
		return nil, storageError(err)
	}
	defer rows.Close()
	queueIDs = slices.Clone(queueIDs)
	for rows.Next() {
		var queueID string
		var at int64
		if err := rows.Scan(&queueID, &at); err != nil {
			return nil, storageError(err)
		}
		if findSender(n, i, queueID, time.UnixMicro(at)) == i {
			queueIDs = appendUnique(queueIDs, queueID)
		}
	}
	return queueIDs, storageError(rows.Err())
}

// findSender returns the delivery that sent a queued email, among delivery i, its original and
// their redrives, which share a Message-ID. Unless one of them has the queue ID, it is the last
// that had started by then.
func findSender(n *notifier.Notification, i int, queueID string, at time.Time) int {
	original := originalOf(n, i)
	sender := original
	started := func(a notifier.AttemptView) bool {
		return mayTakeEffect(&a) && a.StartedAt != nil && a.StartedAt.Before(at.Add(time.Second)) // syslog truncates to seconds
	}
	for j := range n.Deliveries {
		switch d := &n.Deliveries[j]; {
		case originalOf(n, j) != original:
		case slices.Contains(providerIDs(d), queueID):
			return j
		case slices.ContainsFunc(d.Attempts, started):
			sender = j
		}
	}
	return sender
}

// originalOf follows a chain of redrives back to its first delivery.
func originalOf(n *notifier.Notification, i int) int {
	for {
		of := n.Deliveries[i].RedriveOf
		if of == (notifier.DeliveryID{}) || int(of.Ordinal) >= i {
			return i
		}
		i = int(of.Ordinal)
	}
}
