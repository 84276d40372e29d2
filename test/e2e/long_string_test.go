package e2e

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
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// A string that nearly fills a request arrives whole through every way to send.
func TestAccept_LongString(t *testing.T) {
	t.Parallel()
	source := relaytest.NewPostgres(t)
	arrived := make(chan simulate.Entry, 10)
	sim := startProvidersWith(t, simulate.Config{Arrived: func(e simulate.Entry) { arrived <- e }})
	dir := writeInstallation(t, sim, 0, map[string]string{"note": quickPolicy(notifier.OrderClaimFirst, 0)})
	listenForGRPC(t, dir)
	s := newServer(t, testkit.Binary(t), dir)
	s.start()
	api, err := client.New(client.Config{URL: s.url()})
	requireNoError(t, err)

	const paragraphs = 25_000
	text := strings.Repeat("<p>T~a</p>", paragraphs)
	data := map[string]any{"text": text}
	to := client.To{Email: []client.Email{{Address: "ann@example.com"}}}
	newMessage := func(key string) client.Message {
		return client.Message{Key: key, Type: "note", Recipient: "u_1", To: to, Data: data}
	}
	_, err = api.Send(t.Context(), newMessage("single"))
	requireNoError(t, err)
	_, err = api.SendBatch(t.Context(), []client.Message{newMessage("batch")})
	requireNoError(t, err)
	_, _, err = api.SendFanout(t.Context(), client.Fanout{Key: "fanout", Type: "note", Data: data}, []client.Recipient{{ID: "u_1", To: to}})
	requireNoError(t, err)
	_, err = s.grpcClient().Send(t.Context(), &notifierv1.SendRequest{
		Key: "grpc", Type: "note", Recipient: "u_1", Data: fmt.Sprintf(`{"text": %q}`, text),
		To: &notifierv1.Addresses{Email: []*notifierv1.EmailAddress{{Address: "ann@example.com"}}},
	})
	requireNoError(t, err)
	requireNoError(t, outbox.Insert(t.Context(), source.Pool, newMessage("relay")))
	launchRelay(t, source.URL(), s.url())

	testkit.Eventually(t, "five emails arrive", func() bool { return len(arrived) == 5 })
	for range 5 {
		email := <-arrived
		if got := strings.Count(email.Text, "~"); got != paragraphs {
			t.Errorf("%s has %d paragraphs, want %d", email.Delivery, got, paragraphs)
		}
	}
}
