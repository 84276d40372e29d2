package service_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/relay"
	"github.com/notifier/notifier/internal/relay/relaytest"
	"github.com/notifier/notifier/internal/testkit"
)

func apiKeySettings(secret string) string {
	return fmt.Sprintf("api_keys: [{name: app, tenant: shop, scopes: [send, read], sha256: \"%x\"}]\n", sha256.Sum256([]byte(secret)))
}

func awaitEffects(t *testing.T, sim *simulate.Server, want int) {
	t.Helper()
	testkit.Eventually(t, "the provider receives the messages", func() bool { return len(sim.Effects()) >= want })
	if got := len(sim.Effects()); got != want {
		t.Errorf("the provider received %d messages, want %d", got, want)
	}
}

func TestClient_FollowsConfiguredRegions(t *testing.T) {
	t.Parallel()
	const regions = "regions: {eu: {url: 'https://eu.invalid'}, us: {url: 'https://us.invalid'}}\ntenants: {shop: {home: eu}}\n"
	ctx, euSim, usSim := t.Context(), startSimulator(t), startSimulator(t)
	eu := startNode(t, "region: eu\n"+regions+apiKeySettings("eu-key")+simulatedAccounts(euSim, ""), "email")
	us := startNode(t, "region: us\n"+regions+apiKeySettings("us-key")+simulatedAccounts(usSim, ""), "email")
	to := client.To{Email: []client.Email{{Address: "ann@example.com"}}}
	note := func(key, home string) client.Message {
		return client.Message{Key: key, Home: home, Type: "claim_first", Recipient: "u_1", To: to}
	}

	c, err := client.New(client.Config{URL: us.URL(), APIKey: "us-key"})
	noError(t, err)
	_, err = c.Send(ctx, note("unlisted", ""))
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != notifier.CodeWrongRegion || e.Home != "eu" || errors.Is(err, client.ErrMaybeStored) {
		t.Errorf("without regions: got %v, want wrong_region", err)
	}

	c, err = client.New(client.Config{URL: us.URL(), APIKey: "us-key", Regions: map[string]client.Region{"eu": {URL: eu.URL(), APIKey: "eu-key"}}})
	noError(t, err)
	for range 2 { // the second pass is a replay
		_, err = c.Send(ctx, note("single", ""))
		noError(t, err)
		_, err = c.SendBatch(ctx, []client.Message{note("a", ""), note("b", "us"), note("c", "eu")})
		noError(t, err)
		id, _, err := c.SendFanout(ctx, client.Fanout{Key: "f", Type: "claim_first"}, []client.Recipient{{ID: "u_1", To: to}})
		noError(t, err)
		_, err = c.In("eu").GetFanout(ctx, id)
		noError(t, err)
		if _, err = c.GetFanout(ctx, id); !errors.Is(err, client.ErrNotFound) {
			t.Errorf("read the fan-out outside its home: got %v, want ErrNotFound", err)
		}
	}
	awaitEffects(t, euSim, 4)
	awaitEffects(t, usSim, 1)
}

func TestRelay_RevokedAPIKey(t *testing.T) {
	t.Parallel()
	sim, outbox, log := startSimulator(t), relaytest.NewPostgres(t), slog.New(slog.DiscardHandler)
	accounts := simulatedAccounts(sim, "")
	n := startNode(t, apiKeySettings("old")+accounts, "apns")
	source, err := relay.Open(t.Context(), outbox.URL(), log)
	noError(t, err)
	defer source.Close()
	relayUntil := func(apiKey, condition string) {
		t.Helper()
		c, err := client.New(client.Config{URL: n.URL(), APIKey: apiKey, Retry: func(error, time.Duration) bool { return false }})
		noError(t, err)
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		running.Go(func() { relay.New(source, c, relay.Config{MaxAge: time.Hour}, log).Run(ctx) })
		testkit.Eventually(t, condition, func() (ok bool) {
			noError(t, outbox.Pool.QueryRow(ctx, `SELECT `+condition+` IS TRUE FROM notifier_outbox`).Scan(&ok))
			return ok
		})
	}

	outbox.Publish(notificationJSON("claim_first", "before", toAPNs))
	relayUntil("old", `every(state = 'accepted')`)
	n.reload(apiKeySettings("new") + accounts)
	outbox.Publish(notificationJSON("claim_first", "after", toAPNs))
	relayUntil("old", `bool_or(state = 'pending' AND error LIKE 'unauthenticated%')`)
	relayUntil("new", `every(state = 'accepted')`)
	awaitEffects(t, sim, 2)
}
