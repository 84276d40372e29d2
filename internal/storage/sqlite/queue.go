package sqlite

import (
	"errors"

	"github.com/notifier/notifier"
)

// Values of queue.state. The API shows both leased and sending as "sending".
const (
	statePending = "pending"
	stateLeased  = "leased"
	stateSending = "sending"
)

// isOpen matches queue rows that have a lease or a permit. It is the predicate of the index queue_open.
const isOpen = `fence > 0 AND ended = ''`

func apiState(state string) notifier.State {
	if state == statePending {
		return notifier.StatePending
	}
	return notifier.StateSending
}

// errMissing reports a reference to a row that does not exist.
var errMissing = errors.New("an expected ledger row is missing")

func errOrMissing(err error) error {
	if err == nil {
		return errMissing
	}
	return err
}

func idFromBytes(b []byte) (id notifier.ID) {
	copy(id[:], b)
	return id
}

func deliveryID(nid []byte, ch int64) notifier.DeliveryID {
	return notifier.DeliveryID{Notification: idFromBytes(nid), Ordinal: uint16(ch)}
}
