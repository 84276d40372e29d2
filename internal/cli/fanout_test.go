package cli

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

// fanoutTest is a server with the email type "bill".
type fanoutTest struct {
	*cli
	sim *simulate.Server
}

func newFanoutTest(t *testing.T) *fanoutTest {
	dir, sim := newSimulatedProject(t)
	testkit.WriteFiles(t, dir, map[string]string{
		"policies/bill.yaml":        "order: claim_first\nchannels: [{channel: email}]\ndata: {name: {}, total: {}, overdue: {}, due: {}}\n",
		"templates/bill/email.yaml": `{text: Hi, subject: '{{.name | default "Customer"}} {{if .overdue}}owes{{else}}paid{{end}} {{money (default 0 .total) "USD"}}{{with .due}} {{date . "long"}}{{end}}'}`,
	})
	c := newCLI(t, nil)
	c.env = map[string]string{"NOTIFIER_SERVER": c.serve(filepath.Join(dir, configName)).url}
	return &fanoutTest{c, sim}
}

// upload runs fanout on a file, and checks its exit code and parts of its output.
func (f *fanoutTest) upload(text, flags string, wantCode int, wants ...string) {
	f.t.Helper()
	dir := f.t.TempDir()
	testkit.WriteFiles(f.t, dir, map[string]string{"f.csv": text})
	stdout, stderr, code := f.run(append([]string{"fanout", filepath.Join(dir, "f.csv"), "-type", "bill", "-key", "k"}, strings.Fields(flags)...)...)
	if code != wantCode || slices.ContainsFunc(wants, func(want string) bool { return !strings.Contains(stdout+stderr, want) }) {
		f.t.Errorf("fanout %s: got exit code %d and\n%s%swant %d and %q", flags, code, stdout, stderr, wantCode, wants)
	}
	if strings.Contains(stderr, "new -key") || strings.Contains(stderr, "new key") {
		f.t.Errorf("fanout %s advises a new key, which would notify everyone again:\n%s", flags, stderr)
	}
}

// wantEmails waits until nothing is pending, and compares the address and subject of each email.
func (f *fanoutTest) wantEmails(want ...string) {
	f.t.Helper()
	testkit.Eventually(f.t, "all deliveries finish", func() bool {
		list := f.mustRun("list")
		return !strings.Contains(list, "pending") && !strings.Contains(list, "sending")
	})
	var got []string
	for _, e := range f.sim.Effects() {
		got = append(got, e.Address+": "+e.Title)
	}
	if diff := cmp.Diff(want, slices.Sorted(slices.Values(got))); diff != "" {
		f.t.Errorf("emails (-want +got):\n%s", diff)
	}
}

func TestFanout_InterpretsCells(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	const file = "recipient;email;name;total;overdue;due\n1;a@example.com;Ann;19,90;t;14.03.2026\n2;b@example.com;\\N;2.500;f;\n3;c@example.com;Cy;5;FALSCH;04.03.2026\n"
	f.upload(file, "-dry-run", 1, `column "total": data.total`, `"subject": "Ann owes $19.90 March 14, 2026"`, "f.csv:3:", "f.csv:4:", "-file-locale", "1 valid, 0 duplicates, 2 rejected")
	if got := f.mustRun("fanouts"); got != "no fan-outs\n" {
		t.Errorf("the dry run stored %s", got)
	}
	f.upload(file, "", 1, "1 added, 0 already added, 2 rejected")
	f.upload(file, "-file-locale de", 0, "2 added, 1 already added", "the stored text of 1 recipient added earlier is unchanged", "notifier cancel -fanout fan_")
	f.wantEmails("a@example.com: Ann owes $19.90 March 14, 2026", "b@example.com: Customer paid $2,500.00", "c@example.com: Cy paid $5.00 March 4, 2026")
}

func TestFanout_ReportsAddressesWithoutMessage(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	const file = "recipient,email,phone\n1,a@example.com\n1,b@example.com\n1,A@example.com\n2,\"{c@example.com,oops}\"\n3,d@example.com,+15555550100\n"
	for _, flags := range []string{"-dry-run", ""} {
		f.upload(file, flags, 1, "f.csv:3: line 2 has the same recipient", "f.csv:5: to.email[1] gets no message", "f.csv:6: to.sms gets no message", " 1 rejected")
	}
	f.upload("recipient,email\n1,b@example.com\n", "", 1, "f.csv:2: the recipient was already added with other addresses")
	f.upload("recipient,email,phone\n4,e@example.com,+15555550100\n", "", 1, "no message for 1 address", "for future uploads")
	f.wantEmails("a@example.com: Customer paid $0.00", "c@example.com: Customer paid $0.00", "d@example.com: Customer paid $0.00", "e@example.com: Customer paid $0.00")
}

