package email_test

import (
	"context"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/internal/provider/latepermit"
	"github.com/notifier/notifier/internal/testkit/mailserver"
)

// A drain that ends during the wait for the permit is no failure of the mail server.
func TestSend_CancelledDuringPermit(t *testing.T) {
	t.Parallel()
	server := mailserver.Start(t, mailserver.Config{})
	sender, err := email.New(email.Config{SMTP: "smtp://" + server.Addr(), TLS: "none", From: "shop@example.com"})
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close()
	drained, cancel := context.WithCancel(t.Context())
	cancel()
	ctx := latepermit.With(t.Context(), func() (context.Context, error) { return drained, nil })
	d := &notifier.Delivery{Address: notifier.Address{Value: "ann@example.com"}, Content: notifier.Content(`{"subject": "Hi", "text": "Hello"}`)}
	res := sender.Send(ctx, &channels.Call{Delivery: d, Guard: new(channels.Guard)})
	if res.Outcome != notifier.OutcomeNotSent || res.Reason != notifier.ReasonGate {
		t.Errorf("got %+v, want not_sent with the reason gate", res)
	}
}
