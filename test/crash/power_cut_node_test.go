package crash

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/webhook"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/policy"
	"github.com/notifier/notifier/templates"
)

// pausableTypes are the types of an inProcessNode that exist only to be paused.
var pausableTypes = []string{"news", "offers", "surveys", "tips"}

// inProcessNode is the real HTTP handler and engine. It has one message type for each order, named after the order.
type inProcessNode struct {
	t       *testing.T
	handler http.Handler
	stop    func()
}

func startInProcess(t *testing.T, ledger *sqlite.Ledger, provider acceptingProvider) *inProcessNode {
	t.Helper()
	files := fstest.MapFS{}
	addType := func(name string, order notifier.Order) {
		const terms = "\nexpires_after: 24h\nchannels: [webhook]\nretry: {initial: 50ms, max: 100ms}\n"
		files["policies/"+name+".yaml"] = &fstest.MapFile{Data: []byte("order: " + order + terms)}
		files["templates/"+name+"/webhook.yaml"] = &fstest.MapFile{Data: []byte("body: {text: hello}\n")}
	}
	addType("claim_first", notifier.OrderClaimFirst)
	addType("send_first", notifier.OrderSendFirst)
	for _, name := range pausableTypes {
		addType(name, notifier.OrderClaimFirst)
	}
	policies, problems := policy.Load(files, "policies")
	content, more := templates.Load(files, "templates")
	for _, p := range append(problems, more...) {
		if !p.Warning {
			t.Fatal(p)
		}
	}
	engine, err := delivery.New(delivery.Config{
		Ledger: store.NewHandle(ledger), Claims: claims.NewMemory(), Policies: policies, Templates: content,
		Kinds:     map[notifier.Channel]channels.Kind{notifier.ChannelWebhook: webhook.Kind{}},
		Accounts:  map[notifier.Channel]map[string]delivery.Account{notifier.ChannelWebhook: {"out": {Channel: provider}}},
		SoleOwner: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- engine.Run(ctx) }()
	testkit.Eventually(t, "the engine is ready", func() bool {
		_, err := engine.Ready(ctx)
		return err == nil
	})
	return &inProcessNode{t: t, handler: e2e.NewEngineHandler(engine, nil), stop: func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}}
}

// call makes a request that must succeed, and returns the response's body. It calls onStatus when the response begins.
func (n *inProcessNode) call(method, path, body string, onStatus func()) []byte {
	request := httptest.NewRequest(method, "http://127.0.0.1"+path, strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	response := httptest.NewRecorder()
	n.handler.ServeHTTP(&statusHook{ResponseWriter: response, onStatus: onStatus}, request)
	if response.Code/100 != 2 {
		n.t.Errorf("%s %s: got %d %s", method, path, response.Code, response.Body)
	}
	return response.Body.Bytes()
}

// statusHook is a ResponseWriter that calls a function before it writes the status.
type statusHook struct {
	http.ResponseWriter
	onStatus func()
}

func (w *statusHook) WriteHeader(status int) {
	w.onStatus()
	w.ResponseWriter.WriteHeader(status)
}

// acceptingProvider is a channel that accepts every request, and is called with its recipient.
type acceptingProvider func(recipient string)

func (receive acceptingProvider) Send(_ context.Context, c *channels.Call) channels.Result {
	if err := c.Guard.Pass(); err != nil {
		return channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonGate}
	}
	receive(c.Delivery.Recipient)
	return channels.Result{Outcome: notifier.OutcomeSent, ProviderStatus: "200"}
}

func (acceptingProvider) Close() error { return nil }
