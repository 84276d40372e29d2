package simulate

import (
	"sync"
	"time"
)

// keyMemory stores the idempotency keys of delivered emails and webhooks, to simulate
// a receiver that discards duplicates for a limited time.
type keyMemory struct {
	window time.Duration

	mu sync.Mutex
	// effects maps each idempotency key to the time of its last delivery.
	effects map[scopedKey]time.Time
}

type scopedKey struct{ channel, account, address, key string }

// checkAndRecordKey reports whether a message with e's idempotency key was delivered within m.window. If not, it records
// e's delivery time. A duplicate does not extend the window.
func (m *keyMemory) checkAndRecordKey(e *Entry) bool {
	if m.window <= 0 || !e.TookEffect || e.EffectKey == "" || e.Channel != channelEmail && e.Channel != channelWebhook {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	key := scopedKey{e.Channel, e.Account, e.Address, e.EffectKey}
	if at, ok := m.effects[key]; ok && e.Time.Sub(at) < m.window {
		return true
	}
	if m.effects == nil {
		m.effects = map[scopedKey]time.Time{}
	}
	m.effects[key] = e.Time
	return false
}
