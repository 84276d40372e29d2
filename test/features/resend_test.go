package features

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/storage/reach"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// onBothLedgers runs test with an installation directory on SQLite, and with a copy on Postgres and Redis.
func onBothLedgers(t *testing.T, test func(t *testing.T, place func(dir string) string)) {
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		test(t, func(dir string) string { return dir })
	})
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		test(t, func(dir string) string {
			return e2e.NodeFolder(t, dir, e2e.LedgerDatabase(t), servertest.NewRedis(t).URL())
		})
	})
}

func TestResend(t *testing.T) {
	t.Parallel()
	onBothLedgers(t, func(t *testing.T, place func(string) string) {
		const common = e2e.QuickRetries + "channels: [{channel: email, template: note}]\n"
		sim := e2e.StartProviders(t)
		sim.SetFaults([]simulate.Fault{{Address: "typo@example.com", Kind: simulate.FaultDeadToken}})
		dir := place(e2e.WriteInstallation(t, sim, 0, map[string]string{
			"receipt": common + "order: send_first\nresend: any_address\nattachments: {max_bytes: 100}\ncaps: [{name: each, per: [recipient, text], limit: 2, window: 1h}]",
			"digest":  common + "order: claim_first",
		}))
		testkit.WriteFiles(t, dir, map[string]string{"a.txt": "total"})
		s := e2e.NewServer(t, testkit.Binary(t), dir)
		s.Start()
		send := func(code int, typ, key, address string, more ...string) string {
			var n notifier.Notification
			out := s.WantCommand(t, code, "", append([]string{"send", "-type", typ, "-recipient", "u_1", "-key", key, "-to", "email=" + address, "-data", "text=" + key, "-wait", "30s"}, more...)...)
			if err := json.Unmarshal([]byte(out), &n); err != nil {
				t.Fatal(err)
			}
			return n.Deliveries[0].ID.String()
		}
		resend := func(code int, want, id, key string, more ...string) {
			t.Helper()
			s.WantCommand(t, code, want, append([]string{"resend", id, "-key", key, "-wait", "30s", "-why", "ticket"}, more...)...)
		}

		sent := send(0, "receipt", "a", "ann@example.com", "-cc", "cy@example.com", "-attach", filepath.Join(dir, "a.txt"))
		s.WantCommand(t, 0, `"notifier help resend" and use the id `+sent, "send", "-type", "receipt", "-recipient", "u_1", "-key", "a", "-to", "email=ann@example.com", "-data", "text=a")
		resend(0, "can be resent", sent, "1", "-dry-run")
		resend(0, `"resend_of":"`+sent, sent, "1", "-json")
		resend(0, "already accepted", sent, "1")
		copied := regexp.MustCompile(`dlv_\w+`).FindString(s.WantCommand(t, 0, "", "list", "-recipient", "u_1", "-csv"))
		if resend(0, "already accepted", copied, "1"); copied == sent {
			t.Errorf("the newest delivery is %s, want the resend", copied)
		}
		resend(1, "key_reused", sent, "1", "-address", "eve@example.com")
		resend(3, "suppressed (capped)", sent, "2")
		resend(1, "resend: never", send(0, "digest", "b", "bob@example.com"), "1")

		bounced := send(3, "receipt", "c", "typo@example.com")
		resend(1, "is still active: remove it first", bounced, "1")
		resend(1, "(address)", bounced, "2", "-address", "no address")
		resend(0, "sent", bounced, "2", "-address", "fixed@example.com")

		s.WantCommand(t, 0, "  resent as ntf_", "status", "-key", "c")
		s.WantCommand(t, 0, `"why":"ticket"`, "list", "-json")
		s.WantCommand(t, 0, "", "forget", "-recipient", "u_1", "-yes")
		if all := s.WantCommand(t, 0, `"resent_as"`, "list", "-json"); strings.Contains(all, "ticket") {
			t.Errorf("the reason for a resend remains after the erasure: %s", all)
		}
		resend(0, "already accepted", sent, "1")
		resend(1, "erased", sent, "3")

		byAddress, messageIDs := map[string][]simulate.Entry{}, map[string]bool{}
		for _, e := range sim.Effects() {
			if e.TookEffect {
				byAddress[e.Address], messageIDs[e.EffectKey] = append(byAddress[e.Address], e), true
			}
		}
		if got := fmt.Sprint(len(byAddress["ann@example.com"]), len(byAddress["cy@example.com"]), len(byAddress["fixed@example.com"]), len(messageIDs)); got != "2 1 1 5" {
			t.Errorf("got %s, want 2 emails to Ann, 1 to the cc, 1 to the corrected address and 5 message IDs: %+v", got, byAddress)
		}
		if log := s.ReadLog(); !strings.Contains(log, "resend") || !strings.Contains(log, "ticket") || strings.Contains(log, "fixed@example.com") {
			t.Errorf("want an audit record without the address:\n%s", log)
		}
	})
}

// A resend that is retried after a crash before or after its commit sends one more message. In between, it is either
// linked or absent.
func TestResend_SurvivesACrash(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	onBothLedgers(t, testResendSurvivesACrash)
}

func testResendSurvivesACrash(t *testing.T, place func(string) string) {
	sim := e2e.StartProviders(t)
	for i, point := range []string{"accept.before", "accept.after"} {
		dir := place(e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.FailoverPolicy(notifier.OrderClaimFirst, "email") + "resend: same_address"}))
		s := e2e.NewServer(t, testkit.Binary(t, "faultpoint"), dir)
		s.Start()
		m := e2e.MessageTo(sim, "note", "email", i)
		id := s.AwaitFinished([]string{s.MustSend(m, false)})[0].Deliveries[0].ID
		s.Stop()
		s.Env = []string{"NOTIFIER_FAULT=" + point, "NOTIFIER_FAULT_KEY=" + reach.ResendKey(id, "k"), "NOTIFIER_FAULT_ONCE=" + filepath.Join(dir, "struck")}
		s.Start()
		s.WantCommand(t, 1, "retry with the same -key", "resend", id.String(), "-key", "k")
		s.AwaitDeath()
		expirePostgresLeases(t, dir)
		s.Start()
		wantResends := func(want int) {
			t.Helper()
			all := s.WantCommand(t, 0, "", "list", "-json")
			if strings.Count(all, `"key":"resend/`) != want || strings.Count(all, `"resent_as"`) != want || strings.Count(all, `"resends"`) != 2*want {
				t.Errorf("%s: want %d resends, linked in both directions: %s", point, want, all)
			}
		}
		wantResends(i)
		for range 2 {
			s.WantCommand(t, 0, "sent", "resend", id.String(), "-key", "k", "-wait", "30s")
		}
		wantResends(1)
		if got := e2e.CountEffects(e2e.EffectsOf(sim, m.Addresses())); got != 2 {
			t.Errorf("%s: the provider delivered %d emails, want the original and one resend", point, got)
		}
	}
}

// expirePostgresLeases saves waiting for the leases of a dead node. A SQLite ledger recovers them at startup.
func expirePostgresLeases(t *testing.T, dir string) {
	t.Helper()
	config, err := os.ReadFile(filepath.Join(dir, e2e.ConfigName))
	e2e.RequireNoError(t, err)
	if url := regexp.MustCompile(`postgres://[^\s"]+`).Find(config); url != nil {
		e2e.ExecSQL(t, string(url), `UPDATE queue SET lease_until = now() WHERE lease_until IS NOT NULL`)
	}
}
