package email_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/internal/provider/tunnel/tunneltest"
)

func TestSend_FetchesTokensThroughAProxy(t *testing.T) {
	t.Parallel()
	s := startServer(t)
	endpoint := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"access_token": %q, "token_type": "Bearer"}`, s.Files().SMTPPassword)
	}))
	defer endpoint.Close()
	addr := endpoint.Listener.Addr().String()
	for want, routes := range map[notifier.Outcome]map[string]string{notifier.OutcomeSent: {addr: addr}, notifier.OutcomeNotSent: nil} {
		handler := &tunneltest.Proxy{Routes: routes}
		proxy := httptest.NewServer(handler)
		defer proxy.Close()
		cfg := simulatedAccount(s)
		cfg.SMTP, cfg.AllowPrivate, cfg.Proxy = "smtp://"+s.Files().SMTPUser+"@"+s.SMTPAddr(), true, proxy.URL
		cfg.OAuth = email.OAuthConfig{TokenURL: endpoint.URL, ClientID: "app", ClientSecret: "secret"}
		sender := openSender(t, cfg)
		defer sender.Close()
		if got := sendAttempt(t, sender, smallDelivery(t), 2*time.Minute, nil); got.Outcome != want || !slices.Equal(handler.Targets(), []string{addr}) {
			t.Errorf("got %+v after CONNECT to %v; want %v after one CONNECT to the token endpoint", got, handler.Targets(), want)
		}
	}
}
