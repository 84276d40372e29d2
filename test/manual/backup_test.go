package manual

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const (
	backupPage      = "operations/backup.md"
	restorePage     = "operations/restore.md"
	lostJournalPage = "operations/lost-journal.md"

	catPhone = "+12025550101"
	danPhone = "+12025550102"
)

// restoreDrill takes an installation through the loss and the restore of its ledger.
type restoreDrill struct{ runbook }

func newRestoreDrill(t *testing.T) restoreDrill {
	d := restoreDrill{newRunbook(t)}
	const email = "subject: News\ntext: Hello\n"
	testkit.WriteFiles(t, d.dir, map[string]string{
		"policies/news.yaml":         "order: claim_first\nunsubscribe: true\nchannels: [email, sms]\n",
		"policies/alert.yaml":        "order: claim_first\nroute: first\nexpires_after: 1h\nchannels: [{channel: email, give_up_after: 20m}, sms]\n",
		"templates/news/email.yaml":  email,
		"templates/alert/email.yaml": email,
		"templates/news/sms.yaml":    "text: Hello\n",
		"templates/alert/sms.yaml":   "text: Hello\n",
	})
	return d
}

// paste returns a block with the given commands.
func (r runbook) paste(commands string) pastedBlock { return pastedBlock{runbook: r, text: commands} }

func (d restoreDrill) send(typ, key, name, flags string) {
	d.t.Helper()
	d.run(fmt.Sprintf("notifier send -type %s -key %s/%s -recipient %[3]s -to email=%[3]s@example.com %s", typ, key, name, flags))
}

// awaitSent waits until no unfinished delivery matches the filter.
func (d restoreDrill) awaitSent(filter string) {
	d.t.Helper()
	testkit.Eventually(d.t, "the deliveries have finished", func() bool {
		return !strings.Contains(d.run("notifier list -state pending,sending "+filter), "ntf_")
	})
}

func (d restoreDrill) unsubscribe(name string) {
	d.t.Helper()
	email := d.run("curl -s 'http://127.0.0.1:2080/_simulate/inbox?address=" + name + "@example.com'")
	path := regexp.MustCompile(`/unsubscribe/[\w-]+`).FindString(email)
	d.run("curl -d List-Unsubscribe=One-Click http://127.0.0.1:8080" + path)
}

func (d restoreDrill) resumeChannel(channel string) {
	d.t.Helper()
	d.run("notifier resume $(notifier pauses | grep 'channel " + channel + "' | cut -d' ' -f1)")
}

// providerLog returns the number of messages to each address, and the address of each delivery.
func (d restoreDrill) providerLog() (counts map[string]int, addresses map[string]string) {
	d.t.Helper()
	counts, addresses = map[string]int{}, map[string]string{}
	for line := range strings.Lines(d.run("cat provider.log")) {
		var effect struct{ Address, Delivery string }
		e2e.RequireNoError(d.t, json.Unmarshal([]byte(line), &effect))
		counts[effect.Address]++
		addresses[effect.Delivery] = effect.Address
	}
	return counts, addresses
}

// cronJob returns a page's scheduled command, and a counter of its heartbeats.
func (r runbook) cronJob(page string) (pastedBlock, *atomic.Int32) {
	r.t.Helper()
	var heartbeats atomic.Int32
	service := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { heartbeats.Add(1) }))
	r.t.Cleanup(service.Close)
	line := regexp.MustCompile(`(?m)^0 \d \* \* \* (.*)$`).FindStringSubmatch(e2e.ReadManualPage(r.t, page))
	if line == nil {
		r.t.Fatalf("%s has no crontab line", page)
	}
	r.export("HEARTBEAT_URL", service.URL)
	command := strings.NewReplacer(
		"/var/backups/notifier", "backups",
		"/usr/bin/", "",
		"/etc/notifier/", "",
		"https://heartbeat.example.com", "$HEARTBEAT_URL",
		"curl -f", "curl -q -f", // the terminal's .curlrc conflicts with -f
	).Replace(line[1])
	return r.paste(command), &heartbeats
}

// resumeAfterRestore follows the last step of the restore.
func (r runbook) resumeAfterRestore() {
	r.t.Helper()
	r.export("PAUSE_ID", r.run("notifier pauses | grep '  ledger_rewound' | cut -d' ' -f1"))
	r.follow(restorePage, "resume")
}

