package dashboard_test

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/examples"
	"github.com/notifier/notifier/internal/engine/account"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/admin"
	"github.com/notifier/notifier/internal/engine/events"
	"github.com/notifier/notifier/internal/engine/failing"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/status"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/tally"
	"github.com/notifier/notifier/internal/storage/waiting"
	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/templates"
)

// fake is an engine that returns fixed data and records actions.
type fake struct {
	calls.Backend // nil: the tests with a real server cover the other calls

	mu            sync.Mutex
	notifications []*notifier.Notification
	contents      map[notifier.DeliveryID]notifier.Content
	tallies       []ledger.Tally
	unresolved    []ledger.UnresolvedGroup
	accounts      []alarm.AccountView
	pauses        []notifier.Pause
	resumeErr     error
	suppressions  []notifier.Suppression
	fanouts       []fanout.Fanout
	degraded      []status.Problem
	backlog       []ledger.Backlog
	policies      *policy.Set
	// waiting holds the counts of each account, by CHANNEL.NAME.
	waiting map[string][]waiting.Count
	// broken is the error that all reads return.
	broken error
	// slow delays all reads except those of notifications.
	slow time.Duration
	// acts describes the recorded actions.
	acts []string
	next uint16
}

func newFake(t testing.TB) *fake {
	t.Helper()
	set, problems := policy.Load(examples.Files(), examples.Policies)
	for _, p := range problems {
		if !p.Warning {
			t.Fatal(p)
		}
	}
	return &fake{policies: set, contents: map[notifier.DeliveryID]notifier.Content{}}
}

func (f *fake) record(words string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.acts = append(f.acts, words)
}

func (f *fake) recordedActions() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.acts)
}

// addNotification stores a notification and fills in its derived fields.
func (f *fake) addNotification(n notifier.Notification, deliveries ...notifier.DeliveryState) *notifier.Notification {
	f.next++
	n.ID = notifier.NewID(n.AcceptedAt, f.next, [8]byte{})
	n.Tenant, n.Counts = calls.DefaultTenant, map[notifier.State]int{}
	n.Key = cmp.Or(n.Key, n.Type+"/"+n.Recipient)
	n.Deliveries = deliveries
	if n.ExpiresAt.IsZero() {
		n.ExpiresAt = n.AcceptedAt.Add(24 * time.Hour)
	}
	if p := f.policies.Policy(n.Type); p != nil {
		n.Order = p.Order
	}
	for i := range deliveries {
		deliveries[i].ID = notifier.DeliveryID{Notification: n.ID, Ordinal: uint16(i)}
		n.Counts[deliveries[i].State]++
		if all := deliveries[i].Attempts; len(all) > 0 && deliveries[i].State.Finished() {
			deliveries[i].EndedAt = *all[len(all)-1].FinishedAt
		}
	}
	n.State = notifier.Summarize(n.Counts)
	f.notifications = append(f.notifications, &n)
	return &n
}

func (f *fake) find(tenant string, ok func(*notifier.Notification) bool) (*notifier.Notification, error) {
	if f.broken != nil {
		return nil, f.broken
	}
	for _, n := range f.notifications {
		if n.Tenant == tenant && ok(n) {
			return n, nil
		}
	}
	return nil, &notifier.Error{Code: notifier.CodeNotFound, Message: "there is no such notification"}
}

func (f *fake) Notification(_ context.Context, tenant string, id notifier.ID) (*notifier.Notification, error) {
	return f.find(tenant, func(n *notifier.Notification) bool { return n.ID == id })
}

func (f *fake) ByKey(_ context.Context, tenant, key string) (*notifier.Notification, error) {
	return f.find(tenant, func(n *notifier.Notification) bool { return n.Key == key })
}