func TestFanout_RerunWithChangedData(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	f.upload("recipient,email,total\n1,a@example.com,5\n", "", 0, "1 added")
	f.upload("recipient,email,total\n1,a@example.com,6\n2,b@example.com,7\n", "", 1, "f.csv:2: key_reused", "is not notified again", "1 added")
	f.wantEmails("a@example.com: Customer paid $5.00", "b@example.com: Customer paid $7.00")
}

func TestFanout_UnusedColumns(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	const file = "recipient,email,LEID,name,Last Changed,notes\n1,a@example.com,7,Ann,today,\n"
	f.upload(file, "", 1, `-ignore "LEID,Last Changed,notes"; nothing was sent`)
	f.upload(file, "-ignore leid,last_changed", 0, "does not declare: notes", "1 added")
	f.wantEmails("a@example.com: Ann paid $0.00")
}

func TestFanout_AddressAsRecipientID(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	// Earlier releases lowercased a recipient ID that is an email address, so existing fan-outs and opt-outs may
	// store it in lowercase.
	f.upload("recipient,email\nold@example.com,Old@example.com\n", "", 0, "1 added")
	f.mustRun("suppress", "-recipient", "bob@example.com")
	f.mustRun("suppress", "-recipient", "Cy@example.com")
	f.upload("email\nOld@example.com\nAnn@example.com\nANN@example.com\nBob@example.com\nCy@example.com\n", "-column recipient=email", 0, "3 added, 2 already added")
	f.wantEmails("Ann@example.com: Customer paid $0.00", "Old@example.com: Customer paid $0.00")
	if got := f.mustRun("forget", "-recipient", "Ann@example.com", "-yes"); got != "1 notification erased\n" {
		t.Errorf("forget printed %q", got)
	}
}

// A running fan-out's count omits the members that workers cancel, so the command points to the totals.
func TestCancelFanout_ReportsPartialCount(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	// No worker leases a scheduled delivery, so the counts are exact.
	tomorrow := time.Now().Add(24 * time.Hour).Format(time.RFC3339)
	f.upload("recipient,email\n1,a@example.com\n2,b@example.com\n", "-send-at "+tomorrow, 0, "2 added")
	id := regexp.MustCompile(`fan_\w+`).FindString(f.mustRun("fanouts"))
	for _, tc := range []struct {
		flags, stdout string
		isPartial     bool
	}{
		{"-dry-run", "dry run: 2 cancelled\n", false},
		{"-yes -recipient 1", "1 cancelled\n", false},
		{"-yes", "fan-out cancelled: 1 cancelled\n", true},
	} {
		stdout, stderr, _ := f.run(strings.Fields("cancel -fanout " + id + " " + tc.flags)...)
		if stdout != tc.stdout || strings.Contains(stderr, `partial: run "notifier fanouts `+id) != tc.isPartial {
			t.Errorf("%s: got %q and %q, want %q, and a note about a partial count: %t", tc.flags, stdout, stderr, tc.stdout, tc.isPartial)
		}
	}
}

// The note about a partial count goes to standard error, so standard output remains one JSON value.
func TestCancelFanout_JSONReportsPartialCount(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	f.upload("recipient,email\n1,a@example.com\n", "", 0, "1 added")
	id := regexp.MustCompile(`fan_\w+`).FindString(f.mustRun("fanouts"))
	stdout, stderr, code := f.run("cancel", "-fanout", id, "-yes", "-json")
	if code != 0 || !json.Valid([]byte(stdout)) || !strings.Contains(stderr, "this count is partial") {
		t.Errorf("got exit code %d, %q and %q, want JSON and a note about a partial count", code, stdout, stderr)
	}
}

// At this rate, the first request has only one row.
func TestFanout_ColumnsThatStartEmpty(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	const file = "recipient,email,Notes,Opted Out\n1,a@example.com,,\n2,b@example.com,,TRUE\n3,c@example.com,called,no\n"
	f.upload(file, "-rate 20", 1, `f.csv:3: column "Opted Out" marks an opt-out`, `f.csv:4: the skipped column "Notes" has values`, "for future uploads")
	f.wantEmails("a@example.com: Customer paid $0.00", "c@example.com: Customer paid $0.00")
	f.upload(file, "-rate 20 -ignore opted_out", 0, "1 added, 2 already added")
}