// sendAround sends messages and unsubscribes before and after backUp. It leaves the node running, and SMS paused.
func (d restoreDrill) sendAround(backUp func()) {
	d.startNode()
	d.send("news", "first", "ann", "")
	d.awaitSent("")
	d.unsubscribe("ann")
	d.run("notifier pause -channel email -why backlog")
	d.run("notifier pause -channel sms -why backlog")
	d.send("news", "second", "ann", "")
	d.send("news", "second", "bob", "")
	d.send("news", "second", "cat", "-to sms="+catPhone)
	d.send("alert", "second", "dan", "-to sms="+danPhone)
	backUp()

	d.resumeChannel("email")
	d.awaitSent("-channel email")
	d.unsubscribe("bob")
}

// wantEachMessageOnce sends a last mailing after the resume, and checks the provider's log. lateNames are the recipients
// that the caller added to those of sendAround.
func (d restoreDrill) wantEachMessageOnce(lateNames ...string) {
	d.t.Helper()
	for _, name := range []string{"ann", "bob", "eve"} {
		d.send("news", "third", name, "")
	}
	d.awaitSent("")
	want := map[string]int{catPhone: 1}
	for _, name := range append(lateNames, "ann", "bob", "cat", "dan", "eve") {
		want[name+"@example.com"] = 1
	}
	got, _ := d.providerLog()
	if diff := cmp.Diff(want, got); diff != "" {
		d.t.Errorf("messages in the provider's log (-want +got):\n%s", diff)
	}
}

// awaitReport waits until the pause's report exists, and checks it against a regular expression.
func (d restoreDrill) awaitReport(pattern string) {
	d.t.Helper()
	testkit.Eventually(d.t, "the pause has a report", func() bool { return strings.Contains(d.run("notifier pauses"), "The journal") })
	if got := d.run("notifier pauses"); !regexp.MustCompile(pattern).MatchString(got) {
		d.t.Fatalf("got the pauses %q, want a match for %q", got, pattern)
	}
}

// runWithJournal follows the restore page after loseAndRestore, which must start a node on the backup.
// Of the gap's two requests, Fay's was sent, and Gus's was not.
func (d restoreDrill) runWithJournal(backUp, loseAndRestore func()) {
	d.sendAround(backUp)
	d.send("news", "gap", "fay", "")
	d.awaitSent("-channel email")
	d.run("notifier pause -type alert -why backlog")
	d.send("alert", "gap", "gus", "")
	d.stopNode()
	loseAndRestore()

	d.awaitReport("[45] sends, [12] opt-out") // the replay can start just before the backup
	d.follow(restorePage, "report")
	d.send("news", "gap", "fay", "")
	d.send("alert", "gap", "gus", "")
	d.resumeAfterRestore()
	// The journal has repeated the resume of email, and the pause of the type.
	d.resumeChannel("sms")
	d.run("notifier resume $(notifier pauses | grep 'type alert' | cut -d' ' -f1)")
	d.wantEachMessageOnce("fay", "gus")
}

// runWithoutJournal follows the manual steps after loseAndRestore, which must delete the journal and start a node on the backup.
func (d restoreDrill) runWithoutJournal(backUp, loseAndRestore func()) {
	d.sendAround(backUp)
	d.stopNode()
	serverLog := d.node().log()
	loseAndRestore()
	d.awaitReport(lostJournalPage)
	d.resumeChannel("email")
	d.resumeChannel("sms")

	_, addresses := d.providerLog()
	settle := d.findPastedBlock(lostJournalPage, "-settle").text
	d.paste(strings.Replace(settle, " -settle", "", 1)).wantFailure("", "already arrived: 3\n\n3 violations")
	d.follow(lostJournalPage, "held", "settle")
	d.wantOutput(settle, "already arrived: 0\n\n0 violations")
	d.wantOutput("curl -s http://127.0.0.1:8080/metrics | grep 'type=\"alert\"'", `reason="gave_up",state="suppressed",type="alert"} 1`)

	unsubscribes := regexp.MustCompile(`action=suppress .*delivery=(dlv_\w+)`).FindAllStringSubmatch(serverLog, -1)
	if len(unsubscribes) != 2 {
		d.t.Fatalf("the log identifies %d unsubscribes, want 2:\n%s", len(unsubscribes), serverLog)
	}
	sinceBackup := unsubscribes[1][1]
	d.wantOutput("notifier status "+sinceBackup, " to bob ")
	d.run("notifier suppress -address " + addresses[sinceBackup] + " -channel email -type news -cause unsubscribe")

	d.resumeAfterRestore()
	d.wantEachMessageOnce()
	d.wantOutput(settle, "\n0 violations")
}

