package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/testkit"
)

// incident is a server on which a test follows the commands' advice, and then checks who received a message. Each
// message has one name, which is its idempotency key, its recipient, and the local part or path of its addresses.
type incident struct {
	*cli
	sim *simulate.Server
	url string
}

var (
	rejectEmails    = simulate.Fault{Channel: "email", Kind: simulate.FaultStatus, Status: 554, Reason: "5.7.1 Refused"}
	loseEmailReply  = simulate.Fault{Channel: "email", Kind: simulate.FaultCloseAfterDot}
	advisedCommands = regexp.MustCompile(`run: notifier (.*)`)
)

func newIncident(t *testing.T) *incident {
	t.Helper()
	const email = "order: send_first\nchannels: [email]\n"
	files := fstest.MapFS{}
	for typ, policy := range map[string]string{
		"note":   email + "data: {v: {filled: true}}",
		"code":   email + "data: {v: {filled: true, code: true}}",
		"link":   email + "data: {v: {filled: true, secret: true}}\nignore_unsubscribes: true",
		"capped": email + "data: {v: {filled: true, code: true}}\ncaps: [{name: one, limit: 1, window: 1h}]",
		"pin":    email + "data: {v: {filled: true, secret: true}}",
		"once":   "order: claim_first\nchannels: [email]\ndata: {v: {filled: true}}",
		"otp":    "order: claim_first\nchannels: [email]\ndata: {v: {filled: true, code: true}}",
		"hook":   "order: send_first\nchannels: [webhook]\ndata: {v: {filled: true}}",
		"routed": "order: send_first\nroute: first\nchannels: [{channel: email, give_up_after: 1m}, webhook]\ndata: {v: {filled: true}}",
	} {
		lifetime := "expires_after: 2h\n"
		if typ == "link" { // only this type's content is erased at its expiry
			lifetime = "expires_after: 1h\n"
		}
		files["policies/"+typ+".yaml"] = &fstest.MapFile{Data: []byte(lifetime + policy)}
		files["templates/"+typ+"/email.yaml"] = &fstest.MapFile{Data: []byte("subject: Hi\ntext: Use {{.v}}")}
		files["templates/"+typ+"/webhook.yaml"] = &fstest.MapFile{Data: []byte("body: Use {{.v}}")}
	}
	dir, sim := newSimulatedProject(t)
	if err := os.CopyFS(dir, files); err != nil {
		t.Fatal(err)
	}
	url := newCLI(t, nil).serve(filepath.Join(dir, configName)).url
	return &incident{newCLI(t, map[string]string{"NOTIFIER_SERVER": url}), sim, url}
}

// send sends a message, waits for its outcome, and returns the ID of its first delivery.
func (in *incident) send(typ, name string, flags ...string) string {
	in.t.Helper()
	id, stderr := in.trySend(typ, name, flags...)
	if id == "" {
		in.t.Fatalf("send %s: %s", name, stderr)
	}
	return id
}

// trySend is like send, but returns "" if the request is rejected, as it is after its expiry.
func (in *incident) trySend(typ, name string, flags ...string) (id, stderr string) {
	args := []string{"send", "-type", typ, "-key", name, "-recipient", name, "-data", "v=481516", "-wait", "20s",
		"-to", "email=" + name + "@example.com", "-to", "webhook=" + in.sim.HTTPURL() + "/hooks/" + name}
	stdout, stderr, _ := in.run(append(args, flags...)...)
	return anyDelivery.FindString(stdout), stderr
}

// newExpiredIncident returns an incident once the messages have expired that setUp sent with the flag from expiry.
func newExpiredIncident(t *testing.T, setUp func(in *incident, expiry func() string)) (in *incident) {
	t.Helper()
	testkit.SetUpAndExpire(t, func(expiry func() time.Time) {
		in = newIncident(t)
		setUp(in, func() string { return "-expires-at=" + expiry().Format(time.RFC3339Nano) })
	})
	return in
}

// wantOutput runs a command, and returns both of its outputs, which must contain each wanted text.
func (in *incident) wantOutput(command string, wanted ...string) string {
	in.t.Helper()
	stdout, stderr, _ := in.run(strings.Fields(command)...)
	for _, want := range wanted {
		if !strings.Contains(stdout+stderr, want) {
			in.t.Errorf("%s: got %q, want %q", command, stdout+stderr, want)
		}
	}
	return stdout + stderr
}

// follow is like wantOutput, and then runs each command that the output suggests.
func (in *incident) follow(command string, wanted ...string) {
	in.t.Helper()
	for _, match := range advisedCommands.FindAllStringSubmatch(in.wantOutput(command, wanted...), -1) {
		in.mustRun(strings.Fields(match[1])...)
	}
}

