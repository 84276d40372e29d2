package manual

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/procstate"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/internal/tools/demo"
	"github.com/notifier/notifier/internal/tools/initial"
)

// demoRun is a running "notifier demo" with its own TMPDIR.
type demoRun struct {
	t      *testing.T
	cmd    *exec.Cmd
	tmp    string
	exited chan struct{}

	mu             sync.Mutex
	stdout, stderr bytes.Buffer
}

// lockedWriter captures one of the demo's outputs, so that tests can read it while the demo runs.
type lockedWriter struct {
	r *demoRun
	b *bytes.Buffer
}

func (w lockedWriter) Write(p []byte) (int, error) {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	return w.b.Write(p)
}

func (r *demoRun) readOutput() (stdout, stderr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.stdout.String(), r.stderr.String()
}

func startDemo(t *testing.T, bin string, args ...string) *demoRun {
	t.Helper()
	r := &demoRun{t: t, tmp: t.TempDir(), exited: make(chan struct{})}
	r.cmd = exec.Command(bin, append([]string{"demo"}, args...)...)
	r.cmd.Env = append(os.Environ(), "TMPDIR="+r.tmp)
	r.cmd.Stdout, r.cmd.Stderr = lockedWriter{r, &r.stdout}, lockedWriter{r, &r.stderr}
	if err := r.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = r.cmd.Wait() // the result is in ProcessState
		close(r.exited)
	}()
	t.Cleanup(func() {
		_ = r.cmd.Process.Kill() // it is still running only if the test failed
		<-r.exited
	})
	return r
}

func (r *demoRun) awaitExit(want int) {
	r.t.Helper()
	select {
	case <-r.exited:
	case <-time.After(testkit.Timeout):
		out, _ := r.readOutput()
		r.t.Fatalf("the demo did not end:\n%s", out)
	}
	if got := r.cmd.ProcessState.ExitCode(); got != want {
		out, err := r.readOutput()
		r.t.Fatalf("exit code %d, want %d\n%s\n%s", got, want, out, err)
	}
}

func (r *demoRun) awaitOutput(text string) {
	r.t.Helper()
	testkit.Eventually(r.t, "the demo prints "+text, func() bool {
		out, stderr := r.readOutput()
		select {
		case <-r.exited:
			if !strings.Contains(out, text) {
				r.t.Fatalf("the demo has ended:\n%s\n%s", out, stderr)
			}
		default:
		}
		return strings.Contains(out, text)
	})
}

var (
	demoProcess = regexp.MustCompile(`process (\d+)`)
	demoURL     = regexp.MustCompile(`The API is available at (\S+) until`)
	demoLab     = regexp.MustCompile(`(http://\S+)  the lab: `)
)

// checkProcessesExited checks that every process ID in the output is gone.
func (r *demoRun) checkProcessesExited() {
	r.t.Helper()
	out, _ := r.readOutput()
	named := demoProcess.FindAllStringSubmatch(out, -1)
	if len(named) < 2 {
		r.t.Fatalf("no processes are named:\n%s", out)
	}
	for _, m := range named {
		pid, err := strconv.Atoi(m[1])
		if err != nil {
			r.t.Fatal(err)
		}
		testkit.Eventually(r.t, "process "+m[1]+" is gone", func() bool { return procstate.HasExited(pid) })
	}
}

func (r *demoRun) checkTempDirEmpty() {
	r.t.Helper()
	left, err := os.ReadDir(r.tmp)
	if err != nil {
		r.t.Fatal(err)
	}
	for _, e := range left {
		r.t.Errorf("%s is left behind", e.Name())
	}
}

func TestDemo(t *testing.T) {
	t.Parallel()
	bin := testkit.Binary(t)
	for name, test := range map[string]func(*testing.T, string){
		"runs the main scenes":           testDemoRunsMainScenes,
		"serves until interrupted":       testDemoServesUntilInterrupted,
		"serves pages during the scenes": testDemoServesPagesDuringScenes,
		"interrupted in a scene":         testDemoInterruptedInScene,
		"a kill stops its children":      testDemoKillStopsChildren,
		"reports a taken port":           testDemoReportsTakenPort,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, bin)
		})
	}
}

const terminalWidth = 80

func testDemoRunsMainScenes(t *testing.T, bin string) {
	r := startDemo(t, bin, "-once")
	out := r.checkScenes(slices.DeleteFunc(demo.Scenes(), func(s demo.Scene) bool { return !s.Main }),
		"price_drop claim_first 9 9 0 9 0 3",
		"weekly_digest claim_first [2-6] [2-6] 0 [2-6] 0 0",
		"order_shipped send_first 12 18 19 18 4 1",
	)
	for _, want := range []string{"push request 3: ", "claim_first (at most once): 6 sent, 2 unknown, 0 retried", "send_first (at least once): 8 sent, 2 retried"} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
	// Progress lines depend on the speed of the machine.
	if n := strings.Count(out, "\n") - strings.Count(out, "waiting for"); n > 80 {
		t.Errorf("%d lines, want at most 80:\n%s", n, out)
	}
}

