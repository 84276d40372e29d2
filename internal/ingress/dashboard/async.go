package dashboard

import "context"

// async starts a query and returns a function that waits for its result. Pages run their
// queries concurrently because, if the ledger hangs, the sum of the timeouts would exceed
// the browser's.
func async[T any](query func() (T, error)) (wait func() (T, error)) {
	var value T
	var err error
	done := make(chan struct{}) // waiting on a sync.Once instead would stop the clock of testing/synctest
	go func() {
		defer close(done)
		value, err = runRecovered(context.Background(), func(context.Context) (T, error) { return query() })
	}()
	return func() (T, error) {
		<-done
		return value, err
	}
}