func (f *fake) Search(_ context.Context, s notifier.Search) (page notifier.Page, err error) {
	for _, n := range slices.Backward(f.notifications) {
		matches := slices.ContainsFunc(n.Deliveries, func(d notifier.DeliveryState) bool {
			return (s.State == "" || s.State == d.State) && (s.Reason == "" || s.Reason == d.Reason) && (s.Channel == "" || s.Channel == d.Channel)
		})
		if matches && s.OfType(n.Type) && s.Address == "" && (s.Recipient == "" || s.Recipient == n.Recipient) && !n.AcceptedAt.Before(s.Since) && (s.Until.IsZero() || n.AcceptedAt.Before(s.Until)) {
			page.IDs = append(page.IDs, n.ID)
		}
	}
	return page, f.broken
}

// simulateRead simulates the latency and failure of a ledger query.
func (f *fake) simulateRead(ctx context.Context) error {
	select {
	case <-time.After(f.slow):
		return f.broken
	case <-ctx.Done():
		return ctx.Err()
	}
}

func degradations(kinds ...*status.Kind) (problems []status.Problem) {
	for _, kind := range kinds {
		problems = append(problems, status.New(kind, status.Subject{}))
	}
	return problems
}

func (f *fake) Problems() []status.Problem {
	views := map[account.Key]alarm.AccountView{}
	for _, v := range f.accounts {
		views[account.Key{Channel: v.Channel, Name: v.Name}] = v
	}
	return slices.Concat(f.degraded, status.OfAccounts(maps.All(views)))
}

func (f *fake) CheckReady() error                                 { return f.broken }
func (*fake) AwaitCheck(context.Context)                          {}
func (*fake) AllowsAccount(string, notifier.Channel, string) bool { return true }
func (*fake) LedgerTime() time.Time                               { return time.Now() }

func (*fake) DescribeUnknownAccount(string, notifier.Channel, string) string { return "" }
func (*fake) DescribeInvalidAddress(notifier.Channel, string) string         { return "" }

func (*fake) CapUsage(context.Context, notifier.CapQuery) ([]notifier.CapUsage, error) {
	return nil, nil
}

func (*fake) Resend(context.Context, request.Resend) (notifier.Accepted, error) {
	return notifier.Accepted{}, &notifier.Error{Code: notifier.CodeStateConflict, Message: "the policy does not allow resends"}
}

func (f *fake) Notifications(ctx context.Context, tenant string, ids []notifier.ID) (all []*notifier.Notification, _ error) {
	for _, id := range ids {
		n, err := f.Notification(ctx, tenant, id)
		if e, ok := errors.AsType[*notifier.Error](err); ok && e.Code == notifier.CodeNotFound {
			continue
		}
		if err != nil {
			return nil, err
		}
		all = append(all, n)
	}
	return all, nil
}

func (f *fake) Tallies(ctx context.Context, series tally.Series, _ time.Time, _ time.Duration) ([]ledger.Tally, error) {
	if series != tally.Activity(calls.DefaultTenant) {
		return nil, nil
	}
	return f.tallies, f.simulateRead(ctx)
}

func (f *fake) Content(ctx context.Context, _ string, id notifier.DeliveryID) (notifier.Content, error) {
	err := f.simulateRead(ctx)
	if c, ok := f.contents[id]; ok || err != nil {
		return c, err
	}
	return nil, &notifier.Error{Code: notifier.CodeNotFound, Message: "there is no content any more"}
}

func (f *fake) Backlog(ctx context.Context) ([]ledger.Backlog, error) {
	return f.backlog, f.simulateRead(ctx)
}

func (f *fake) AccountViews() []alarm.AccountView { return f.accounts }
func (f *fake) Policies() *policy.Set             { return f.policies }

func (f *fake) Pause(p notifier.Pause) (notifier.Pause, error) {
	f.record("pause " + p.Type + string(p.Channel) + p.Account + " by " + p.By + ": " + p.Why)
	p.ID, p.Since = notifier.PausePrefix+"new"+strconv.Itoa(len(f.pauses)), time.Now()
	f.pauses = append(f.pauses, p)
	return p, nil
}

func (f *fake) PrepareResume(_ context.Context, _ string, force bool) error {
	if force {
		return nil
	}
	return f.resumeErr
}