func TestDemo_RunsAllScenes(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	startDemo(t, testkit.Binary(t), "-once", "-all").checkScenes(demo.Scenes(),
		"price_drop claim_first 11 12 0 11 0 4",
		"weekly_digest claim_first [2-6] [2-6] 0 [2-6] 0 0",
		"appointment send_first 1 1 0 1 0 0",
		"login_code send_first 14 13 0 12 0 0",
		"order_shipped send_first 16 23 19 23 6 1",
		"payment_event send_first 2 3 0 2 0 0",
	)
}

// checkScenes waits for the demo to succeed, checks that it printed the scenes and the table rows, and returns its
// output. The columns are type, order, accepted, requests, replays, arrived, possibly duplicated and possibly lost.
func (r *demoRun) checkScenes(scenes []demo.Scene, rows ...string) string {
	t := r.t
	r.awaitExit(0)
	out, stderr := r.readOutput()
	if stderr != "" {
		t.Errorf("stderr: %s", stderr)
	}
	for i, s := range scenes {
		if !strings.Contains(out, fmt.Sprintf("Scene %d of %d, %s: %s", i+1, len(scenes), s.Name, s.Title)) || !strings.Contains(out, s.Moral) {
			t.Errorf("the output lacks the title or conclusion of scene %s", s.Name)
		}
	}
	for _, row := range rows {
		if !regexp.MustCompile(`(?m)^` + strings.ReplaceAll(row, " ", " +") + `$`).MatchString(out) {
			t.Errorf("the table has no row %q", row)
		}
	}
	for line := range strings.SplitSeq(out, "\n") {
		if n := utf8.RuneCountInString(line); n > terminalWidth {
			t.Errorf("%d columns: %s", n, line)
		}
		if strings.Contains(line, "FAILED") {
			t.Error(line)
		}
	}
	if t.Failed() {
		t.Log(out)
	}
	r.checkProcessesExited()
	r.checkTempDirEmpty()
	return out
}

// Without the permit, a crash makes claim_first send a duplicate. The demo must detect it.
func TestDemo_SeesMissingPermit(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	r := startDemo(t, testkit.Binary(t, "faultpoint", "mutant_no_permit"), "-once", "-scene", "crash")
	r.awaitExit(3)
	out, stderr := r.readOutput()
	want := regexp.MustCompile(`^notifier: demo: the provider log violates a guarantee: claim_first: .* price_drop \w+ dlv_\w+: 2 effects from 2 requests\n$`)
	if !want.MatchString(stderr) {
		t.Errorf("stderr: got %q, want one line like %s", stderr, want)
	}
	if !regexp.MustCompile(`(?m)^price_drop +claim_first +8 +10 +0 +10 `).MatchString(out) {
		t.Errorf("the table does not show the second effects:\n%s", out)
	}
	r.checkProcessesExited()
	r.checkTempDirEmpty()
}

// defaultPort serializes the tests whose demo checks that the default port is free and then binds it.
var defaultPort sync.Mutex

// After the scenes, the demo serves the API until it is interrupted.
func testDemoServesUntilInterrupted(t *testing.T, bin string) {
	defaultPort.Lock()
	defer defaultPort.Unlock()
	r := startDemo(t, bin, "-scene", "key-reuse")
	r.awaitOutput("The API is available at ")
	out, _ := r.readOutput()
	m := demoURL.FindStringSubmatch(out)
	if m == nil {
		t.Fatalf("the output has no API URL:\n%s", out)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, m[1]+"/v1/notifications", strings.NewReader(`{"type": "login_code",
		"recipient": "you", "to": {"sms": [{"number": "+15555550199"}]}, "data": {"code": "123456"}}`))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", "demo/1")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusAccepted {
		t.Errorf("a request like the one it shows: got %s, want 202", resp.Status)
	}
	request := strings.Replace(markedCommands(t, e2e.RepoPath("README.md"), "request")[0], "http://127.0.0.1:8080", m[1], 1)
	if got := makeTerminal(t, servertest.Start).runCommands(t, []string{request})["-i"]; !strings.Contains(got, `"state":"sent"`) {
		t.Errorf("the README's request: got %s, want a notification that is sent", got)
	}
	runLabScenario(t, out)
	r.checkTraffic(m[1])
	if err := r.cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	r.awaitExit(0)
	r.checkProcessesExited()
	r.checkTempDirEmpty()
}

// checkTraffic waits until the event feed has the outcomes of the background traffic.
func (r *demoRun) checkTraffic(serverURL string) {
	r.t.Helper()
	for _, want := range []string{
		"order_shipped apns suppressed capped", "weekly_digest email unknown", "weekly_digest email sent",
		"receipt email rejected invalid_address", "receipt email sent", "login_code apns rejected",
		"login_code sms (sent|delivered)", "price_drop fcm sent", "payment_event webhook sent",
	} {
		testkit.Eventually(r.t, "the event feed has "+want, func() bool {
			resp, err := http.Get(serverURL + "/v1/events?limit=1000")
			if err != nil {
				r.t.Fatal(err)
			}
			defer resp.Body.Close()
			var page notifier.EventPage
			if err := json.NewDecoder(resp.Body).Decode(&page); err != nil {
				r.t.Fatal(err)
			}
			var outcomes strings.Builder
			for _, e := range page.Events {
				if strings.HasPrefix(e.Key, "shop/") || e.Type == "weekly_digest" {
					fmt.Fprintln(&outcomes, e.Type, e.Channel, e.State, e.Reason)
				}
			}
			return regexp.MustCompile(want).MatchString(outcomes.String())
		})
	}
	if out, _ := r.readOutput(); strings.Contains(out, "A simulated request failed") {
		r.t.Errorf("the traffic had an error:\n%s", out)
	}
}

