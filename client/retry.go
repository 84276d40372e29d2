package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/notifier/notifier"
)

// operation tracks one request, or one message of a batch, across attempts.
type operation struct {
	server               Region
	readOnly, idempotent bool
	redirectedTo         string
	maybeStored          bool
	lastErr              error
}

type nextStep int

const (
	giveUp nextStep = iota
	retryLater
	retryAtHome
)

// recordFailure records a failed attempt and returns the next step.
func (op *operation) recordFailure(err error, regions map[string]Region) nextStep {
	op.lastErr = err
	var ambiguous, transient, overloaded bool
	if e, ok := errors.AsType[*Error](err); ok {
		// Follow only one 421 (wrong region), in case two regions redirect to each other.
		if home, ok := regions[e.Home]; ok && e.Status == http.StatusMisdirectedRequest && op.redirectedTo == "" {
			op.server = home
			op.redirectedTo = e.Home
			return retryAtHome
		}
		failed := e.Status >= 500 || e.Status == http.StatusRequestTimeout
		ambiguous = failed || e.Status < 300
		transient = failed || e.Status == http.StatusTooManyRequests
		overloaded = e.Code == notifier.CodeOverloaded
	} else {
		ambiguous = !errors.As(err, new(notSentError))
		transient = !errors.As(err, new(*tls.CertificateVerificationError)) && !errors.Is(err, http.ErrSchemeMismatch)
	}
	ambiguous = ambiguous && !op.readOnly
	op.maybeStored = op.maybeStored || ambiguous
	if transient && (op.idempotent || !ambiguous || overloaded) {
		return retryLater
	}
	return giveUp
}

// finalError returns the error of an operation that will not be retried.
func (op *operation) finalError(ctx context.Context) error {
	err := op.lastErr
	if err == nil {
		return ctx.Err()
	}
	if ended := ctx.Err(); ended != nil && !errors.Is(err, ended) {
		err = fmt.Errorf("%w; last error: %w", ended, err)
	}
	if op.maybeStored {
		err = fmt.Errorf("%w: %w", ErrMaybeStored, err)
	}
	return err
}

const (
	firstDelay = 50 * time.Millisecond
	maxDelay   = 5 * time.Second
)

type backoff struct {
	began time.Time
	delay time.Duration
}

func newBackoff() backoff { return backoff{began: time.Now(), delay: firstDelay} }

// waitToRetry sleeps for the backoff delay and reports whether the caller should retry.
func (c *Client) waitToRetry(ctx context.Context, b *backoff, err error) bool {
	if ctx.Err() != nil || c.retry != nil && !c.retry(err, time.Since(b.began)) {
		return false
	}
	delay := max(b.delay/2, retryAfter(err)) + rand.N(b.delay/2)
	b.delay = min(2*b.delay, maxDelay)
	select {
	case <-time.After(delay):
		return true
	case <-ctx.Done():
		return false
	}
}

func retryAfter(err error) time.Duration {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.RetryAfter
	}
	return 0
}
