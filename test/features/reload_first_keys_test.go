package features

import (
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// A failed reload normally applies its API keys, but not first keys that would leave the suppressions behind.
func TestReload_FirstKeysKeepTheOptOuts(t *testing.T) {
	t.Parallel()
	sim := e2e.StartProviders(t)
	s := e2e.NewServer(t, testkit.Binary(t), e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)}))
	s.Start()
	sendWithoutKey := func(key string) {
		t.Helper()
		if _, _, err := s.Post(e2e.Message{Key: key, Type: "note", Recipient: "u_2", To: e2e.AddressesFor(sim, "webhook", 1), Data: map[string]string{"text": "x"}}); err != nil {
			t.Fatal(err)
		}
	}
	sendWithoutKey("before")
	res, err := testkit.Client.Post(s.URL()+"/v1/suppressions", "application/json", strings.NewReader(`{"recipient": "u_1"}`))
	if err != nil {
		t.Fatal(err)
	}
	_ = res.Body.Close()

	s.ReplaceInFile(t, e2e.ConfigName, "\nledger:", fmt.Sprintf("\napi_keys: [{name: shop, tenant: shop, scopes: [send], sha256: %s}]\nledger:", testkit.HashKey("shop")))
	if logged := s.Reload(t); !strings.Contains(logged, "no key belongs to the tenant default") {
		t.Errorf("got the log %s, want the keys to be rejected", logged)
	}
	sendWithoutKey("after")
}
