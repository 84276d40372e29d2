package manual

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const (
	regionsPage    = "operations/regions.md"
	everyMovedType = "news reminder code"
)

// Each kind of opt-out blocks the same types in the new home as in the former one.
func TestRegionsPage_MoveKeepsOptOuts(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	m := newTenantMove(t)
	m.sendUnsubscribeLink("link")()
	m.reportEmailEvent("provider", `"RecordType": "SubscriptionChange", "SuppressSending": true, "SuppressionReason": "ManualSuppression", "Origin": "Recipient"`)
	m.reportEmailEvent("complaint", `"RecordType": "SpamComplaint", "Type": "SpamComplaint"`)
	m.runAsShop(m.eu, "suppress -address imported@example.com -cause unsubscribe")
	m.runAsShop(m.eu, "suppress -address blocked@example.com")
	m.runAsShop(m.eu, "suppress -recipient category -type news -cause unsubscribe")
	m.runAsShop(m.eu, "suppress -recipient other-channel -channel sms")
	m.runWithKey("key-of-bank", m.eu, "suppress -address bank@example.com")
	m.reply(m.eu, 1, "STOP")
	m.reply(m.eu, 2, "Stop.")
	m.reply(m.eu, 3, "STOP")
	m.reply(m.eu, 3, "START")
	m.reply(m.eu, 4, "STOP")
	m.send(m.eu, "code", "stop-removed", m.toNumber(4))
	m.runAsShop(m.eu, "unsuppress "+strings.Fields(m.runAsShop(m.eu, "suppressions -address "+m.sms.Number(4)))[0])
	const refusing, invalid = `"sms": "+15005550004"`, `"sms": "+15005550001"`
	m.wantSubmitted(m.eu, "refusal", refusing, everyMovedType)
	m.send(m.eu, "news", "invalid-number", invalid)
	token := e2e.AddressesFor(m.sim, "apns", 1)["apns"][0]["token"]
	m.runAsShop(m.eu, "suppress -channel apns -cause invalid_address -address "+token)
	people := []struct{ recipient, to, want string }{
		{"link", m.toEmail("link"), "reminder code"},
		{"provider", m.toEmail("provider"), "reminder code"},
		{"complaint", m.toEmail("complaint"), "code"},
		{"imported", m.toEmail("imported"), "code"},
		{"blocked", m.toEmail("blocked"), ""},
		{"category", m.toEmail("category"), "reminder code"},
		{"other-channel", m.toEmail("other-channel"), everyMovedType},
		{"other-tenant", m.toEmail("bank"), everyMovedType},
		{"stop", m.toNumber(1), ""},
		{"informal-stop", m.toNumber(2), "code"},
		{"started-again", m.toNumber(3), everyMovedType},
		{"stop-removed", m.toNumber(4), "code"},
		{"refusal", refusing, "code"},
		{"invalid-number", invalid, "code"},
		{"dead-token", fmt.Sprintf(`"apns": %q`, token), ""},
		{"registered-again", fmt.Sprintf(`"apns": [{"token": %q, "registered_at": %q}]`, token, time.Now().Format(time.RFC3339Nano)), everyMovedType},
	}
	for _, p := range people {
		m.wantSubmitted(m.eu, p.recipient, p.to, p.want)
	}
	m.reply(m.eu, 5, "STOP") // has no suppression, because no SMS follows in eu
	unsubscribeLate := m.sendUnsubscribeLink("late")

	m.changeHome()
	m.follow(regionsPage, "copy-opt-outs")
	t.Log("after the move")
	for _, p := range people {
		m.wantSubmitted(m.us, p.recipient, p.to, p.want)
	}
	m.wantSubmitted(m.us, "unlisted-stop", m.toNumber(5), "")
	if rows := e2e.QueryNumber(t, m.usDatabase, "SELECT count(*) FROM suppression WHERE tenant = 'bank'"); rows != 0 {
		t.Errorf("got %d suppressions of the other tenant in the new home", rows)
	}

	// A second copy adds the choices that have since reached eu, and undoes none that were made in us.
	unsubscribeLate()
	m.reply(m.us, 1, "START")
	m.reply(m.eu, 2, "START")
	m.reply(m.eu, 3, "STOP")
	m.reply(m.eu, 6, "STOP")
	m.reply(m.eu, 6, "START")
	m.reply(m.us, 6, "STOP")
	for _, region := range []*e2e.Server{m.eu, m.us} {
		m.runAsShop(region, "suppress -address both@example.com")
	}
	for _, address := range []string{"link@example.com", "both@example.com"} {
		m.runAsShop(m.us, "unsuppress "+strings.Fields(m.runAsShop(m.us, "suppressions -address "+address))[0])
	}
	m.follow(regionsPage, "copy-opt-outs")
	m.wantSubmitted(m.us, "late", m.toEmail("late"), "reminder code")
	m.wantSubmitted(m.us, "start-in-us", m.toNumber(1), everyMovedType)
	m.wantSubmitted(m.us, "start-in-eu", m.toNumber(2), everyMovedType)
	m.wantSubmitted(m.us, "second-stop-in-eu", m.toNumber(3), "")
	m.wantSubmitted(m.us, "second-stop-in-us", m.toNumber(6), "")
	m.wantSubmitted(m.us, "copy-removed", m.toEmail("link"), everyMovedType)
	m.wantSubmitted(m.us, "twin-removed", m.toEmail("both"), everyMovedType)
}