func (f *fake) Resume(id, by, why string) (notifier.Pause, error) {
	f.record("resume " + id + " by " + by + ": " + why)
	at := slices.IndexFunc(f.pauses, func(p notifier.Pause) bool { return p.ID == id })
	if at < 0 {
		return notifier.Pause{}, &notifier.Error{Code: notifier.CodeNotFound, Message: "there is no such pause"}
	}
	p := f.pauses[at]
	p.EndedBy = by
	f.pauses = slices.Delete(slices.Clone(f.pauses), at, at+1)
	return p, nil
}

func (f *fake) Pauses(ctx context.Context) ([]notifier.Pause, error) {
	return f.pauses, f.simulateRead(ctx)
}
func (f *fake) PausesEnded(context.Context, time.Time) ([]notifier.Pause, error) {
	return nil, f.broken
}

func (f *fake) Cancel(ctx context.Context, tenant string, id notifier.ID, by notifier.Cancellation) (*notifier.Notification, error) {
	f.record("cancel by " + by.By + ": " + by.Why)
	return f.Notification(ctx, tenant, id)
}

func (*fake) CountReplacing(context.Context, string, []notifier.DeliveryID) int { return 0 }

func (f *fake) CancelAll(context.Context, notifier.Selection, notifier.Cancellation) (a notifier.Acted, err error) {
	return a, nil
}

func (f *fake) delivery(id notifier.DeliveryID) *notifier.DeliveryState {
	for _, n := range f.notifications {
		if n.ID == id.Notification {
			return &n.Deliveries[id.Ordinal]
		}
	}
	return nil
}

func (f *fake) Resolve(_ context.Context, _ string, r notifier.Resolution) (*notifier.DeliveryState, bool, error) {
	word := "not sent"
	if r.Sent {
		word = "sent"
	}
	if r.Force {
		word += " by force"
	}
	f.record("resolve as " + word + ": " + r.Why)
	return f.delivery(r.ID), false, nil
}

func (f *fake) ResolveAll(ctx context.Context, s notifier.Selection, r notifier.Resolution, again *notifier.Redrive) (a notifier.Acted, err error) {
	for _, id := range f.selectDeliveries(s) {
		r.ID = id
		_, _, err = f.Resolve(ctx, s.Tenant, r)
		if a.Done++; again != nil {
			a.Redriven++
		}
	}
	return a, err
}

// selectDeliveries returns the deliveries that a bulk action applies to.
func (f *fake) selectDeliveries(s notifier.Selection) (ids []notifier.DeliveryID) {
	for _, n := range f.notifications {
		for i := range n.Deliveries {
			if n.Type == s.Type && s.Picks(&n.Deliveries[i]) {
				ids = append(ids, n.Deliveries[i].ID)
			}
		}
	}
	return ids
}

func (f *fake) Redrive(_ context.Context, _ string, r notifier.Redrive) (*notifier.DeliveryState, bool, error) {
	f.record("redrive: " + r.Why)
	return f.delivery(r.ID), false, nil
}

func (f *fake) RedriveAll(ctx context.Context, s notifier.Selection, r notifier.Redrive) (a notifier.Acted, err error) {
	for _, id := range f.selectDeliveries(s) {
		r.ID = id
		_, _, err = f.Redrive(ctx, s.Tenant, r)
		a.Done++
	}
	return a, err
}

func (f *fake) SearchSuppressions(ctx context.Context, _ notifier.SuppressionFilter, _ []string) ([]notifier.Suppression, error) {
	return f.suppressions, f.simulateRead(ctx)
}

// fakeFanouts cannot create fan-outs.
type fakeFanouts struct {
	calls.Fanouts
	f *fake
}

func (s fakeFanouts) Recent(ctx context.Context, _ string, _ int) ([]fanout.Fanout, error) {
	return slices.Clone(s.f.fanouts), s.f.simulateRead(ctx)
}

func (s fakeFanouts) Find(_ context.Context, _, id string) (*fanout.Fanout, error) {
	for _, f := range s.f.fanouts {
		if f.ID == id {
			return &f, nil
		}
	}
	return nil, nil
}

func (s fakeFanouts) Cancel(f *fanout.Fanout, _ notifier.Cancellation) error {
	i := slices.IndexFunc(s.f.fanouts, func(stored fanout.Fanout) bool { return stored.ID == f.ID })
	s.f.fanouts[i].CancelledAt = time.Now()
	return nil
}

