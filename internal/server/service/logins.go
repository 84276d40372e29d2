package service

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier/internal/server/config"
)

const (
	// loginWait is how long a reload waits for the first attempt with a new login. The rest of the reload may need
	// that login, but an unresponsive store must not prevent revoking an API key.
	loginWait = 2 * time.Second
	// loginTimeout limits one attempt.
	loginTimeout = time.Minute
	// minLoginRetry and maxLoginRetry are the limits of the backoff between attempts.
	minLoginRetry = time.Second
	maxLoginRetry = 10 * time.Second
)

// logins rotates the users and passwords of the stores. Only pending may be called concurrently.
type logins []*login

// reload starts switching to the logins in c, and abandons those of earlier reloads.
func (all logins) reload(c *config.Settings, log *slog.Logger) {
	all.stop()
	for _, l := range all {
		l.rotate(l.url(c), log.With("store", l.store))
	}
}

// pending reports whether a store still uses its previous login.
func (all logins) pending() bool {
	return slices.ContainsFunc(all, func(l *login) bool {
		r := l.rotation.Load()
		return r != nil && !r.succeeded.Load()
	})
}

// stop ends all attempts.
func (all logins) stop() {
	for _, l := range all {
		if r := l.rotation.Load(); r != nil {
			r.cancel()
			r.running.Wait()
		}
	}
}

// login is the user and password of one store.
type login struct {
	// store is the name of the setting, and url returns its value.
	store string
	url   func(*config.Settings) string
	// set switches to the login in a URL, if it works.
	set func(ctx context.Context, url string) error
	// active is the URL whose login is in use. It belongs to the rotation while that is running.
	active string
	// rotation is nil unless the last reload changed the login.
	rotation atomic.Pointer[loginRotation]
}

// loginRotation is a series of attempts to switch to one login.
type loginRotation struct {
	cancel    context.CancelFunc
	running   sync.WaitGroup
	succeeded atomic.Bool
}

// rotate tries the login in url in the background until it works. The previous rotation must have stopped.
func (l *login) rotate(url string, log *slog.Logger) {
	if url == l.active {
		l.rotation.Store(nil)
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	waiting, stopWaiting := context.WithTimeout(ctx, loginWait)
	r := &loginRotation{cancel: cancel}
	r.running.Go(func() {
		defer stopWaiting()
		ok := l.setWithRetries(ctx, url, func(err error) {
			log.Error("new login failed: keeping the previous one", "err", err)
			stopWaiting()
		})
		if ok {
			l.active = url
			r.succeeded.Store(true)
			log.Info("login updated")
		}
	})
	<-waiting.Done()
	// Publish it only now, so that a login that works at once is never reported as a failure.
	l.rotation.Store(r)
}

// setWithRetries calls set until it succeeds or ctx ends, and reports whether it succeeded.
func (l *login) setWithRetries(ctx context.Context, url string, onFailure func(error)) bool {
	for delay := minLoginRetry; ; delay = min(2*delay, maxLoginRetry) {
		attempt, cancel := context.WithTimeout(ctx, loginTimeout)
		err := l.set(attempt, url)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err == nil
		}
		onFailure(err)
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return false
		}
	}
}
