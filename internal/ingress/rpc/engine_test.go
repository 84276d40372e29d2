package rpc_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/webhook"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/operations"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/ledger/sqlite"
	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/templates"
)

var files = fstest.MapFS{
	"policies/note.yaml":             {Data: []byte("order: send_first\nexpires_after: 1h\nchannels: [{channel: webhook}]\ndata: {text: {required: true}}\n")},
	"policies/quiet.yaml":            {Data: []byte("order: claim_first\nchannels: [{channel: webhook, template: note}]\ndata: {text: {required: true}}\nquiet_hours: {from: '22:00', to: '07:00', zone: UTC}\n")},
	"policies/once.yaml":             {Data: []byte("order: claim_first\nchannels: [{channel: webhook}]\ndata: {text: {required: true}}\n")},
	"policies/numbers.yaml":          {Data: []byte("order: send_first\nexpires_after: 1h\nchannels: [{channel: webhook}]\ndata: {text: {required: true}}\n")},
	"policies/broken.yaml":           {Data: []byte("order: claim_first\nchannels: [{channel: webhook}]\ndata: {text: {required: true}}\n")},
	"policies/mail.yaml":             {Data: []byte("order: claim_first\nresend: any_address\nchannels: [{channel: email}]\n")},
	"policies/typed.yaml":            {Data: []byte("order: claim_first\nchannels: [{channel: webhook, template: note}]\nrequire_entity: true\ndata: {text: {type: number}}\n")},
	"templates/mail/email.yaml":      {Data: []byte("subject: Hello\ntext: Hello\n")},
	"templates/note/webhook.yaml":    {Data: []byte("body: {text: \"{{.text}}\", again: \"{{.text}}\"}\n")},
	"templates/once/webhook.yaml":    {Data: []byte("body: {text: \"{{.text}}\"}\n")},
	"templates/numbers/webhook.yaml": {Data: []byte("body: {text: \"{{.text}}\"}\n")},
	"templates/broken/webhook.yaml":  {Data: []byte("body: {text: \"{{index .text 1000}}\"}\n")},
}

// engineBackend completes an engine to a backend, for a server without an event feed.
type engineBackend struct {
	*delivery.Engine
	*operations.Service
}

func (engineBackend) Events(context.Context, string, string, int) (notifier.EventPage, error) {
	return notifier.EventPage{}, &notifier.Error{Code: notifier.CodeNotFound, Message: "the tenant has no event feed"}
}

func (engineBackend) AwaitCheck(context.Context)                          {}
func (engineBackend) AllowsAccount(string, notifier.Channel, string) bool { return true }

func newEngine(t *testing.T) engineBackend {
	t.Helper()
	ledger, err := sqlite.Open(t.Context(), filepath.Join(t.TempDir(), "ledger.db"))
	if err != nil {
		t.Fatal(err)
	}
	policies, problems := policy.Load(files, "policies")
	rendered, more := templates.Load(files, "templates")
	for _, p := range append(problems, more...) {
		if !p.Warning {
			t.Fatal(p)
		}
	}
	engine, err := delivery.New(delivery.Config{
		Ledger: ledger, Claims: claims.NewMemory(), Caps: caps.NewMemory(), Policies: policies, Templates: rendered, SoleOwner: true,
		Kinds:    map[notifier.Channel]channels.Kind{notifier.ChannelWebhook: webhook.Kind{}, notifier.ChannelEmail: mailKind{}},
		Accounts: map[notifier.Channel]map[string]delivery.Account{notifier.ChannelWebhook: {"out": {Channel: provider{}}}, notifier.ChannelEmail: {"main": {Channel: provider{}}}},
		Log:      slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- engine.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := errors.Join(<-ended, ledger.Close()); err != nil {
			t.Error(err)
		}
	})
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for {
		if _, err := engine.Ready(ctx); err == nil {
			return engineBackend{engine, engine.Operations()}
		}
		<-tick.C
	}
}

// mailKind is an email channel that accepts any address and content.
type mailKind struct{}

func (mailKind) Channel() notifier.Channel                          { return notifier.ChannelEmail }
func (mailKind) SendTimeout() time.Duration                         { return time.Second }
func (mailKind) CheckAddress(notifier.Address) error                { return nil }
func (mailKind) Prepare(f map[string]any) (notifier.Content, error) { return json.Marshal(f) }

// provider accepts every message. For addresses that end in "unknown", its response is lost.
type provider struct{}

func (provider) Send(_ context.Context, c *channels.Call) channels.Result {
	if err := c.Guard.Pass(); err != nil {
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate}
	}
	if strings.HasSuffix(c.Delivery.Address.Value, "unknown") {
		return channels.Result{Outcome: notifier.OutcomeUnknown, Reason: notifier.ReasonReplyLost}
	}
	return channels.Result{Outcome: notifier.OutcomeSent, ProviderStatus: "200"}
}

func (provider) Close() error { return nil }

// scriptedEngine wraps an engine. Accept fails with CODE for the idempotency key fail/CODE, and
// bulk actions echo their arguments.
type scriptedEngine struct{ engineBackend }

func (s scriptedEngine) Accept(ctx context.Context, req notifier.Request) (notifier.Accepted, error) {
	code, fails := strings.CutPrefix(req.Key, "fail/")
	if !fails {
		return s.Engine.Accept(ctx, req)
	}
	if code == "panic" {
		panic("injected failure")
	}
	return notifier.Accepted{}, &notifier.Error{Code: notifier.Code(code), Message: "injected failure", Err: errors.New("secret"),
		Details: map[string]any{calls.DetailRetryAfter: 2 * time.Second}}
}

func (s scriptedEngine) AcceptGroup(ctx context.Context, reqs []*notifier.Request) ([]notifier.Accepted, []error) {
	return testkit.AcceptEach(ctx, reqs, s.Accept)
}

func echoArguments(what ...any) (notifier.Acted, error) {
	return notifier.Acted{Done: 1, Already: 2, Redriven: 3, Refused: 4, Refusals: []notifier.Refusal{{Detail: fmt.Sprintf("%+v", what), Count: 4}}, Next: fmt.Sprintf("%+v", what)}, nil
}

func (scriptedEngine) CancelAll(_ context.Context, s notifier.Selection, by notifier.Cancellation) (notifier.Acted, error) {
	return echoArguments(s, by)
}

func (scriptedEngine) ResolveAll(_ context.Context, s notifier.Selection, r notifier.Resolution, again *notifier.Redrive) (notifier.Acted, error) {
	return echoArguments(s, r, *again)
}

func (scriptedEngine) RedriveAll(_ context.Context, s notifier.Selection, r notifier.Redrive) (notifier.Acted, error) {
	return echoArguments(s, r)
}
