package repair

import (
	"context"
	"errors"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/journal"
	"github.com/notifier/notifier/internal/storage/transfer"
)

// A replay keeps the records of the deliveries that the ledger lacks. Until their idempotency keys expire, each accepted
// notification and each lease is checked against them, so an application can submit the whole gap again.

const (
	lookupConnections = 2
	lostTrimBatch     = 5000
)

// HasLostRecords reports whether ApplyLostRecords can have an effect.
func (s *Service) HasLostRecords() bool {
	v := s.view.Load()
	return v != nil && !v.lostUntil.IsZero() && s.cfg.Ledger.Clock.Now().Before(v.lostUntil)
}

// lostQuery is a notification with the digest of its idempotency key.
type lostQuery struct {
	id  notifier.ID
	key journal.Digest
}

// ApplyLostRecords repairs a notification from the records that have its idempotency key. If there are any, it returns
// whether each delivery has ended, by ordinal.
func (s *Service) ApplyLostRecords(ctx context.Context, tenant, key string, id notifier.ID) (finished []bool, err error) {
	return s.lookups.Do(ctx, lostQuery{id, journal.KeyDigest(tenant, key)})
}

func (s *Service) applyLostRecords(ctx context.Context, queries []lostQuery) ([][]bool, error) {
	keys := make([]journal.Digest, len(queries))
	for i, q := range queries {
		keys[i] = q.key
	}
	records, err := s.cfg.Ledger.LostRecords(ctx, keys)
	results := make([][]bool, len(queries))
	if len(records) == 0 || err != nil {
		return results, err
	}
	byID := map[notifier.ID][]journal.Record{}
	for _, q := range queries {
		if byID[q.id] != nil {
			continue // another of its deliveries is in the batch
		}
		for _, r := range records {
			if r.Key == q.key && r.AppliesTo(q.id) {
				byID[q.id] = append(byID[q.id], r)
			}
		}
	}
	finished, err := s.applyRecords(ctx, byID)
	for i, q := range queries {
		results[i] = finished[q.id]
	}
	return results, err
}

// applyRecords repairs and erases notifications. It returns route.Repaired.Finished.
func (s *Service) applyRecords(ctx context.Context, byID map[notifier.ID][]journal.Record) (map[notifier.ID][]bool, error) {
	if len(byID) == 0 {
		return nil, nil
	}
	repaired, err := s.cfg.Ledger.RepairNotifications(ctx, byID)
	if err != nil {
		return nil, err
	}
	s.cfg.RecordChanges(&repaired.Result)
	// Crash here: the replay or the application's request is repeated, and erases the notifications.
	erasedBy := map[string][]notifier.ID{}
	for id := range repaired.Finished {
		for _, r := range byID[id] {
			if r.Kind == journal.Erasure {
				erasedBy[r.By] = append(erasedBy[r.By], id)
				break
			}
		}
	}
	for by, ids := range erasedBy {
		if _, err := s.cfg.Ledger.Database.Erase(ctx, ids, by); err != nil {
			return nil, err
		}
	}
	if len(erasedBy) > 0 {
		s.scrub(ctx)
	}
	return repaired.Finished, nil
}

// scrub removes the copies of erased data from the ledger's files. Sends may be waiting, so it gives up soon.
func (s *Service) scrub(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if err := s.cfg.Ledger.Scrub(ctx); err != nil && !errors.Is(err, transfer.ErrReplicated) {
		s.cfg.Log.Warn("erased data remains in the ledger's write-ahead log until it is overwritten", "err", err)
	}
}

func (s *Service) trimLostRecords(ctx context.Context) (more bool, err error) {
	n, err := s.cfg.Ledger.TrimLostRecords(ctx, lostTrimBatch)
	return n == lostTrimBatch, err
}
