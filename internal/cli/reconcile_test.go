package cli

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

func TestReconcile_RejectsInvalidFlags(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"-since yesterday":                  "must be a time",
		"-since 1h -until 2h":               "-until must be later",
		"-since 30m":                        "excludes the whole range",
		"-slack -1s":                        "must not be negative",
		"-settle":                           "-settle requires -provider-log",
		"-provider-log x -format csv":       "use -columns",
		"-provider-log x -columns time=at":  "at least one of delivery and provider_id",
		"-provider-log x -columns sid=ID":   "must be FIELD=COLUMN",
		"-provider-log x -channel mail":     "must be one of",
		"-provider-log x -time-zone Nether": "IANA time zone",

		"-arrived ok":               "-arrived requires -provider-log",
		"-provider-log x -arrived=": "must not be empty",

		"-provider-log x -columns time=at,delivery=id -settle":               "add -all-arrived",
		"-provider-log x -columns time=at,delivery=id,status=s -all-arrived": "pass it as -arrived",
	} {
		if _, stderr, code := newCLI(t, nil).run(strings.Fields("reconcile " + args)...); code != 2 || !strings.Contains(stderr, want) {
			t.Errorf("%s: got exit code %d and %q, want 2 and %q", args, code, stderr, want)
		}
	}
}

func TestReconcile_StatusThatNoRowHas(t *testing.T) {
	t.Parallel()
	c, _ := serveSimulatedProject(t)
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{
		"both.json":   `{"at": "2026-12-01T09:00:00Z", "id": "a", "status": "sent", "result": {"status": "sent"}}`,
		"nested.json": `{"at": "2026-12-01T09:00:00Z", "id": "b", "result": {"status": "failed"}}`,
	})
	for _, tc := range []struct {
		status, settle string
		wantCode       int
		wantMessage    bool
	}{
		{"status", "-settle", 1, true},
		{"status", "-settle=false", 0, true},
		{"result.status", "-settle", 0, false},
	} {
		_, stderr, code := c.run("reconcile", "-provider-log", filepath.Join(dir, "both.json"), "-provider-log", filepath.Join(dir, "nested.json"),
			"-columns", "time=at,provider_id=id,status="+tc.status, tc.settle)
		if code != tc.wantCode || strings.Contains(stderr, "no row of the log has the member") != tc.wantMessage {
			t.Errorf("%+v: got exit code %d and %q", tc, code, stderr)
		}
	}
}

func TestReconcile_ArrivedFlags(t *testing.T) {
	t.Parallel()
	c, _ := serveSimulatedProject(t)
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{"log.csv": "Sid,SentDate,Status\nSM1,2026-12-01T09:00:00Z,Handset\n"})
	log := filepath.Join(dir, "log.csv")
	const columns = "-columns time=SentDate,provider_id=Sid"
	for _, tc := range []struct{ log, flags, warning string }{
		{log, columns + " -all-arrived", ""},
		{log, columns + ",status=Status", `"Handset" (1 row) settles nothing`},
		{log, columns + ",status=Status -arrived other -arrived handset", ""},
		{"twilio:" + log, "", `"Handset" (1 row) settles nothing`},
		{"twilio:" + log, "-arrived handset", ""},
	} {
		_, stderr, code := c.run(append([]string{"reconcile", "-settle", "-provider-log", tc.log}, strings.Fields(tc.flags)...)...)
		if code != 0 || !isOnlyWarning(stderr, tc.warning) {
			t.Errorf("%+v: got exit code %d and %q", tc, code, stderr)
		}
	}
}

func TestCoveredChannels_LogOfCustomColumns(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		logged map[notifier.Channel]bool
		want   []notifier.Channel
	}{
		{map[notifier.Channel]bool{"": true}, nil},
		{map[notifier.Channel]bool{"": true, "sms": true}, []notifier.Channel{"sms"}},
		{map[notifier.Channel]bool{"": true, "sms": true, "email": true}, nil},
	} {
		if got := coveredChannels(tc.logged); !slices.Equal(got, tc.want) {
			t.Errorf("%v: got %v, want %v", tc.logged, got, tc.want)
		}
	}
}

