package evidence

import (
	"context"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/storage/job"
)

// recentDelivery limits the deliveries whose refused callbacks count, because recipients see the IDs of their own emails.
const recentDelivery = 24 * time.Hour

// recordRefusal counts a refused callback toward the account's alarm. Anyone can post a callback, so it must name a
// delivery that the account has recently sent.
func (s *Receipts) recordRefusal(ctx context.Context, key account.Key, url string, body []byte) {
	callbacks := s.callbacksOf(key)
	if callbacks == nil || !s.checkingRefusal.TryLock() {
		return
	}
	defer s.checkingRefusal.Unlock()
	id, found := findDeliveryID(url + " " + string(body))
	if !found {
		return
	}
	d, state, err := s.ledger.LoadDelivery(job.InBackground(ctx), id)
	if err != nil || d.Lane.Channel != key.Channel || !mayReport(key.Name, state) {
		return
	}
	if !state.State.Finished() || s.ledger.Clock.Now().Sub(state.EndedAt) < recentDelivery {
		callbacks.RecordRefusal(id, time.Now())
	}
}

// recordAcceptance ends the account's alarm about refused callbacks.
func (s *Receipts) recordAcceptance(key account.Key) {
	if callbacks := s.callbacksOf(key); callbacks != nil {
		callbacks.RecordAcceptance()
	}
}

func (s *Receipts) callbacksOf(key account.Key) *alarm.Callbacks {
	if s.Accounts == nil {
		return nil
	}
	if a := s.Accounts()[key]; a != nil {
		return &a.Alarms.Callbacks
	}
	return nil
}

// findDeliveryID returns the first delivery ID in a callback. An ID needs no escaping, so it looks the same in a query, a
// form and JSON, and the callback need not be well-formed.
func findDeliveryID(text string) (id notifier.DeliveryID, found bool) {
	_, rest, _ := strings.Cut(text, notifier.DeliveryPrefix)
	length := len(id.String()) - len(notifier.DeliveryPrefix)
	id, err := notifier.ParseDeliveryID(notifier.DeliveryPrefix + rest[:min(length, len(rest))])
	return id, err == nil
}