// wantReceived waits until all deliveries have finished, and compares the names of all messages that have arrived.
func (in *incident) wantReceived(want ...string) {
	in.t.Helper()
	testkit.Eventually(in.t, "all deliveries finish", func() bool {
		return !strings.Contains(in.mustRun("list", "-state", "pending,sending"), "ntf_")
	})
	var got []string
	for _, e := range in.sim.Effects() {
		if e.TookEffect {
			got = append(got, strings.TrimSuffix(filepath.Base(e.Address), "@example.com"))
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		in.t.Fatalf("%q arrived, want %q", got, want)
	}
}

func TestAdvice_RedriveAfterAnOutage(t *testing.T) {
	t.Parallel()
	var rejected, pause string
	in := newExpiredIncident(t, func(in *incident, expiry func() string) {
		in.send("note", "delivered")
		in.sim.SetFaults([]simulate.Fault{rejectEmails})
		in.send("code", "fresh")
		in.send("note", "unsubscribed")
		in.mustRun("suppress", "-recipient", "unsubscribed", "-cause", "unsubscribe")
		rejected, _ = in.trySend("code", "rejected", expiry())
		pause = strings.Fields(in.mustRun("pause", "-channel", "email"))[0]
		for _, typ := range []string{"code", "link", "pin", "note"} {
			in.trySend(typ, typ, expiry(), "-wait=0s")
		}
	})
	in.wantReceived("delivered")
	in.sim.SetFaults(nil)
	in.mustRun("resume", pause)

	in.follow("redrive -type code -yes", "1 expired sign-in message too old", "anyway, add -state expired and -expires", "1 rejected not included")
	in.follow("redrive -type code -expires 2h -yes", request.SignInExpiryWarning)
	in.follow("redrive -type link -yes")
	in.wantReceived("delivered", "fresh")

	in.follow("redrive -channel email -yes", "2 expired not included",
		"1 expired sign-in message too old to send; recipients must request a new code or link\n", "anyway, add -type, -state expired and -expires")
	in.wantOutput("redrive -state rejected -channel email -account main -yes", request.ExpiredSignIn) // the dashboard's command
	in.wantOutput("resolve -state expired -not-sent -redrive -expires 1h -yes", "2 not eligible", "name its type")
	in.wantOutput("redrive -type code -state expired -yes", request.ExpiredSignIn)
	in.follow("resolve -not-sent "+rejected, request.ExpiredSignIn)
	in.wantOutput("redrive "+rejected, request.ExpiredSignIn, "to send it anyway, add -expires")
	in.wantReceived("delivered", "fresh", "pin", "note")

	// An operator can still send expired codes on purpose.
	in.mustRun("redrive", rejected, "-expires", "1h")
	in.wantOutput("redrive -type code -state expired -expires 1h -yes", "1 redriven")
	in.wantOutput("redrive -recipient code -state expired -expires 1h -yes", "1 already done\n")
	in.wantReceived("delivered", "fresh", "pin", "note", "rejected", "code")
}

func TestAdvice_SignInsWithoutATypeFilter(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{"f.csv": "recipient,email,v\ninvited,invited@example.com,481516\n"})
	var fanout string
	in := newExpiredIncident(t, func(in *incident, expiry func() string) {
		in.sim.SetFaults([]simulate.Fault{rejectEmails})
		in.send("otp", "fresh")
		stdout, _, _ := in.run("fanout", filepath.Join(dir, "f.csv"), "-type", "code", "-key", "k", expiry())
		fanout, _, _ = strings.Cut(stdout, ":")
		in.trySend("otp", "stale", expiry())
		in.wantReceived()
	})
	in.sim.SetFaults(nil)

	in.follow("redrive -yes -fanout "+fanout, "too old to send")
	for _, mode := range []string{"-dry-run", "-yes"} {
		in.wantOutput("resolve -state rejected -not-sent -redrive -expires 1h "+mode, "1 redriven", request.ExpiredSignIn)
	}
	in.wantReceived("fresh")
}

// A code that is valid now can expire before the cap has room, so the command must keep its expiry.
func TestAdvice_CappedSignIn(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.send("capped", "ann")
	in.send("capped", "ann", "-key=second")
	in.wantOutput("redrive -type capped -channel email", "run: notifier redrive -reason capped -channel email -type capped\n")
}

func TestAdvice_PendingWebhooksStayScheduled(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.send("hook", "acme", "-wait=0s", "-send-at="+time.Now().Add(time.Hour).Format(time.RFC3339))
	in.follow("redrive -recipient acme -expires 1h -yes", "1 pending webhook not included")
	in.wantOutput("status -key acme", "pending (scheduled)")
}