func (s fakeFanouts) Progress(ctx context.Context, _ *fanout.Fanout) (*fanout.Progress, error) {
	if err := s.f.simulateRead(ctx); err != nil {
		return nil, err
	}
	return &fanout.Progress{Recipients: 1000, Counts: map[notifier.State]int{notifier.StateSent: 600, notifier.StatePending: 400}}, nil
}

// fakeInspector has no addresses, previews or templates.
type fakeInspector struct {
	dashboard.Inspector
	f *fake
}

func (fakeInspector) Inspect(context.Context, string, *notifier.DeliveryState) (admin.Details, error) {
	return admin.Details{}, nil
}

func (fakeInspector) Versions(context.Context, *notifier.Notification) ([]admin.Version, error) {
	return nil, nil
}

func (fakeInspector) Preview(context.Context, string, string, notifier.DeliveryID) (string, notifier.Content, error) {
	return "", nil, nil
}

func (fakeInspector) SampleMember(context.Context, *fanout.Fanout) (*notifier.Notification, bool, error) {
	return nil, false, nil
}

func (i fakeInspector) Rules() *request.Rules {
	return &request.Rules{Policies: i.f.policies, Templates: &templates.Set{}}
}

func (i fakeInspector) SearchUnresolved(ctx context.Context, _ string) (admin.UnresolvedGroups, error) {
	return admin.UnresolvedGroups{Groups: i.f.unresolved}, i.f.simulateRead(ctx)
}

func (i fakeInspector) CountSelected(_ context.Context, _ string, f notifier.Filter) (c admin.Count, _ error) {
	for _, g := range i.f.unresolved {
		if g.Type == f.Type && g.State == f.State && g.Reason == f.Reason && !g.Hour.Before(f.EndedSince) && g.Hour.Before(f.EndedUntil) {
			c.Deliveries += int(g.Count)
			c.Latest = f.EndedUntil.Add(-time.Microsecond)
		}
	}
	return c, nil
}

func (i fakeInspector) CountWaiting(ctx context.Context, ch notifier.Channel, account string) ([]waiting.Count, error) {
	return i.f.waiting[string(ch)+"."+account], i.f.simulateRead(ctx)
}

func (fakeInspector) CountSlow(context.Context, time.Duration) ([]waiting.Slow, error) {
	return nil, nil
}

type noEventFeed struct{}

func (noEventFeed) Status(context.Context, string) (events.Status, error) {
	return events.Status{}, &notifier.Error{Code: notifier.CodeNotFound, Message: "the tenant has no event feed"}
}

// fakeSessions holds the digests of revoked sessions.
type fakeSessions struct{ revoked sync.Map }

func (s *fakeSessions) SessionRevoked(_ context.Context, digest [32]byte) (bool, error) {
	_, ok := s.revoked.Load(digest)
	return ok, nil
}

func (s *fakeSessions) RevokeSession(_ context.Context, digest [32]byte, _ time.Time) error {
	s.revoked.Store(digest, true)
	return nil
}

func (f *fake) config(keys ...calls.Key) dashboard.Config {
	log := slog.New(slog.DiscardHandler)
	service := calls.NewService(calls.Config{Backend: f, Health: f, Fanouts: fakeFanouts{f: f},
		Ring: calls.NewKeyring(keys), Limits: calls.NewLimits(), Registerer: prometheus.NewRegistry(), Log: log})
	return dashboard.Config{Calls: service, Engine: f, Inspector: fakeInspector{f: f}, Events: noEventFeed{}, Sessions: &fakeSessions{},
		Secret: []byte("the same on all nodes"), Log: log}
}

// talliedEngine is an engine with other tallies.
type talliedEngine struct {
	dashboard.Engine
	source failing.Tallier
}

func (e talliedEngine) Tallies(ctx context.Context, series tally.Series, since time.Time, step time.Duration) ([]ledger.Tally, error) {
	return e.source.Tallies(ctx, series, since, step)
}