func TestRegionsPage_CopiesOnlySelectedOptOuts(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	m := newTenantMove(t)
	for _, subject := range []string{"-recipient u_42", "-address Ann@example.com", "-recipient u_7", "-address bob@example.com"} {
		m.runAsShop(m.eu, "suppress "+subject)
	}
	m.reply(m.eu, 100, "STOP") // the number in the page's example
	m.reply(m.eu, 101, "STOP")
	wantRows := func(want int64) {
		t.Helper()
		if got := e2e.QueryNumber(t, m.usDatabase, "SELECT (SELECT count(*) FROM suppression) + (SELECT count(*) FROM consent)"); got != want {
			t.Fatalf("got %d rows in the new home, want %d", got, want)
		}
	}
	script := m.findPastedBlock(regionsPage, "copy-opt-outs.sh")
	script.withFailing("psql", "").wantFailure("export FORMER_OWNER_URL=", "FORMER_OWNER_URL")
	script.withFailing("psql", " -c SELECT name").wantFailure("", "injected failure")
	script.wantFailure("export FORMER_OWNER_URL="+m.usDatabase+" NEW_OWNER_URL="+m.euDatabase, "from us to eu")
	script.wantFailure("export NEW_OWNER_URL="+m.euDatabase, "from eu to eu")
	script.withFailing("psql", "TO STDOUT").wantFailure("", "injected failure")
	script.withFailing("psql", "FROM STDIN").wantFailure("", "injected failure")
	for _, args := range []string{
		`shop eu us`, `"" eu us sms.main`, `shop eu us sms.main ""`,
		`shop eu us ""`, `shop eu us "'sms.main'"`, `shop eu us "sms.main email.main"`, "shop eu us 'sms.main\nemail.main'",
	} {
		pastedBlock{m.runbook, `sh "$DEPLOY/copy-opt-outs.sh" ` + args}.wantFailure("", "usage:")
	}
	wantRows(0)

	_, people, _ := strings.Cut(e2e.ReadManualPage(t, regionsPage), "in lowercase, as in `")
	people, _, _ = strings.Cut(people, "`")
	script.text = strings.TrimSpace(script.text) + " " + people
	withoutSMS := pastedBlock{m.runbook, strings.Replace(script.text, "sms.main", "sms.other", 1)}
	if output := withoutSMS.wantSuccess(""); !strings.Contains(output, "sms.main") {
		t.Errorf("the output does not name the omitted account:\n%s", output)
	}
	wantRows(2)
	script.wantSuccess("")
	wantRows(3)
}

