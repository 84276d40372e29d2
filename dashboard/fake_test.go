package dashboard_test

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/dashboard"
	"github.com/notifier/notifier/examples"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/fanout"
	"github.com/notifier/notifier/policy"
)

// fake is an engine that returns fixed data and records actions.
type fake struct {
	mu            sync.Mutex
	notifications []*notifier.Notification
	contents      map[notifier.DeliveryID]notifier.Content
	tallies       []notifier.Tally
	toSettle      []notifier.ToSettle
	accounts      []notifier.AccountView
	pauses        []notifier.Pause
	suppressions  []notifier.Suppression
	fanouts       []fanout.Fanout
	degraded      []string
	backlog       []notifier.Backlog
	policies      *policy.Set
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

func (f *fake) Ready(context.Context) ([]string, error) { return f.degraded, f.broken }

func (f *fake) Tallies(ctx context.Context, tenant string, _ time.Time, _ time.Duration) ([]notifier.Tally, error) {
	if tenant != calls.DefaultTenant {
		return nil, nil
	}
	return f.tallies, f.simulateRead(ctx)
}

func (f *fake) ToSettle(ctx context.Context, _ string) ([]notifier.ToSettle, error) {
	return f.toSettle, f.simulateRead(ctx)
}

func (f *fake) Content(ctx context.Context, _ string, id notifier.DeliveryID) (notifier.Content, error) {
	err := f.simulateRead(ctx)
	if c, ok := f.contents[id]; ok || err != nil {
		return c, err
	}
	return nil, &notifier.Error{Code: notifier.CodeNotFound, Message: "there is no content any more"}
}

func (f *fake) Late(ctx context.Context, _ time.Duration) ([]notifier.Backlog, error) {
	return f.backlog, f.simulateRead(ctx)
}

func (f *fake) AccountViews() []notifier.AccountView { return f.accounts }
func (f *fake) Policies() *policy.Set                { return f.policies }

func (f *fake) Pause(_ context.Context, p notifier.Pause) (notifier.Pause, error) {
	f.record("pause " + p.Type + string(p.Channel) + p.Account + " by " + p.By + ": " + p.Why)
	p.ID, p.Since = notifier.PausePrefix+"new", time.Now()
	f.pauses = append(f.pauses, p)
	return p, nil
}

func (f *fake) Resume(_ context.Context, id, by, why string) (notifier.Pause, error) {
	f.record("resume " + id + " by " + by + ": " + why)
	at := slices.IndexFunc(f.pauses, func(p notifier.Pause) bool { return p.ID == id })
	if at < 0 {
		return notifier.Pause{}, &notifier.Error{Code: notifier.CodeNotFound, Message: "there is no such pause"}
	}
	p := f.pauses[at]
	f.pauses = slices.Delete(f.pauses, at, at+1)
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

func (f *fake) Backlog(ctx context.Context) ([]notifier.Backlog, error) { return f.Late(ctx, 0) }

// fakeSuppressor and fakeFanouts implement only reads. The browser test covers the actions.
type fakeSuppressor struct {
	calls.Suppressor
	f *fake
}

func (s fakeSuppressor) Suppressions(ctx context.Context, _ notifier.SuppressionFilter) ([]notifier.Suppression, error) {
	return s.f.suppressions, s.f.simulateRead(ctx)
}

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

func (s fakeFanouts) Progress(ctx context.Context, _ *fanout.Fanout) (*fanout.Progress, error) {
	if err := s.f.simulateRead(ctx); err != nil {
		return nil, err
	}
	return &fanout.Progress{Recipients: 1000, Counts: map[notifier.State]int{notifier.StateSent: 600, notifier.StatePending: 400}}, nil
}

func (f *fake) config(keys ...calls.Key) dashboard.Config {
	desk := calls.NewService(calls.Config{Reader: f, Searcher: f, Health: f, Pauser: f, Canceller: f, Resolver: f, Redriver: f,
		Suppressor: fakeSuppressor{f: f}, Fanouts: fakeFanouts{f: f},
		Ring: calls.NewKeyring(keys), Log: slog.New(slog.DiscardHandler)})
	return dashboard.Config{Desk: desk, Tallier: f, Settler: f, Archive: f, Accounts: f, Queue: f, Policies: f,
		Secret: []byte("the same on all nodes"), Log: slog.New(slog.DiscardHandler)}
}