func TestRestorePage_RepairsFromJournal(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	t.Run("sqlite", func(t *testing.T) {
		t.Parallel()
		d := newRestoreDrill(t)
		d.runWithJournal(func() { d.run("notifier backup copy.db") }, func() {
			d.run("rm notifier.db*")
			d.follow(restorePage, "sqlite")
			d.startNode()
		})
	})
	t.Run("postgres", func(t *testing.T) {
		t.Parallel()
		d, lost, _ := newPostgresDrill(t)
		d.runWithJournal(func() { d.follow(backupPage, "backup") }, func() {
			e2e.ExecSQL(t, lost.URL(), "ALTER DATABASE notifier RENAME TO before_restore")
			d.follow(restorePage, "restore")
			d.startNode()
		})
	})
}

// Both of the gap's rows return to the ledger, and only the unsent one is sent.
func TestRestorePage_ReplaysOutbox(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	d := newRestoreDrill(t)
	database := servertest.NewPostgres(t)
	d.export("PGHOST", d.dir)
	d.export("DATABASE_URL", database.URL())
	d.run(`notifier relay -schema | psql "$DATABASE_URL"`)
	d.run(`echo "outbox: {source: '$DATABASE_URL'}" >>notifier.yaml`)
	awaitForwarded := func() {
		testkit.Eventually(t, "the rows are accepted", func() bool {
			return d.query(database, "SELECT count(*) FROM notifier_outbox WHERE state <> 'accepted'") == "0"
		})
	}
	insert := func(name string) {
		e2e.ExecSQL(t, database.URL(), fmt.Sprintf(`INSERT INTO notifier_outbox (message)
			VALUES ('{"key": "%s", "type": "news", "recipient": "%[1]s", "to": {"email": "%[1]s@example.com"}}')`, name))
		awaitForwarded()
	}
	d.startNode()
	d.run("notifier backup copy.db")
	insert("ann")
	d.awaitSent("")
	d.run("notifier pause -channel email -why backlog")
	insert("bob")
	d.stopNode()

	d.follow(restorePage, "sqlite")
	d.startNode()
	d.awaitReport("1 send")
	d.export("GAP_START", regexp.MustCompile(`The ledger is complete up to (\S+)\.`).FindStringSubmatch(d.run("notifier pauses"))[1])
	d.follow(restorePage, "replay")
	awaitForwarded()
	d.resumeAfterRestore()
	d.resumeChannel("email")
	d.awaitSent("")
	d.wantOutput("notifier status -key ann", "sent")
	got, _ := d.providerLog()
	if diff := cmp.Diff(map[string]int{"ann@example.com": 1, "bob@example.com": 1}, got); diff != "" {
		t.Errorf("messages in the provider's log (-want +got):\n%s", diff)
	}
}

// TestBackupPage_LostLedger follows the page through a good backup, failed backups, the loss of the ledger, failed
// restores, a good restore without the journal, and the resume.
func TestBackupPage_LostLedger(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	t.Run("sqlite", testLostSQLiteLedger)
	t.Run("postgres", testLostPostgresLedger)
	t.Run("point-in-time recovery", testPointInTimeRecovery)
	t.Run("failover", testFailoverToLaggingStandby)
}

func testLostSQLiteLedger(t *testing.T) {
	t.Parallel()
	d := newRestoreDrill(t)
	nightly, heartbeats := d.cronJob(backupPage)
	restore := d.findPastedBlock(restorePage, "notifier restore")
	backUp := func() {
		// Cron lacks the service's environment.
		d.run(`cp notifier.yaml original.yaml && sed 's/^public_url:.*/public_url: ${PUBLIC_URL}/' original.yaml >notifier.yaml`)
		nightly.wantSuccess("")
		d.run("mv original.yaml notifier.yaml && cp backups/*.db copy.db")
		restore.wantFailure("", "stop the server")
	}
	d.runWithoutJournal(backUp, func() {
		d.run("rm -r notifier.db* notifier.journal copy.db")
		nightly.wantFailure("", "no such file")
		restore.wantFailure("", "no such file")
		d.run("touch copy.db")
		restore.wantFailure("", "the copy is empty")
		d.run("cp backups/*.db copy.db")
		restore.wantSuccess("")
		d.startNode()
	})
	if got := heartbeats.Load(); got != 1 {
		t.Errorf("got %d heartbeats, want one for the good backup", got)
	}
}