// The messages that a relay scheduled in the former home are sent once, by the new home.
func TestRegionsPage_MoveSendsRemindersOnce(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	m := newTenantMove(t)
	outbox := servertest.SharedPostgres(t).Database(t)
	e2e.ExecSQL(t, outbox, m.run("notifier relay -schema"))
	insert := func(key, typ, name, fields string) {
		const row = `INSERT INTO notifier_outbox (message) VALUES ('{"key": %q, "type": %q, "recipient": %q, "to": {%s, %s}, "data": {"text": "Hi"}%s}')`
		e2e.ExecSQL(t, outbox, fmt.Sprintf(row, key, typ, name, m.toEmail(name), m.toNumber(1), fields))
	}
	relayTo := func(region *e2e.Server) {
		m.run("env NOTIFIER_API_KEY=key-of-shop notifier relay -source '" + outbox + "' -server " + region.URL() + " &")
		testkit.Eventually(t, "the relay has forwarded every row", func() bool {
			return e2e.QueryNumber(t, outbox, "SELECT count(*) FROM notifier_outbox WHERE state <> 'accepted'") == 0
		})
		m.stopJob(t, m.jobs[len(m.jobs)-1].cmd)
	}
	awaitEmptyQueue := func(region *e2e.Server) {
		testkit.Eventually(t, "the tenant has no unfinished deliveries", func() bool {
			return strings.HasPrefix(m.runAsShop(region, "list -state pending,sending"), "no matching")
		})
	}
	night := time.Now().UTC().AddDate(0, 0, 2).Format(time.DateOnly) + "T03:00:00Z"
	scheduled := `, "send_at": "` + night + `"`
	insert("sent", "reminder", "sent", "")
	insert("visit", "reminder", "visit", scheduled)
	insert("quiet", "daytime", "quiet", scheduled)
	insert("called-off", "reminder", "called-off", scheduled)
	insert("superseded", "reminder", "moved", scheduled+`, "entity": "visit", "version": 1`)
	insert("moved", "reminder", "moved", scheduled+`, "entity": "visit", "version": 2`)
	relayTo(m.eu)
	m.runAsShop(m.eu, "cancel -key called-off")
	otherKeys := []string{"everyday-key", "key-of-bank"}
	for _, key := range otherKeys {
		m.runWithKey(key, m.eu, "send -type reminder -recipient u -key other -to email=other@example.com -data text=Hi -send-at "+night)
	}

	m.changeHome()
	cancel := m.findPastedBlock(regionsPage, "SHOP_KEY")
	cancel.wantFailure("", "SHOP_KEY")
	cancel.wantFailure("export SHOP_KEY=everyday-key", "must be confined to shop")
	cancel.wantFailure("export SHOP_KEY=key-of-bank", "its own tenant")
	m.export("SHOP_KEY", "key-of-shop")
	cancel.wantFailure("export FORMER_SERVER=", "FORMER_SERVER")
	cancel.wantFailure("export FORMER_SERVER="+m.us.URL(), "wrong_region")
	for _, step := range []string{"-state pending", "-home", "-state cancelled"} {
		cancel.withFailing("notifier", step).wantFailure("", "injected failure")
	}
	m.follow(regionsPage, "cancel-scheduled", "cancel-scheduled")
	for _, key := range otherKeys {
		if got := m.runWithKey(key, m.eu, "list"); !strings.Contains(got, "pending (scheduled)") {
			t.Errorf("%s: another tenant's reminder is no longer scheduled:\n%s", key, got)
		}
	}
	keys := m.run("sed 1d send-again.csv | cut -d, -f11 | sort -u")
	if want := "moved\nquiet\nvisit"; keys != want {
		t.Fatalf("got the keys %q to send again, want %q", keys, want)
	}
	m.runAsShop(m.eu, "cancel -key superseded") // stands for its send_at, when it would end as stale
	awaitEmptyQueue(m.eu)

	for key := range strings.FieldsSeq(keys) {
		insert(key, "reminder", key, "")
	}
	relayTo(m.us)
	awaitEmptyQueue(m.us)
	arrivals := map[string]int{}
	for _, e := range m.sim.Effects() {
		arrivals[strings.TrimSuffix(e.Address, "@example.com")]++
	}
	if got, want := fmt.Sprint(arrivals), "map[moved:1 quiet:1 sent:1 visit:1]"; got != want {
		t.Errorf("got the arrivals %s, want %s, and no fallback SMS", got, want)
	}
}
