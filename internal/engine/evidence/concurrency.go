package evidence

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/batch"
	"github.com/notifier/notifier/internal/storage/job"
)

// maxSingleCalls limits a node's concurrent ledger calls that serve only one receipt, such as storing a suppression.
// Each takes a database connection, so a batch of bounces would otherwise leave none for sending.
const maxSingleCalls = 3

// saveBatch stores receipts concurrently, so that the ledger can combine their reads and commits. The receipts of each
// delivery are stored in order.
func (s *Receipts) saveBatch(ctx context.Context, receipts []notifier.Receipt) error {
	switch len(receipts) {
	case 0:
		return nil
	case 1:
		return s.saveReceipt(ctx, &receipts[0])
	}
	byDelivery := make(map[notifier.DeliveryID][]*notifier.Receipt, len(receipts))
	deliveries := make(chan notifier.DeliveryID, len(receipts))
	for i := range receipts {
		id := receipts[i].Delivery
		if byDelivery[id] == nil {
			deliveries <- id
		}
		byDelivery[id] = append(byDelivery[id], &receipts[i])
	}
	close(deliveries)
	// After an error, the other workers continue, so that one damaged delivery does not block the rest.
	work := func() error {
		for id := range deliveries {
			for _, r := range byDelivery[id] {
				if err := s.saveReceipt(ctx, r); err != nil {
					return err
				}
			}
		}
		return nil
	}
	errs := make([]error, min(len(byDelivery), batch.GroupSize))
	var workers sync.WaitGroup
	for i := range errs {
		workers.Go(func() { errs[i] = work() })
	}
	workers.Wait()
	return cmp.Or(errs...)
}

// limitSingleCall runs a write within the limit of maxSingleCalls, and retries it. Ending ctx does not cancel it.
func (s *Receipts) limitSingleCall(ctx context.Context, call func(context.Context) error) error {
	return store.Retry(context.WithoutCancel(ctx), func(ctx context.Context) error {
		select {
		case s.singleCalls <- struct{}{}:
			defer func() { <-s.singleCalls }()
			return call(job.InBackground(ctx))
		case <-ctx.Done():
			return fmt.Errorf("wait for other receipts: %w", ctx.Err())
		}
	})
}

// locks is a lock for each key. The zero value is ready to use.
type locks[K comparable] struct {
	// held maps a locked key to a channel that is closed when it is unlocked.
	held sync.Map
}

// lock waits for up to store.Timeout.
func (l *locks[K]) lock(ctx context.Context, key K) (unlock func(), err error) {
	deadline := time.Now().Add(store.Timeout)
	unlocked := make(chan struct{})
	for {
		holder, locked := l.held.LoadOrStore(key, unlocked)
		if !locked {
			return func() {
				l.held.Delete(key)
				close(unlocked)
			}, nil
		}
		select {
		case <-holder.(chan struct{}):
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(time.Until(deadline)):
			return nil, errors.New("timed out waiting for an earlier receipt")
		}
	}
}
