package evidence

import (
	"context"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/store"
)

const (
	// retryWindow is how long a callback waits for the ledger, as during a switchover. Twilio times out after 15 s.
	retryWindow     = 10 * time.Second
	firstRetryDelay = 100 * time.Millisecond
	maxRetryDelay   = time.Second
)

type retryDeadlineKey struct{}

// withRetries returns the context for storing a callback. It outlives the request, because the provider may never
// repeat the callback.
func withRetries(ctx context.Context) context.Context {
	return context.WithValue(context.WithoutCancel(ctx), retryDeadlineKey{}, time.Now().Add(retryWindow))
}

// retry repeats an idempotent ledger call while the ledger is unavailable, until the callback's retry window ends.
// Outside a callback, it makes one call. Repeating a whole callback instead would count its receipts again.
func retry(ctx context.Context, call func(context.Context) error) error {
	deadline, _ := ctx.Value(retryDeadlineKey{}).(time.Time)
	for delay := firstRetryDelay; ; delay = min(2*delay, maxRetryDelay) {
		callCtx, cancel := context.WithTimeout(ctx, store.Timeout)
		err := call(callCtx)
		cancel()
		if !isUnavailable(err) || !time.Now().Before(deadline) {
			return err
		}
		time.Sleep(min(delay, time.Until(deadline)))
	}
}

func isUnavailable(err error) bool {
	return err != nil && store.ErrorCode(store.WriteError(err)) == notifier.CodeLedgerUnavailable
}
