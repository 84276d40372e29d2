// Package names keeps the ledger's record of type names and senders in step with a node's configuration, and supplies the
// renames that other nodes and earlier configurations have declared. Package typename has the rule.
package names

import (
	"context"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/provider/adapter"
	"github.com/notifier/notifier/internal/storage/job"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/typename"
)

const (
	// maxAge is how long a node may miss another node's change to the renames of a type that it already knows.
	maxAge = time.Second
	// recordTimeout limits how long Record may delay a start or reload.
	recordTimeout = 3 * time.Second
)

// Registry is safe for concurrent use.
type Registry struct {
	ledger     *store.Ledger
	configured func() *request.Rules
	log        *slog.Logger

	// syncing is a semaphore for writing and reading the ledger, so that concurrent attempts share one read.
	syncing chan struct{}
	// wanted holds the names of the latest configuration. It equals recorded once the ledger has them.
	wanted, recorded atomic.Pointer[names]
	latest           atomic.Pointer[snapshot]
	merged           atomic.Pointer[mergedRules]
}

// names is what the ledger must know of a configuration.
type names struct {
	types   typename.Config
	senders map[ledger.AccountSender]bool
}

// snapshot is the ledger's history as of readAt or later.
type snapshot struct {
	readAt   time.Time
	types    map[string]bool
	declared *map[string][]string // the pointer changes only with the content
	possible map[string][]string
}

// mergedRules caches the result of Rules for its two inputs.
type mergedRules struct {
	configured, result *request.Rules
	declared           *map[string][]string
}

// New returns a Registry. configured returns the node's active rules.
func New(l *store.Ledger, configured func() *request.Rules, log *slog.Logger) *Registry {
	r := &Registry{ledger: l, configured: configured, log: log, syncing: make(chan struct{}, 1)}
	r.latest.Store(&snapshot{declared: new(map[string][]string{})})
	return r
}

func namesOf(rules *request.Rules) *names {
	n := &names{types: typename.Config{}, senders: map[ledger.AccountSender]bool{}}
	for _, typ := range rules.Policies.Types() {
		p := rules.Policies.Policy(typ)
		n.types[typ] = typename.Policy{RenamedFrom: p.RenamedFrom, Stated: p.StatesRenames(), SignIn: p.SignIn, Links: p.Unsubscribe}
	}
	for ch, accounts := range rules.Accounts {
		for name, account := range accounts {
			target, ok := account.(adapter.ReplyTarget)
			if !ok {
				continue
			}
			if sender, _ := target.ReplySender(); sender != "" {
				n.senders[ledger.AccountSender{Channel: ch, Account: name, Sender: sender}] = true
			}
		}
	}
	return n
}

// Record stores the names in rules, unless this node has already stored the same. Call it before the rules take effect, so
// that other nodes know a new type when they lease it. If the ledger is unavailable, Job and Refresh retry.
func (r *Registry) Record(ctx context.Context, rules *request.Rules) {
	next := namesOf(rules)
	if reflect.DeepEqual(next, r.wanted.Load()) {
		return
	}
	r.wanted.Store(next)
	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	if err := r.Refresh(ctx, ""); err != nil {
		r.log.Warn("type names not recorded yet", "err", err)
	}
}

// Job returns the job that repeats a failed Record.
func (r *Registry) Job() job.Job {
	return job.Job{Name: "write of type names", Interval: time.Second, Run: job.SingleBatch(func(ctx context.Context) error {
		if r.isRecorded() {
			return nil
		}
		return r.Refresh(ctx, "")
	})}
}

func (r *Registry) isRecorded() bool { return r.wanted.Load() == r.recorded.Load() }

// Refresh brings Rules and PossibleRenames up to date. typ is the type of a leased delivery, or "". The commit that
// first records a type also has its renames, so a node never sends another node's new type without them.
func (r *Registry) Refresh(ctx context.Context, typ string) error {
	called := time.Now()
	isCurrent := func() bool {
		s := r.latest.Load()
		_, known := s.types[typ]
		isRecent := (known || typ == "") && called.Sub(s.readAt) < maxAge
		return r.isRecorded() && (isRecent || s.readAt.After(called))
	}
	if isCurrent() {
		return nil
	}
	select {
	case r.syncing <- struct{}{}:
		defer func() { <-r.syncing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if isCurrent() {
		return nil
	}
	return r.writeAndRead(ctx)
}

func (r *Registry) writeAndRead(ctx context.Context) error {
	wanted := r.wanted.Load()
	if wanted != r.recorded.Load() {
		if err := r.ledger.RecordNames(ctx, wanted.types, slices.Collect(maps.Keys(wanted.senders))); err != nil {
			return err
		}
	}
	s := &snapshot{readAt: time.Now(), declared: r.latest.Load().declared}
	history, err := r.ledger.TypeHistory(ctx)
	if err != nil {
		return err
	}
	s.types = history.Types
	s.possible = history.FormerNames(false)
	if declared := history.FormerNames(true); !maps.EqualFunc(declared, *s.declared, slices.Equal) {
		s.declared = &declared
	}
	r.latest.Store(s)
	if r.recorded.Swap(wanted) != wanted {
		r.warnOfRememberedRenames(wanted.types, *s.declared)
	}
	return nil
}

// warnOfRememberedRenames logs the renames that still apply to a type whose policy no longer has renamed_from.
func (r *Registry) warnOfRememberedRenames(types typename.Config, declared map[string][]string) {
	for typ, former := range declared {
		if p, configured := types[typ]; configured && !p.Stated {
			r.log.Warn("type still shares the suppressions of its former names: to end that, set renamed_from: [] in its policy",
				"type", typ, "former", former)
		}
	}
}

// Rules returns the node's active rules, whose policies also have the declared renames that the ledger remembers.
func (r *Registry) Rules() *request.Rules {
	configured := r.configured()
	declared := r.latest.Load().declared
	if len(*declared) == 0 {
		return configured
	}
	if m := r.merged.Load(); m != nil && m.configured == configured && m.declared == declared {
		return m.result
	}
	result := *configured
	result.Policies = configured.Policies.WithFormerNames(*declared)
	r.merged.Store(&mergedRules{configured: configured, declared: declared, result: &result})
	return &result
}

// PossibleRenames returns, by type, the removed types that it may have replaced without declaring it. The caller must not
// modify the result.
func (r *Registry) PossibleRenames() map[string][]string { return r.latest.Load().possible }
