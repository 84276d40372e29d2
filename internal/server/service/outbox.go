package service

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/engine/operations"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/api"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/relay"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/storage/job"
)

// copyCheckInterval is how long a paused ledger trusts that no other copy is running. Each check can take seconds.
const copyCheckInterval = 30 * time.Second

// outboxStopTimeout keeps an application's database that has stopped responding from delaying a restart.
const outboxStopTimeout = 2 * time.Second

// outbox is the relay that runs inside the server.
type outbox struct {
	source *relay.Outbox
	relay  *relay.Relay
	keep   time.Duration
	ops    *operations.Service
	log    *slog.Logger
	// hasAllowlist reports whether the server sends only to the addresses in the setting "only".
	hasAllowlist func() bool
	// heldAs is the problem that stops the outbox, or nil.
	heldAs atomic.Pointer[status.Kind]

	mu sync.Mutex
	// clearedPause is the pause during which no other copy was found at clearedAt.
	clearedPause string
	clearedAt    time.Time
}

// openOutbox returns nil if the configuration has no outbox. It does not connect, because the application's database must
// not keep the server from starting. The relay calls its own instance of the API, so its records get the validation and
// limits of any other request.
func (s *Service) openOutbox(c *config.Settings, served api.Config) (*outbox, error) {
	if c.Outbox.Source == "" {
		return nil, nil
	}
	o := &outbox{keep: c.Outbox.Keep, ops: s.ops, log: s.log.With("component", "outbox")}
	o.hasAllowlist = func() bool { return len(s.settings.Load().Only) > 0 }
	secret := rand.Text()
	hash := sha256.Sum256([]byte(secret))
	served.Ring = calls.NewKeyring([]calls.Key{{
		Name: "outbox", Tenant: cmp.Or(c.Outbox.Tenant, calls.DefaultTenant), Scopes: []calls.Scope{calls.ScopeSend}, SHA256: hex.EncodeToString(hash[:]),
	}})
	sender, err := client.New(client.Config{
		URL: "http://localhost", APIKey: secret, HTTPClient: &http.Client{Transport: handlerTransport{api.NewHandler(served)}},
		Retry: func(error, time.Duration) bool { return false },
	})
	if err != nil {
		return nil, err
	}
	if o.source, err = relay.NewOutbox(func() string { return s.settings.Load().Outbox.Source }, o.log); err != nil {
		return nil, fmt.Errorf("outbox.source: %w", err)
	}
	o.relay = relay.New(o.source, sender, relay.Config{
		MaxAge: relay.DefaultMaxAge, KeepLifetimes: true, DedupeWindow: o.dedupeWindow, Hold: o.mustHold, Registerer: served.Registerer,
		StopTimeout: outboxStopTimeout,
	}, o.log)
	return o, nil
}

func (o *outbox) dedupeWindow(typ string) time.Duration {
	if p := o.ops.Policies().Policy(typ); p != nil {
		return p.DedupeWindow
	}
	return 0
}

// run forwards rows, and deletes old ones, until ctx is done.
func (o *outbox) run(ctx context.Context) {
	var cleaning sync.WaitGroup
	defer cleaning.Wait()
	if o.keep > 0 {
		cleaning.Go(func() {
			o.ops.RunJobs(ctx, job.Job{Name: "outbox cleanup", Interval: time.Hour, Timeout: time.Minute, Paced: true, Run: o.deleteOldRows})
		})
	}
	o.relay.Run(ctx)
}

func (o *outbox) deleteOldRows(ctx context.Context) (more bool, err error) {
	if o.mustHold(ctx) {
		return false, nil
	}
	return o.source.DeleteAccepted(ctx, o.keep)
}

// mustHold reports whether this ledger may be a copy of one that is running. Its relay would take the original's rows.
func (o *outbox) mustHold(ctx context.Context) bool {
	problem, err := o.findCopy(ctx)
	if was := o.heldAs.Swap(problem); problem != nil && problem != was {
		o.log.Error("outbox stopped", "cause", problem.Summary)
	}
	return problem != nil || err != nil
}

// findCopy returns the sign that a restored ledger is a copy, or nil.
//
// A ledger sees another copy only through a shared Redis. An allowlist is the other sign, and the costlier one to ignore:
// it would suppress the rows that the copy takes. A restored ledger with neither sign keeps forwarding login codes.
func (o *outbox) findCopy(ctx context.Context) (*status.Kind, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	pauses := o.ops.Active()
	i := slices.IndexFunc(pauses, func(p notifier.Pause) bool { return p.Cause == notifier.PauseRewound })
	switch {
	case i < 0:
		return nil, nil
	case o.hasAllowlist():
		return status.OutboxOfRestore, nil
	case pauses[i].ID == o.clearedPause && time.Since(o.clearedAt) <= copyCheckInterval:
		return nil, nil
	}
	running, err := o.ops.IsCopyRunning(ctx)
	if running {
		return status.OutboxHeld, nil
	}
	if err == nil {
		o.clearedPause = pauses[i].ID
		o.clearedAt = time.Now()
	}
	return nil, err
}

// problems accepts a nil outbox.
func (o *outbox) problems() (problems []status.Problem) {
	if o == nil {
		return nil
	}
	add := func(kind *status.Kind, applies bool) {
		if applies {
			problems = append(problems, status.New(kind, status.Subject{}))
		}
	}
	failing := o.relay.Failing()
	held := o.heldAs.Load()
	add(held, held != nil)
	add(status.OutboxFailing, failing.Source || failing.Server)
	add(status.OutboxRejected, failing.Records)
	return problems
}

// handlerTransport serves a client's requests in this process.
type handlerTransport struct{ http.Handler }

// RoundTrip implements http.RoundTripper.
func (t handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	w := &bufferedResponse{header: http.Header{}, status: http.StatusOK}
	t.ServeHTTP(w, r.Clone(r.Context()))
	return &http.Response{StatusCode: w.status, Header: w.header, Body: io.NopCloser(&w.Buffer), ContentLength: int64(w.Len()), Request: r}, nil
}

type bufferedResponse struct {
	bytes.Buffer
	header http.Header
	status int
}

func (w *bufferedResponse) Header() http.Header    { return w.header }
func (w *bufferedResponse) WriteHeader(status int) { w.status = status }
