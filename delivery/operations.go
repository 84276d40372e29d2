package delivery

import (
	"cmp"
	"context"
	"errors"
	"log/slog"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/fanouts"
	"github.com/notifier/notifier/internal/engine/operations"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/stats"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/reach"
)

// Operations returns the queries and operator actions of notifier's own server. They can change in any release.
func (e *Engine) Operations() *operations.Service {
	return &operations.Service{
		Node: node{e}, Receiver: e.receipts, Admin: e.admin, PauseManager: e.pauses, SuppressionManager: e.suppressions,
		Fanouts: fanouts.New(e.ledger, e.rules.Load, e.log), Ledger: e.ledger, Caps: e.coord, Names: e.names,
	}
}

// node implements operations.Node, which documents its methods.
type node struct{ *Engine }

func (e node) DryRun(ctx context.Context, req notifier.Request) (*notifier.Notification, []notifier.Content, error) {
	a := &acceptance{request: &req}
	_, reserved, err := e.render(ctx, []*acceptance{a})
	defer reserved.release()
	if err := cmp.Or(err, a.err); err != nil {
		return nil, nil, err
	}
	in, ignored := a.intent, a.ignored
	n := newNotification(in, &ledger.Stored{AcceptedAt: e.ledger.Clock.Now().UTC()})
	contents := make([]notifier.Content, len(in.Deliveries))
	n.Cancel = in.IsCancellation()
	clear(n.Counts)
	for i := range in.Deliveries {
		d := &n.Deliveries[i]
		switch {
		case n.Cancel:
			d.State, d.Reason, d.NextAttemptAt = notifier.StateCancelled, notifier.ReasonCaller, nil
		case !e.cfg.allows(&in.Deliveries[i]):
			d.State, d.Reason, d.NextAttemptAt = notifier.StateSuppressed, notifier.ReasonNotAllowed, nil
		}
		n.Counts[d.State]++
		contents[i] = in.Deliveries[i].Content
	}
	n.State, n.Ignored = reach.State(n.Deliveries), ignored
	return n, contents, nil
}

func (e node) Replay(req notifier.Request, ifNew error) (notifier.Accepted, error) {
	e.accepting.RLock()
	defer e.accepting.RUnlock()
	if err := e.checkAccepting(); err != nil {
		return notifier.Accepted{}, err
	}
	a := &acceptance{request: &req, err: ifNew}
	a.lookUpOnly()
	e.store(context.Background(), []*acceptance{a})
	return a.result, a.err
}

func (e node) Resend(ctx context.Context, r request.Resend) (notifier.Accepted, error) {
	original, err := e.admin.LoadOriginal(ctx, r)
	if err != nil {
		return notifier.Accepted{}, err
	}
	req := original.Request()
	if r.DryRun {
		a := &acceptance{request: &req, original: original}
		_, reserved, err := e.render(ctx, []*acceptance{a})
		reserved.release()
		return notifier.Accepted{}, cmp.Or(err, a.err)
	}
	accepted, err := e.accept(ctx, &req, original)
	if reused, ok := errors.AsType[*notifier.Error](err); ok && reused.Code == notifier.CodeKeyReused {
		reused.Details["differs"] = []string{"address"}
	}
	if err != nil {
		return accepted, err
	}
	if accepted.Fresh != nil {
		accepted.Fresh.ResendOf = original.ID
		accepted.Fresh.Deliveries[0].Resends = []notifier.ResendView{{At: accepted.Fresh.AcceptedAt, ResendOf: original.ID, By: r.By, Why: r.Why}}
	}
	// A replay is logged too, because the node may have crashed between the first call's commit and its record.
	stats.Action{Name: "resend", Tenant: r.Tenant, Target: original.ID.String(), By: r.By, Why: r.Why}.Log(e.log,
		slog.String("as", accepted.ID.String()), slog.Bool("address_given", r.Address != ""), slog.Bool("replayed", accepted.Replayed))
	return accepted, nil
}

func (e node) RecordRejection(tenant, apiKey, typ string, err *notifier.Error) {
	e.stats.RecordRejection(stats.Rejection{Tenant: tenant, APIKey: apiKey, Type: typ, TypeLabel: e.typeLabel(typ), Err: err})
}

func (e node) IsCopyRunning(ctx context.Context) (bool, error) {
	if e.cfg.RedisMonitor == nil || e.ledger.Shared == nil {
		return false, nil
	}
	return e.monitor.IsCopyRunning(ctx)
}

func (e node) PrepareResume(ctx context.Context, id string, force bool) error {
	if paused, err := e.pauses.IsActiveRewind(ctx, id); err != nil || !paused {
		return err
	}
	running, err := e.IsCopyRunning(ctx)
	if err != nil {
		return err
	}
	if running && !force {
		return &notifier.Error{Code: notifier.CodeStateConflict, Field: "force", Message: "another copy of this ledger is running with the same Redis, " +
			"and each would skip the messages that the other sends: give the staging copy its own Redis, or stop the old database or its nodes; " +
			"force the resume only if this ledger is production"}
	}
	if err := e.repair.PrepareResume(ctx, running, force); err != nil {
		return store.WriteError(err)
	}
	return nil
}

func (e node) Owner() ledger.Owner { return e.owner }

func (e node) Unwritten() int64 { return e.unwritten.Load() }

func (e node) RejectUntilReady() { e.startup.end() }

func (e node) RunJobs(ctx context.Context, jobs ...job.Job) {
	job.Run(ctx, e.health.Failures.RecordJob, jobs...)
}
