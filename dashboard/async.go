package dashboard

import (
	"context"
	"sync"
)

// async starts a query and returns a function that waits for its result. Pages run their
// queries concurrently because, if the ledger hangs, the sum of the timeouts would exceed
// the browser's.
func async[T any](query func() (T, error)) (wait func() (T, error)) {
	wait = sync.OnceValues(func() (T, error) {
		return runRecovered(context.Background(), func(context.Context) (T, error) { return query() })
	})
	go func() { _, _ = wait() }()
	return wait
}
