// Package dev provides the environment of "notifier dev": a loopback port, simulated providers and a ledger of its own.
// Package config replaces a project's settings with them.
package dev

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/server/config"
)

// InboxPath is the prefix of the simulator's inbox and control endpoints.
const InboxPath = "/_simulate/"

// Config configures an Environment.
type Config struct {
	// Port is the server's port, or 0 for a free one.
	Port int
	// Dir keeps the ledger. If it is empty, a temporary directory is used.
	Dir string
	// Arrived is as in simulate.Config.
	Arrived func(simulate.Entry)
	Log     *slog.Logger
}

// Environment replaces all that a project would otherwise connect to.
type Environment struct {
	config.Simulation
	// Listener is open, but not served yet.
	Listener net.Listener

	receipts *emailReceipts
	// temporary is the directory that Close removes.
	temporary string
}

// Start opens the port and starts the providers. The caller must close the environment.
func Start(cfg Config) (_ *Environment, err error) {
	e := new(Environment)
	if e.Listener, err = net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(cfg.Port))); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, e.Close())
		}
	}()
	e.Address = e.Listener.Addr().String()
	if err := e.createDirectories(cfg.Dir); err != nil {
		return nil, err
	}
	files, err := simulate.Init(e.temporary, simulate.Config{})
	if err != nil {
		return nil, fmt.Errorf("create the simulated providers: %w", err)
	}
	e.receipts = newEmailReceipts(e.URL(), files.WebhookSecret, cfg.Log)
	e.Providers, err = simulate.Start(simulate.Config{Dir: e.temporary, Arrived: func(entry simulate.Entry) {
		e.receipts.report(&entry)
		if cfg.Arrived != nil {
			cfg.Arrived(entry)
		}
	}})
	if err != nil {
		return nil, fmt.Errorf("start the simulated providers: %w", err)
	}
	return e, nil
}

// createDirectories sets e.temporary and e.LedgerFile.
func (e *Environment) createDirectories(kept string) error {
	temporary, err := os.MkdirTemp("", "notifier-dev-")
	if err != nil {
		return err
	}
	if e.temporary, err = filepath.Abs(temporary); err != nil {
		return err
	}
	if kept == "" {
		kept = e.temporary
	}
	// With the default name, a project's own directory would select its real ledger, and the simulator would get its backlog.
	if e.LedgerFile, err = filepath.Abs(filepath.Join(kept, "notifier-dev.db")); err != nil {
		return err
	}
	return os.MkdirAll(kept, 0o700)
}

// URL returns the base URL of the API, the dashboard and the inbox.
func (e *Environment) URL() string { return "http://" + e.Address }

// WithInbox returns a handler that serves InboxPath, and passes other requests to server. Requests that wait for a
// message end with ctx, so that they cannot delay the shutdown.
func (e *Environment) WithInbox(ctx context.Context, server http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, InboxPath) {
			server.ServeHTTP(w, r)
			return
		}
		_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // a wait can exceed the API's timeout
		waiting, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(ctx, cancel)()
		e.Providers.ServeHTTP(w, r.WithContext(waiting))
	})
}

// Close stops the providers, and removes the temporary files. The server must have stopped.
func (e *Environment) Close() (err error) {
	_ = e.Listener.Close() // the server may have closed it
	if e.Providers != nil {
		err = e.Providers.Close()
	}
	if e.receipts != nil {
		e.receipts.stop()
	}
	return errors.Join(err, os.RemoveAll(e.temporary))
}
