package feed

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// maxResendChain limits how many resends of resends are followed to find an event's original key.
const maxResendChain = 16

// KeyReader returns the idempotency key of a notification, or "" unless it exists in the feed's tenant with that type.
type KeyReader func(typ string, id notifier.ID) (string, error)

// LinkResends sets ResendOf and OriginalKey in the events of resends. It reads nothing for other events.
func LinkResends(events []notifier.Event, readKey KeyReader) (err error) {
	for i := range events {
		e := &events[i]
		e.ResendOf = reach.ResendOf(e.Key)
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
