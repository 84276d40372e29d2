package store

import (
	"context"
	"time"

	"github.com/notifier/notifier"
)

const (
	// RetryWindow is how long a callback waits for the ledger, as during a switchover. Twilio times out after 15 s.
	RetryWindow     = 10 * time.Second
	firstRetryDelay = 100 * time.Millisecond
	maxRetryDelay   = time.Second
)

type retryDeadlineKey struct{}

// WithRetries returns the context for storing a callback, such as a receipt or a one-click unsubscribe. It outlives the
// request, because the provider may never repeat the callback.
func WithRetries(ctx context.Context) context.Context {
	return context.WithValue(context.WithoutCancel(ctx), retryDeadlineKey{}, time.Now().Add(RetryWindow))
}

type onOutageKey struct{}

// OnOutage returns a context in which Retry calls f each time that the ledger is unavailable, before it waits.
func OnOutage(ctx context.Context, f func()) context.Context {
	return context.WithValue(ctx, onOutageKey{}, f)
}

// Retry repeats an idempotent ledger call while the ledger is unavailable, until the callback's retry window ends.
// Outside a callback, it makes one call. Repeating a whole callback instead would count its receipts again.
func Retry(ctx context.Context, call func(context.Context) error) error {
	deadline, _ := ctx.Value(retryDeadlineKey{}).(time.Time)
	for delay := firstRetryDelay; ; delay = min(2*delay, maxRetryDelay) {
		callCtx, cancel := context.WithTimeout(ctx, Timeout)
		err := call(callCtx)
		cancel()
		if !IsUnavailable(err) || !time.Now().Before(deadline) {
			return err
		}
		if f, ok := ctx.Value(onOutageKey{}).(func()); ok {
			f()
		}
		time.Sleep(min(delay, time.Until(deadline)))
	}
}

// IsUnavailable reports whether a call failed because the ledger is unavailable.
func IsUnavailable(err error) bool {
	return err != nil && ErrorCode(WriteError(err)) == notifier.CodeLedgerUnavailable
}
