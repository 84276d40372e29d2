package service_test

import (
	"strings"
	"testing"
)

func TestFirstKeys(t *testing.T) {
	t.Parallel()
	onEachLedger(t, func(m *mailer) {
		types := emailTypes{"news": ""}
		shop := apiKeyEntry("shop", "tenant: shop")
		m.restart(types)
		m.mail("news", "a", "sent")
		m.restart(types, shop) // there is no suppression to lose

		m.restart(types)
		m.unsubscribe("news")
		wantRejected := func(err error) {
			m.t.Helper()
			if err == nil || !strings.Contains(err.Error(), "no key belongs to the tenant default") {
				m.t.Fatalf("got %v, want the keys to be rejected", err)
			}
		}
		wantRejected(m.tryReload(types, shop))
		m.mail("news", "b", "suppressed")
		wantRejected(m.tryRestart(types, shop))

		m.restart(types, shop, apiKeyEntry("old", "tenant: default"))
		m.mail("news", "c", "sent", "Authorization", "Bearer shop")
		unused := apiKeyEntry("acme", "tenant: acme")
		noError(m.t, m.tryReload(types, unused, shop))
		m.restart(types, unused, shop)
	})
}

func TestFirstKeys_DefaultHasNeverSent(t *testing.T) {
	t.Parallel()
	onEachLedger(t, func(m *mailer) {
		types := emailTypes{"news": ""}
		m.restart(types)
		m.unsubscribe("news")
		m.restart(types, apiKeyEntry("shop", "tenant: shop"))
	})
}
