package sms_test

import (
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/provider/tunnel/tunneltest"
)

func TestLookup_ThroughAProxy(t *testing.T) {
	t.Parallel()
	s := startProvider(t)
	d, since := newDelivery(t, "+15555550100", "Code 123"), time.Now()
	sendAttempt(t, openWithConfig(t, simulatedAccount(s)), d, 1)

	addr := strings.TrimPrefix(s.HTTPURL(), "http://")
	handler := &tunneltest.Proxy{Routes: map[string]string{addr: addr}}
	proxy := httptest.NewServer(handler)
	defer proxy.Close()
	cfg := simulatedAccount(s)
	cfg.Proxy = proxy.URL
	if found, err := openWithConfig(t, cfg).Lookup(t.Context(), d, since); err != nil || !found.Sent || len(handler.Targets()) == 0 {
		t.Errorf("got %+v, %v after CONNECT to %v; want the message found through the proxy", found, err, handler.Targets())
	}
}