// The dashboard and the lab are announced before the first scene and respond from then on. They link to each other.
func testDemoServesPagesDuringScenes(t *testing.T, bin string) {
	defaultPort.Lock()
	defer defaultPort.Unlock()
	r := startDemo(t, bin, "-scene", "fcm")
	r.awaitOutput("Scene 1 of 1")
	out, _ := r.readOutput()
	intro, _, _ := strings.Cut(out, "Scene 1 of 1")
	urls := map[string]string{}
	for _, page := range []string{"dashboard", "lab"} {
		m := regexp.MustCompile(`(?m)^  ` + page + ` +(http://\S+)$`).FindStringSubmatch(intro)
		if m == nil {
			t.Fatalf("no URL for the %s before the first scene:\n%s", page, intro)
		}
		urls[page] = m[1]
	}
	if page := r.fetch(urls["lab"] + "dashboard"); !bytes.Contains(page, []byte(`<a href="`+urls["lab"]+`">lab</a>`)) {
		t.Errorf("the lab's link does not lead to a dashboard that links back to %s:\n%s", urls["lab"], page)
	}
	r.fetch(urls["dashboard"])
	r.awaitOutput("waiting for order-1008/shipped") // the backoff after FCM's 503
	// This view starts to fill the lab's table, so the interrupt arrives while a scenario runs.
	testkit.Eventually(t, "the lab has a result", func() bool { return bytes.Contains(r.fetch(urls["lab"]), []byte("data-outcome")) })
	if err := r.cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	<-r.exited
	r.checkProcessesExited()
	r.checkTempDirEmpty()
}

// runLabScenario submits the lab's form, to check that the real binary can start the lab's
// processes.
func runLabScenario(t *testing.T, printed string) {
	t.Helper()
	at := demoLab.FindStringSubmatch(printed)
	if at == nil {
		t.Fatalf("the output has no lab URL:\n%s", printed)
	}
	read := func(resp *http.Response, err error) string {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		page, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("the lab: %s, %v\n%s", resp.Status, err, page)
		}
		return string(page)
	}
	token := regexp.MustCompile(`name="token" value="(\w+)"`).FindStringSubmatch(read(http.Get(at[1])))
	if token == nil {
		t.Fatal("the lab's form has no token")
	}
	page := read(http.PostForm(at[1], url.Values{"token": {token[1]}, "hop": {"service"}, "play": {"no-ledger"}}))
	if n := strings.Count(page, `data-outcome="claim_first: twice"`); n != 1 {
		t.Errorf("want a claim_first duplicate after the stateless proxy is killed:\n%s", page)
	}
}

// The interrupt arrives during a scene, while retries are due.
func testDemoInterruptedInScene(t *testing.T, bin string) {
	r := startDemo(t, bin, "-once", "-scene", "cap")
	r.awaitOutput("the response is lost")
	// A second Ctrl-C must not prevent the cleanup.
	for range 2 {
		if err := r.cmd.Process.Signal(os.Interrupt); err != nil {
			t.Fatal(err)
		}
	}
	r.awaitExit(1)
	if _, stderr := r.readOutput(); stderr != "notifier: demo: interrupted; stopped its processes and removed its temporary directory\n" {
		t.Errorf("stderr: %q", stderr)
	}
	r.checkProcessesExited()
	r.checkTempDirEmpty()
}

// A killed demo cannot clean up, but its child processes die with it.
func testDemoKillStopsChildren(t *testing.T, bin string) {
	r := startDemo(t, bin, "-once", "-scene", "cap")
	r.awaitOutput("the response is lost")
	if err := r.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	r.awaitExit(-1)
	r.checkProcessesExited()
}

func testDemoReportsTakenPort(t *testing.T, bin string) {
	defaultPort.Lock()
	defer defaultPort.Unlock()
	if l, err := net.Listen("tcp", initial.HTTPAddress); err == nil { // on error, the port is already taken
		defer l.Close()
	}
	r := startDemo(t, bin, "-scene", "key-reuse")
	r.awaitOutput("The API is available at http://127.0.0.1:")
	out, _ := r.readOutput()
	if first, _, _ := strings.Cut(out, "\n"); !strings.HasPrefix(first, initial.HTTPAddress+" is unavailable (address already in use)") {
		t.Errorf("the first line is %q", first)
	}
	if strings.Contains(out, "The API is available at http://"+initial.HTTPAddress) {
		t.Error("the demo announces the port that is taken")
	}
	if err := r.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	r.awaitExit(0)
}
