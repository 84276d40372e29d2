package feed

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// maxResendChain limits how many resends of resends are followed to find an event's original key.
const maxResendChain = 16

// KeyReader returns the idempotency key of a notification, or "" unless it exists in the feed's tenant with that type,
// and was not erased.
type KeyReader func(typ string, id notifier.ID) (string, error)

// ErasedSQL is true if the key of the notification n was erased. Events show any other key in full.
const ErasedSQL = `coalesce(n.label = '', false)`

// SetKey sets the Key and ResendOf of an event from its notification's idempotency key.
func SetKey(e *notifier.Event, key string, erased bool) {
	e.ResendOf = reach.ResendOf(key)
	if !erased {
		e.Key = key
	}
}

// LinkResends sets OriginalKey in the events of resends. It reads nothing for other events.
func LinkResends(events []notifier.Event, readKey KeyReader) (err error) {
	for i := range events {
		e := &events[i]
		if e.ResendOf.Notification.IsZero() {
			continue
		}
		if e.OriginalKey, err = findOriginalKey(e, readKey); err != nil {
			return err
		}
	}
	return nil
}

// findOriginalKey returns "" if the chain of resends is broken or too long.
func findOriginalKey(e *notifier.Event, readKey KeyReader) (string, error) {
	id := e.ResendOf.Notification
	for range maxResendChain {
		key, err := readKey(e.Type, id)
		id = reach.ResendOf(key).Notification
		if err != nil || id.IsZero() {
			return key, err
		}
	}
	return "", nil
}