func testLostPostgresLedger(t *testing.T) {
	t.Parallel()
	d, lost, redis := newPostgresDrill(t)
	nightly, heartbeats := d.cronJob(backupPage)
	restore := d.findPastedBlock(restorePage, "setup-postgres")
	backUp := func() {
		d.follow(backupPage, "backup")
		nightly.wantFailure("unset NOTIFIER_OWNER_URL", "set NOTIFIER_OWNER_URL")
		nightly.wantSuccess("")
		restore.wantFailure("", "already has a ledger")
	}
	d.runWithoutJournal(backUp, func() {
		const listChecksums = "cksum backups/*"
		checksums := d.run(listChecksums)
		e2e.ExecSQL(t, lost.URL(), "ALTER DATABASE notifier RENAME TO before_restore")
		e2e.RequireNoError(t, redis.Flush()) // its journal and tombstones would prevent the duplicates
		nightly.wantFailure("", "does not exist")
		d.wantOutput(listChecksums, checksums)

		restore.wantFailure("unset NOTIFIER_ADMIN_URL", "NOTIFIER_ADMIN_URL")
		d.run("mv ledger.dump good.dump && touch ledger.dump")
		restore.wantFailure("", "too short")
		d.run("cp backups/*.dump ledger.dump")
		d.follow(restorePage, "restore")
		d.startNode() // with the same ledger-url
		d.run("notifier backup with-the-same-owner.dump")
	})
	if got := heartbeats.Load(); got != 1 {
		t.Errorf("got %d heartbeats, want one for the good backup", got)
	}
}

// A restore holds the scheduled emails, so the one that was cancelled after the backup can be cancelled again.
func TestLostJournalPage_RepeatsCancellation(t *testing.T) {
	t.Parallel()
	r := newRunbook(t)
	r.startNode()
	due := time.Now().Add(20 * time.Second).UTC().Format(time.RFC3339)
	for _, name := range []string{"ann", "bob"} {
		r.run(fmt.Sprintf("notifier send -type order_shipped -recipient %s -key %[1]s -to email=%[1]s@example.com "+
			"-data order_id=42 -data carrier=DHL -send-at %s", name, due))
	}
	r.follow(backupPage, "backup")
	r.run("notifier cancel -key ann")
	r.stopNode()

	r.run("mv ledger.dump copy.db && rm -r notifier.journal")
	r.follow(restorePage, "sqlite")
	r.startNode()
	testkit.Eventually(t, "Ann's email is due and held", func() bool {
		return strings.Contains(r.run("notifier list -reason paused"), " ann ")
	})
	r.run("notifier cancel -key ann")
	r.resumeAfterRestore()
	r.wantOutput("curl -s 'http://127.0.0.1:2080/_simulate/inbox?wait=1m'", "bob@example.com")
	r.stopNode() // finishes any request in flight
	if inbox := r.run("curl -s http://127.0.0.1:2080/_simulate/inbox"); strings.Count(inbox, `"address"`) != 1 {
		t.Errorf("got the inbox %s, want only Bob's email", inbox)
	}
}

func TestRestored_ReportsAnEmptyLedger(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := newRunbook(t)
	for _, token := range []string{"empty", "filled"} {
		r.run("notifier serve -restored-token " + token + " &")
		pause := r.run(`notifier pauses | grep '"` + token + `"'`)
		if got := strings.Contains(pause, "has no notifications"); got != (token == "empty") {
			t.Errorf("with the ledger %s, got the pause %s", token, pause)
		}
		r.sendOnce("ann")
		r.stopNode()
	}
}

func TestReconcilePage_StopsWithoutItsInput(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	const page = "operations/reconcile.md"
	r := newRunbook(t)
	r.export("PGHOST", r.dir)
	r.startNode()
	r.run("touch provider.jsonl") // an earlier download, which has no violations
	r.findPastedBlock(page, "provider.jsonl").wantFailure(brokenCommand("curl"), "curl failed")
	r.findPastedBlock(page, "keys.txt").wantFailure("", "DATABASE_URL")
}