func TestReconcile_TwoLogs(t *testing.T) {
	t.Parallel()
	c, _ := serveSimulatedProject(t)
	c.mustRun("send", "-type", "order_shipped", "-key", "k", "-recipient", "u_1", "-data", "order_id=1", "-data", "carrier=DHL",
		"-to", "sms=+15555550100", "-to", "apns="+strings.Repeat("ab", 32), "-wait", "30s")
	export := "Sid,SentDate,Status\n"
	for i, offset := range []time.Duration{-time.Hour, time.Hour} {
		export += fmt.Sprintf("SMf%031d,%s,Hard Bounce\n", i, time.Now().Add(offset).Format(time.RFC3339))
	}
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{
		"twilio.csv": export,
		"mail.log":   time.Now().Format(time.RFC3339) + " mx postfix/smtp[12]: 4F2A1B3C9D: to=<a@example.com>, dsn=2.0.0, status=sent (250 ok)\n",
	})
	stdout, stderr, code := c.run("reconcile", "-slack", "0s",
		"-provider-log", filepath.Join(dir, "twilio.csv"), "-provider-log", filepath.Join(dir, "mail.log"))
	if _, violation, _ := strings.Cut(stdout, "\n1 violation\n"); code != 3 || !strings.Contains(violation, "sms") {
		t.Errorf("got exit code %d and\n%swant 3, with the SMS missing but not the push", code, stdout)
	}
	if strings.Count(stderr, `the unrecognized status "Hard Bounce" (2 rows)`) != 1 {
		t.Errorf("got %q, want one warning about the status", stderr)
	}
}

// sendIntoPostfixBacklog sends an email. It returns the delivery's ID, and a Postfix log in which the email was received
// under the queue ID 4F2A1B3C9D, but has not reached the active queue.
func sendIntoPostfixBacklog(t *testing.T, c *cli, url string) (id, log string) {
	t.Helper()
	var n struct {
		Deliveries []struct {
			ID         string `json:"id"`
			CollapseID string `json:"collapse_id"`
		} `json:"deliveries"`
	}
	if err := json.Unmarshal([]byte(c.mustRun(sendArgs(url, map[string]string{"-wait": ""})...)), &n); err != nil {
		t.Fatal(err)
	}
	d, dir := n.Deliveries[0], t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{
		"mail.log": time.Now().Format(time.RFC3339) + " mx postfix/cleanup[12]: 4F2A1B3C9D: message-id=<" + d.CollapseID + "@example.com>\n",
	})
	return d.ID, filepath.Join(dir, "mail.log")
}

func TestReconcile_SettleStopsAtPostfixBacklog(t *testing.T) {
	t.Parallel()
	c, url := serveSimulatedProject(t)
	c.mustRun("pause", "-type", "order_shipped")
	id, log := sendIntoPostfixBacklog(t, c, url)
	for settle, want := range map[string]int{"-settle=false": 0, "-settle": 2} {
		stdout, stderr, code := c.run("reconcile", "-slack", "0s", "-provider-log", log, settle)
		if code != want || !strings.Contains(stdout, id+"  queue ID 4F2A1B3C9D") {
			t.Errorf("%s: got exit code %d, %q and\n%swant %d, with the delivery and its queue ID", settle, code, stderr, stdout, want)
		}
	}
}

func TestReconcile_SettleStopsAtLeasedEmailOnlyDuringPause(t *testing.T) {
	t.Parallel()
	var arrived atomic.Bool
	respond := make(chan struct{})
	defer close(respond)
	dir, _ := newObservedProject(t, func(simulate.Entry) {
		arrived.Store(true)
		<-respond
	})
	url := newCLI(t, nil).serve(filepath.Join(dir, configName)).url
	c := newCLI(t, map[string]string{"NOTIFIER_SERVER": url})
	id, log := sendIntoPostfixBacklog(t, c, url)
	testkit.Eventually(t, "the email is in flight", arrived.Load)
	settle := func(when string, want int) {
		t.Helper()
		stdout, stderr, code := c.run("reconcile", "-slack", "0s", "-provider-log", log, "-settle")
		if code != want || strings.Contains(stdout, id+"  queue ID") != (want != 0) {
			t.Errorf("%s: got exit code %d, %q and\n%swant %d", when, code, stderr, stdout, want)
		}
		if stdout := c.mustRun("reconcile", "-slack", "0s", "-provider-log", log); strings.Contains(stdout, id+"  queue ID") != (want != 0) {
			t.Errorf("%s, without -settle: got\n%s", when, stdout)
		}
	}
	c.mustRun("pause", "-channel", "sms")
	settle("during the pause of another channel", 0)
	pause := strings.Fields(c.mustRun("pause", "-type", "order_shipped"))[0]
	settle("during the pause of its type", 2)
	c.mustRun("resume", pause)
	settle("after the pause", 0)
}

func TestReconcile_ComparesWithAReadOnlyKey(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{"log.csv": "Sid,SentDate,Status\nSM1,2026-12-01T09:00:00Z,delivered\n"})
	reader, args := serveWithKeys(t)("blog"), []string{"reconcile", "-provider-log", "twilio:" + filepath.Join(dir, "log.csv")}
	if stdout, stderr, code := reader.run(args...); code != 0 || stderr != "" || !strings.Contains(stdout, "provider log: 1 record") {
		t.Errorf("got exit code %d, %q and\n%swant a comparison with the log", code, stderr, stdout)
	}
}
