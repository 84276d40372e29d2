package features

import (
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/client/outbox"
	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// A string that nearly fills a request arrives whole through every way to send.
func TestAccept_LongString(t *testing.T) {
	t.Parallel()
	source := relaytest.NewPostgres(t)
	arrived := make(chan simulate.Entry, 10)
	sim := e2e.StartProvidersWith(t, simulate.Config{Arrived: func(e simulate.Entry) { arrived <- e }})
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)})
	e2e.ListenForGRPC(t, dir)
	s := e2e.NewServer(t, testkit.Binary(t), dir)
	s.Start()
	api, err := client.New(client.Config{URL: s.URL()})
	e2e.RequireNoError(t, err)

	const paragraphs = 25_000
	text := strings.Repeat("<p>T~a</p>", paragraphs)
	data := map[string]any{"text": text}
	to := client.To{Email: []client.Email{{Address: "ann@example.com"}}}
	newMessage := func(key string) client.Message {
		return client.Message{Key: key, Type: "note", Recipient: "u_1", To: to, Data: data}
	}
	_, err = api.Send(t.Context(), newMessage("single"))
	e2e.RequireNoError(t, err)
	_, err = api.SendBatch(t.Context(), []client.Message{newMessage("batch")})
	e2e.RequireNoError(t, err)
	_, _, err = api.SendFanout(t.Context(), client.Fanout{Key: "fanout", Type: "note", Data: data}, []client.Recipient{{ID: "u_1", To: to}})
	e2e.RequireNoError(t, err)
	_, err = s.GRPCClient().Send(t.Context(), &notifierv1.SendRequest{
		Key: "grpc", Type: "note", Recipient: "u_1", Data: fmt.Sprintf(`{"text": %q}`, text),
		To: &notifierv1.Addresses{Email: []*notifierv1.EmailAddress{{Address: "ann@example.com"}}},
	})
	e2e.RequireNoError(t, err)
	e2e.RequireNoError(t, outbox.Insert(t.Context(), source.Pool, newMessage("relay")))
	e2e.LaunchRelay(t, source.URL(), s.URL())

	testkit.Eventually(t, "five emails arrive", func() bool { return len(arrived) == 5 })
	for range 5 {
		email := <-arrived
		if got := strings.Count(email.Text, "~"); got != paragraphs {
			t.Errorf("%s has %d paragraphs, want %d", email.Delivery, got, paragraphs)
		}
	}
}
