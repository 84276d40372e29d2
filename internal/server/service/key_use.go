package service

import (
	"context"
	"log/slog"
	"maps"
	"sync"
	"time"

	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/ingress/calls"
)

const (
	keyUseInterval = time.Minute
	// keyUseTimeout also limits how long the last write can delay a shutdown.
	keyUseTimeout = time.Second
)

type keyUseLedger interface {
	RecordKeyUse(ctx context.Context, digests []string, at time.Time) error
	KeyUses(context.Context) (map[string]time.Time, error)
}

// keyUses stores the hour in which each API key was last used. It writes a key at most once an hour.
type keyUses struct {
	ledger keyUseLedger
	ring   *calls.Keyring
	log    *slog.Logger

	mu sync.Mutex
	// seen and stored hold the hour of each key's last use on this node, and of the last one that it has written.
	seen, stored map[string]time.Time
}

func newKeyUses(l keyUseLedger, log *slog.Logger) *keyUses {
	return &keyUses{ledger: l, log: log, seen: map[string]time.Time{}, stored: map[string]time.Time{}}
}

// run stores the uses periodically, and once more when ctx is done.
func (k *keyUses) run(ctx context.Context) {
	for ctx.Err() == nil {
		select {
		case <-time.After(keyUseInterval):
		case <-ctx.Done():
		}
		if err := k.store(context.WithoutCancel(ctx)); err != nil {
			k.log.Warn("the last use of API keys was not stored", "err", err)
		}
	}
}

// collect updates k.seen, and returns a copy.
func (k *keyUses) collect() map[string]time.Time {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, digest := range k.ring.TakeUsed() {
		k.seen[digest] = time.Now().UTC().Truncate(time.Hour)
	}
	return maps.Clone(k.seen)
}

func (k *keyUses) store(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, keyUseTimeout)
	defer cancel()
	byHour := map[time.Time][]string{}
	for digest, hour := range k.collect() {
		if hour != k.stored[digest] {
			byHour[hour] = append(byHour[hour], digest)
		}
	}
	for hour, digests := range byHour {
		if err := k.ledger.RecordKeyUse(ctx, digests, hour); err != nil {
			return err
		}
		for _, digest := range digests {
			k.stored[digest] = hour
		}
	}
	return nil
}

// read returns the stored uses, and those of this node that are not stored yet.
func (k *keyUses) read(ctx context.Context) (map[string]time.Time, error) {
	uses, err := store.Read(ctx, k.ledger.KeyUses)
	if err != nil {
		return nil, err
	}
	for digest, hour := range k.collect() {
		if hour.After(uses[digest]) {
			uses[digest] = hour
		}
	}
	return uses, nil
}
