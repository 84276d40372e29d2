package webhook

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/provider/tunnel/tunneltest"
)

func TestLookup_ThroughAProxy(t *testing.T) {
	t.Parallel()
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) }))
	defer receiver.Close()
	addr := receiver.Listener.Addr().String()
	lookup := func(handler http.Handler) (bool, error) {
		proxy := httptest.NewServer(handler)
		defer proxy.Close()
		cfg := loopbackConfig()
		cfg.LookupURL, cfg.Proxy = receiver.URL+"/{id}", proxy.URL
		found, err := newSender(t, cfg).Lookup(t.Context(), &notifier.Delivery{EffectKey: "e"}, time.Now())
		return found.Sent, err
	}
	if sent, err := lookup(&tunneltest.Proxy{Routes: map[string]string{addr: addr}}); err != nil || !sent {
		t.Errorf("got %t, %v; want the message found", sent, err)
	}
	// A 404 from the proxy must be an error. Treating it as "webhook not received" would cause a duplicate.
	if sent, err := lookup(http.NotFoundHandler()); err == nil {
		t.Errorf("404 from the proxy: got %t, want an error", sent)
	}
}