func TestAdvice_RefusedRedriveAfterAResolution(t *testing.T) {
	t.Parallel()
	var id string
	in := newExpiredIncident(t, func(in *incident, expiry func() string) {
		in.sim.SetFaults([]simulate.Fault{loseEmailReply})
		id, _ = in.trySend("once", "ann", expiry())
		in.sim.SetFaults(nil)
	})
	command := "resolve -not-sent -force -redrive " + id

	const stored = "the delivery was resolved as not sent, but not redriven"
	if got := in.wantOutput(command+" -dry-run", "has expired"); strings.Contains(got, stored) {
		t.Errorf("the dry run reports a resolution: %s", got)
	}
	in.wantOutput(command+" -dry-run -expires 1h", "can be resolved")
	in.wantOutput(command, "has expired", stored, "add -expires")
	in.wantOutput(command+" -dry-run", "has expired")
	in.wantOutput(command+" -dry-run -expires 1h", "can be resolved")
	in.wantReceived("ann")
	for _, flags := range []string{"", " -dry-run", ""} {
		in.mustRun(strings.Fields(command + " -expires 1h" + flags)...)
	}
	in.wantReceived("ann", "ann")
}

func TestAdvice_RedriveAfterResolve(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.sim.SetFaults([]simulate.Fault{rejectEmails})
	failed := in.send("note", "failed")
	replaced := in.send("routed", "replaced")
	cancelled := in.send("note", "cancelled")
	in.mustRun("cancel", "-key", "cancelled")
	in.sim.SetFaults(nil)

	in.wantOutput("resolve -not-sent -redrive -dry-run "+failed, "run: notifier redrive "+failed)
	in.follow("resolve -not-sent "+replaced, "webhook step was sent")
	in.follow("resolve -not-sent "+cancelled, "was cancelled")
	in.follow("resolve -not-sent -server "+in.url+" "+failed, "redrive "+failed+" -server "+in.url)
	in.wantOutput("redrive -state rejected -yes", "2 not eligible", "to send it anyway, redrive the delivery by its ID")
	in.wantReceived("failed", "replaced")
	in.mustRun("redrive", cancelled)
	in.wantReceived("failed", "replaced", "cancelled")
}

func TestAdvice_KeepsOptOuts(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	const optedOut = "remove it only at their request"
	for cause, want := range map[string]string{"unsubscribe": optedOut, "complaint": optedOut, "stop": optedOut, "operator": "remove it first"} {
		in.mustRun("suppress", "-address", cause+"@example.com", "-cause", cause)
		id := in.send("note", cause)
		in.wantOutput("redrive "+id, want)
		in.wantOutput("redrive -reason suppression -yes -recipient "+cause, want)
		in.wantOutput("resolve -not-sent -redrive -dry-run "+id, want)
		in.follow("resolve -not-sent "+id, want)
	}
	in.wantReceived()
}

func TestAdvice_GoneWebhookURL(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.sim.SetFaults([]simulate.Fault{{Channel: "webhook", Kind: simulate.FaultStatus, Status: 410, Times: 1}})
	in.send("hook", "acme")
	in.send("hook", "acme", "-key=second")
	in.mustRun("suppress", "-recipient", "left", "-cause", "unsubscribe")
	in.send("hook", "left")

	in.follow("redrive -recipient left -yes")
	in.follow("redrive -recipient acme -yes", "notifier unsuppress", "1 suppressed webhook", "1 rejected")
	in.wantReceived("acme", "acme")
}

func TestAdvice_RedriveInsteadOfResend(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	cancelled := in.send("note", "cancelled", "-wait=0s", "-send-at="+time.Now().Add(time.Hour).Format(time.RFC3339))
	in.mustRun("cancel", "-key", "cancelled")
	if got := in.wantOutput("resend -key k "+cancelled, "is cancelled"); strings.Contains(got, "redrive") {
		t.Errorf("got advice that the server would reject: %s", got)
	}

	in.sim.SetFaults([]simulate.Fault{rejectEmails})
	failed := in.send("note", "failed")
	in.wantOutput("resend -key k "+failed, "use a redrive")
	in.mustRun("redrive", failed)
	in.wantReceived()
	in.sim.SetFaults(nil)
	in.wantOutput("redrive -state rejected -yes", "use -include-redrives-before TIME")
	cutoff := time.Now().Format(time.RFC3339Nano)
	for range 2 {
		in.mustRun("redrive", "-state", "rejected", "-yes", "-include-redrives-before", cutoff)
	}
	in.wantReceived("failed")
}

func TestFilters_MalformedAddressStillSelects(t *testing.T) {
	t.Parallel()
	in := newIncident(t)
	in.send("note", "ann", "-to", "email=ann@@example.com")
	in.wantOutput("resolve -not-sent -state rejected -address ann@@example.com -yes", "1 resolved", "warning: filter.address")
}

func TestAdvice_NewTenant(t *testing.T) {
	t.Parallel()
	command := strings.Split(commandAdvice("tenant"), `"`)[1]
	dir := t.TempDir()
	newCLI(t, nil).mustRun("init", dir)
	newCLI(t, nil).mustRun(append(strings.Fields(strings.ToLower(command))[1:], "-config", filepath.Join(dir, configName))...)
}
