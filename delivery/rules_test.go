package delivery

import (
	"context"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/typename"
	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/templates"
)

func loadPolicy(t *testing.T, name, body string) *policy.Set {
	t.Helper()
	set, problems := policy.Load(fstest.MapFS{"policies/" + name + ".yaml": {Data: []byte(body)}}, "policies")
	for _, p := range problems {
		if !p.Warning {
			t.Fatal(p)
		}
	}
	return set
}

// newEngineWithoutContent returns an engine for a test that sends nothing.
func newEngineWithoutContent(cfg Config) (*Engine, error) {
	cfg.Claims = claims.NewMemory()
	cfg.Templates = new(templates.Set)
	return New(cfg)
}

func TestAdopt(t *testing.T) {
	t.Parallel()
	const body = "order: send_first\nexpires_after: 1h\nchannels: [{channel: email}]\ntombstone: "
	e, err := newEngineWithoutContent(Config{Ledger: store.NewHandle(namesLedger{}), Policies: loadPolicy(t, "first", body+"20m\n"), PublicURL: "https://notify.example.com",
		Accounts: map[notifier.Channel]map[string]Account{notifier.ChannelEmail: {"main": {}}}})
	if err != nil {
		t.Fatal(err)
	}
	want := func(known, unknown string, tombstone string) {
		t.Helper()
		if e.typeLabel(known) != known || e.typeLabel(unknown) != "unknown" || e.monitor.Retention.Tombstone().String() != tombstone {
			t.Errorf("got %s, %s and %s, want %s, unknown and %s", e.typeLabel(known), e.typeLabel(unknown), e.monitor.Retention.Tombstone(), known, tombstone)
		}
	}
	want("first", "second", "20m0s")
	if err := e.Adopt(t.Context(), loadPolicy(t, "second", body+"30m\n"), new(templates.Set)); err != nil {
		t.Fatal(err)
	}
	want("second", "first", "30m0s")
	// This engine has no secret for unsubscribe links.
	err = e.Adopt(t.Context(), loadPolicy(t, "third", body+"40m\nunsubscribe: true\n"), new(templates.Set))
	if err == nil || !strings.Contains(err.Error(), "third") {
		t.Errorf("got %v, want an error that names the type", err)
	}
	for change, accounts := range map[string]map[string]Account{
		"a removal":    {"other": {}},
		"a new backup": {"main": {Failover: channels.FailoverConfig{To: "other"}}, "other": {}},
	} {
		_, err = PrepareReload(t.Context(), e, loadPolicy(t, "fourth", body+"50m\n"), new(templates.Set), map[notifier.Channel]map[string]Account{notifier.ChannelEmail: accounts})
		if err == nil || !strings.Contains(err.Error(), "email.main") || len(e.accounts()) != 1 {
			t.Errorf("%s: got %v and %d accounts, want an error that names the account, and no change", change, err, len(e.accounts()))
		}
	}
	want("second", "third", "30m0s")
	// The tombstone retention period does not shrink, because accepted deliveries keep their original settings.
	if err := e.Adopt(t.Context(), loadPolicy(t, "fifth", body+"15m\n"), new(templates.Set)); err != nil {
		t.Fatal(err)
	}
	want("fifth", "second", "30m0s")
}

// namesLedger is a ledger that has only the methods that a reload calls.
type namesLedger struct{ store.Database }

func (namesLedger) RecordNames(context.Context, typename.Config, []ledger.AccountSender) error {
	return nil
}

func (namesLedger) TypeHistory(context.Context) (typename.History, error) {
	return typename.NewHistory(), nil
}
