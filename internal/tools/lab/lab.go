// Package lab serves a page that injects a failure at each hop between the app and the device
// and shows the result under each order.
//
// The lab runs its own server and simulated providers, so its runs never appear on the demo's
// dashboard. It takes its counts from the ledger and the provider log. Safeguards are disabled by
// changing the client, the policy or the service in use, never by a switch inside notifier.
package lab

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/notifier/notifier/internal/ingress/calls"
)

// Address is the lab's default listen address.
const Address = "127.0.0.1:8088"

// Lab serves the lab page. Its child processes start when the first scenario runs.
type Lab struct {
	// URL is the base URL of the page.
	URL string

	server *http.Server
	ring   *calls.Keyring
	// token is the CSRF token in every form.
	token string
	hops  []hop
	// lifetime is cancelled by Close.
	lifetime context.Context
	cancel   context.CancelFunc

	// runLock guards env. Scenarios run one at a time because they kill shared processes.
	runLock chan struct{}
	env     *environment

	fillOnce sync.Once

	mu sync.Mutex
	// results holds the latest result of each scenario, by URL path.
	results map[string]*result
	// fillErr is the error that stopped Fill.
	fillErr error
	// serverURL is the URL of the lab's own server. Its port changes on every restart.
	serverURL string
	// dashboardURL is the URL of the demo's dashboard, which belongs to another server.
	dashboardURL string
}

// Open serves the lab on addr, or on any free port if that is taken.
func Open(addr string) (*Lab, error) {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		if listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
			return nil, fmt.Errorf("serve the lab: %w", err)
		}
	}
	l := &Lab{URL: "http://" + listener.Addr().String(), ring: calls.NewKeyring(nil), token: rand.Text(), hops: hops(),
		runLock: make(chan struct{}, 1), results: map[string]*result{}}
	l.lifetime, l.cancel = context.WithCancel(context.Background())
	l.server = &http.Server{Handler: l.handler(), ReadHeaderTimeout: 10 * time.Second, IdleTimeout: time.Minute, MaxHeaderBytes: 16 << 10}
	go func() { _ = l.server.Serve(listener) }() // until Close
	return l, nil
}

// Close cancels any running scenario, stops the processes and removes their directory.
func (l *Lab) Close() error {
	l.cancel()
	err := l.server.Close()
	l.runLock <- struct{}{}
	return errors.Join(err, l.closeEnvironment())
}

// closeEnvironment stops the processes, if any. The caller must hold runLock.
func (l *Lab) closeEnvironment() error {
	env := l.env
	if l.env = nil; env == nil {
		return nil
	}
	return env.close()
}

// SetDashboardURL sets the target of the page's link to the demo's dashboard.
func (l *Lab) SetDashboardURL(url string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dashboardURL = url
}

// run runs a scenario and stores its result. Cancelling ctx does not stop a scenario that has started.
func (l *Lab) run(ctx context.Context, s selection) error {
	return l.withRunLock(ctx, func() error { return l.runLocked(s) })
}

// withRunLock calls f while it holds runLock. Callers get the lock in the order of their arrival.
func (l *Lab) withRunLock(ctx context.Context, f func() error) error {
	select {
	case l.runLock <- struct{}{}:
		defer func() { <-l.runLock }()
		return f()
	case <-ctx.Done():
		return ctx.Err()
	case <-l.lifetime.Done():
		return l.lifetime.Err()
	}
}

// runLocked is like run, but the caller must hold runLock. After a failure, it discards the environment, which may
// still have an injected fault or a pause.
func (l *Lab) runLocked(s selection) (err error) {
	defer func() {
		if err != nil {
			err = errors.Join(err, l.closeEnvironment())
		}
	}()
	if l.env != nil && !l.env.running() {
		if err := l.closeEnvironment(); err != nil {
			return err
		}
	}
	if l.env == nil {
		l.env = &environment{}
		l.env.LabURL = l.URL + "/"
		if err := l.env.open(l.lifetime); err != nil {
			return err
		}
	}
	got, err := l.env.run(l.lifetime, s.scenario)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.results[s.path()] = got
	l.serverURL = l.env.Server.URL
	return nil
}
