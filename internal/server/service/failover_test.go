package service_test

import (
	"fmt"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
)

func TestFailover_ReloadAndOutage(t *testing.T) {
	t.Parallel()
	primary, err := simulate.Start(simulate.Config{Dir: t.TempDir()})
	noError(t, err)
	backup := startSimulator(t)
	account := func(sim *simulate.Server) string {
		f := sim.Files()
		return fmt.Sprintf("smtp: 'smtp://%s:%s@%s', ca_file: %q, from: a@example.com", f.SMTPUser, f.SMTPPassword, sim.SMTPAddr(), f.CAFile)
	}
	settings := func(failover string) string {
		return fmt.Sprintf("channels:\n  email:\n    main: {%s, %s}\n    backup: {%s}\n", account(primary), failover, account(backup))
	}
	n := startNode(t, settings("failover: {to: backup}"), "email")
	send := func(key, account string) {
		t.Helper()
		body := notificationJSON("claim_first", key, `"email": [{"address": "ann@example.com"}]`)
		n.expectResponse(`"account":"`+account+`","late":false}]`, postNotification, body)
	}
	send("a", "main")
	n.reload(settings("failover: {to: backup, force: true}"))
	send("b", "backup")
	n.expectResponse(`notifier_account_failed_over{account="main",backup="backup",channel="email"} 1`, "GET /metrics", "")
	n.reload(fmt.Sprintf("channels: {email: {main: {%s}}}\n", account(primary)), "channels.email.backup", "channels.email.main.failover.to")
	send("c", "main")

	// The backup stays until a restart, and one failure opens the breaker.
	noError(t, primary.Close())
	n.reload(settings("failover: {to: backup}"))
	send("d", "backup")
	if got := [2]int{len(primary.Effects()), len(backup.Effects())}; got != [2]int{2, 2} {
		t.Errorf("the providers got %v emails, want 2 each", got)
	}
}
