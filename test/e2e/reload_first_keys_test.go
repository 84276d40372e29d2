package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// A failed reload normally applies its API keys, but not first keys that would leave the suppressions behind.
func TestReload_FirstKeysKeepTheOptOuts(t *testing.T) {
	t.Parallel()
	sim := startProviders(t)
	s := newServer(t, testkit.Binary(t), writeInstallation(t, sim, 0, map[string]string{"note": quickPolicy(notifier.OrderClaimFirst, 0)}))
	s.start()
	sendWithoutKey := func(key string) {
		t.Helper()
		if _, _, err := s.post(message{Key: key, Type: "note", Recipient: "u_2", To: addressesFor(sim, "webhook", 1), Data: map[string]string{"text": "x"}}); err != nil {
			t.Fatal(err)
		}
	}
	sendWithoutKey("before")
	res, err := testkit.Client.Post(s.url()+"/v1/suppressions", "application/json", strings.NewReader(`{"recipient": "u_1"}`))
	if err != nil {
		t.Fatal(err)
	}
	_ = res.Body.Close()

	s.replaceInFile(t, configName, "\nledger:", fmt.Sprintf("\napi_keys: [{name: shop, tenant: shop, scopes: [send], sha256: %s}]\nledger:", testkit.HashKey("shop")))
	if logged := s.reload(t); !strings.Contains(logged, "no key belongs to the tenant default") {
		t.Errorf("got the log %s, want the keys to be rejected", logged)
	}
	sendWithoutKey("after")
}
