package store

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier/internal/engine/clock"
)

// Faults holds human-readable descriptions of server settings that weaken the delivery
// guarantees, such as disabled fsync. The zero value is empty.
type Faults struct{ current atomic.Pointer[[]string] }

// List returns the current faults. The caller must not modify the result.
func (f *Faults) List() []string {
	if current := f.current.Load(); current != nil {
		return *current
	}
	return nil
}

// Update replaces the faults and logs any change under the given server name. Only one
// goroutine may call it at a time.
func (f *Faults) Update(log *slog.Logger, server string, faults []string) {
	previous := f.List()
	for _, fault := range faults {
		if !slices.Contains(previous, fault) {
			log.Warn(server+" configuration is unsafe", "fault", fault)
		}
	}
	if len(faults) == 0 && len(previous) > 0 {
		log.Warn(server + " configuration is safe again")
	}
	f.current.Store(&faults)
}

const auditInterval = 30 * time.Second

// Auditor periodically checks the ledger server for unsafe settings.
type Auditor struct {
	audit  func(context.Context) ([]string, error)
	log    *slog.Logger
	faults Faults
	// subject names what is checked, for the log.
	subject  string
	interval time.Duration
}

// NewAuditor returns an Auditor that calls audit. If audit is nil, nothing is checked.
func NewAuditor(audit func(context.Context) ([]string, error), log *slog.Logger) *Auditor {
	return &Auditor{audit: audit, log: log, subject: "ledger", interval: auditInterval}
}

// Faults returns the unsafe settings found by the last successful check.
func (a *Auditor) Faults() []string { return a.faults.List() }

// Check checks the settings once. If the check fails, the previous result is kept.
func (a *Auditor) Check(ctx context.Context, timeout time.Duration) {
	if a.audit == nil {
		return
	}
	auditCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	faults, err := a.audit(auditCtx)
	switch {
	case err == nil:
		a.faults.Update(a.log, a.subject, faults)
	case ctx.Err() == nil:
		a.log.Warn("failed to check "+a.subject+" configuration", "err", err)
	}
}

// Run repeats the check until ctx is done.
func (a *Auditor) Run(ctx context.Context) {
	for tick := time.Tick(a.interval); clock.Wait(ctx, tick); {
		a.Check(ctx, Timeout)
	}
}
