package cli

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/tools/initial"
)

// cli runs commands in the test's process.
type cli struct {
	t   *testing.T
	env map[string]string
}

func newCLI(t *testing.T, env map[string]string) *cli { return &cli{t, env} }

func (c *cli) newProcess(stdout, stderr io.Writer) *process {
	_, hasKey := c.env[envKey.name]
	return &process{getenv: c.getenv, hasKeyVariable: hasKey, stdin: os.Stdin, stdout: stdout, stderr: stderr}
}

// getenv allows projects without API keys, unless the test sets that variable.
func (c *cli) getenv(name string) string {
	value, isSet := c.env[name]
	if !isSet && name == envKeyless.name {
		return "1"
	}
	return value
}

func (c *cli) run(args ...string) (stdout, stderr string, code int) {
	c.t.Helper()
	var out, errs bytes.Buffer
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	code = execute(ctx, c.newProcess(&out, &errs), args)
	return out.String(), errs.String(), code
}

func (c *cli) mustRun(args ...string) (stdout string) {
	c.t.Helper()
	stdout, stderr, code := c.run(args...)
	if code != 0 {
		c.t.Fatalf("notifier %s: got exit code %d, %s", strings.Join(args, " "), code, stderr)
	}
	return stdout
}

type firstLineWriter struct {
	once sync.Once
	line chan string
	buf  bytes.Buffer
	mu   sync.Mutex
}

func (f *firstLineWriter) Write(b []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	n, err := f.buf.Write(b)
	if line, _, ok := strings.Cut(f.buf.String(), "\n"); ok {
		f.once.Do(func() { f.line <- line })
	}
	return n, err
}

// testServer is a server that runs in the test's process.
type testServer struct {
	url  string
	stop func() (code int, stderr string)
}

// serve starts the service from a configuration, with a new ledger if it has none, and waits for it to be ready.
func (c *cli) serve(config string) testServer {
	c.t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	out := &firstLineWriter{line: make(chan string, 1)}
	var errs bytes.Buffer
	code := -1
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		code = execute(ctx, c.newProcess(out, &errs), []string{"serve", "-migrate", "-config", config})
	}()
	stop := func() (int, string) {
		cancel()
		<-ended
		return code, errs.String()
	}
	c.t.Cleanup(func() { stop() })
	select {
	case line := <-out.line:
		url, ok := strings.CutPrefix(line, "listening on ")
		if !ok {
			c.t.Fatalf("got the first line %q, want listening on …", line)
		}
		return testServer{url, stop}
	case <-ended:
		c.t.Fatalf("serve ended with %d: %s", code, errs.String())
	case <-time.After(testkit.Timeout):
		c.t.Fatalf("serve was not ready after %s", testkit.Timeout)
	}
	return testServer{}
}

const anyPort = "127.0.0.1:0"

// newSimulatedProject creates a project with all example types, whose accounts use a simulator on free
// ports.
func newSimulatedProject(t *testing.T) (dir string, sim *simulate.Server) {
	t.Helper()
	return newObservedProject(t, nil)
}

// newObservedProject is like newSimulatedProject, but calls arrived for each message that the simulator
// receives.
func newObservedProject(t *testing.T, arrived func(simulate.Entry)) (dir string, sim *simulate.Server) {
	t.Helper()
	dir = t.TempDir()
	newCLI(t, nil).mustRun("init", "-simulated", dir)
	sim, err := simulate.Start(simulate.Config{Dir: dir, Arrived: arrived})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := sim.Close(); err != nil {
			t.Error(err)
		}
	})
	if err := os.RemoveAll(filepath.Join(dir, "policies")); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(filepath.Join(dir, "templates")); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(dir, os.DirFS("../../examples")); err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(dir, configName)
	src, err := os.ReadFile(config)
	if err != nil {
		t.Fatal(err)
	}
	made := strings.NewReplacer(
		simulate.DefaultAPNs, strings.TrimPrefix(sim.APNsURL(), "https://"),
		simulate.DefaultFCM, strings.TrimPrefix(sim.FCMURL(), "https://"),
		simulate.DefaultSMTP, sim.SMTPAddr(),
		simulate.DefaultHTTP, strings.TrimPrefix(sim.HTTPURL(), "http://"),
		initial.HTTPAddress, anyPort, initial.GRPCAddress, anyPort,
	).Replace(string(src))
	if err := os.WriteFile(config, []byte(made), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir, sim
}

// sendArgs returns the arguments of a valid send command, with some flags changed. An empty value
// omits the flag.
func sendArgs(url string, changes map[string]string) []string {
	flags := map[string]string{"-server": url, "-type": "order_shipped", "-recipient": "u_42", "-key": "order-42/shipped",
		"-to": "email=ann@example.com", "-data": "order_id=42", "-wait": "10s"}
	maps.Copy(flags, changes)
	args := []string{"send", "-data", "carrier=DHL"}
	for name, value := range flags {
		if value != "" {
			args = append(args, name, value)
		}
	}
	return args
}

func TestServe_SendAndStatus(t *testing.T) {
	t.Parallel()
	dir, sim := newSimulatedProject(t)
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))

	out := c.mustRun(sendArgs(s.url, nil)...)
	if !strings.Contains(out, `"state":"sent"`) {
		t.Errorf("send printed %s, want a resource that is sent", out)
	}
	c.env = map[string]string{"NOTIFIER_SERVER": s.url}
	status := c.mustRun("status", "-key", "order-42/shipped")
	for _, want := range []string{"order_shipped", "to u_42", "email.main", "sent", "#1"} {
		if !strings.Contains(status, want) {
			t.Errorf("status printed\n%s\nwithout %q", status, want)
		}
	}
	id := strings.Fields(status)[0]
	if again := c.mustRun("status", id); again != status {
		t.Errorf("status by id printed\n%s, by key\n%s", again, status)
	}
	if again := c.mustRun("status", regexp.MustCompile(`dlv_\w+`).FindString(status)); again != status {
		t.Errorf("status by the id of its delivery printed\n%s, by key\n%s", again, status)
	}
	if out := c.mustRun("status", id, "-json"); !strings.HasPrefix(out, `{"id":"`+id+`"`) {
		t.Errorf("status -json printed %s", out)
	}
	if _, stderr, code := c.run(sendArgs(s.url, map[string]string{"-key": "later", "-to": "", "-wait": "", "-type": "payment_event"})...); code != 1 || !strings.HasPrefix(stderr, "notifier: unknown_field (data.") {
		t.Errorf("got %d, %s; want the data of another type refused", code, stderr)
	}
	if code, stderr := s.stop(); code != 0 {
		t.Errorf("serve ended with %d: %s", code, stderr)
	}
	if got := len(sim.Effects()); got != 1 {
		t.Errorf("got %d effects at the provider, want 1", got)
	}
}

func TestSend_WaitFailsUnlessSent(t *testing.T) {
	t.Parallel()
	dir, sim := newSimulatedProject(t)
	sim.SetFaults([]simulate.Fault{{Channel: "email", Kind: simulate.FaultStatus, Status: 554, Reason: "5.7.1 no"}})
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))
	stdout, stderr, code := c.run(sendArgs(s.url, nil)...)
	if code != 3 || !strings.Contains(stderr, `is rejected: "notifier status`) || !strings.Contains(stdout, `"state":"rejected"`) {
		t.Errorf("got %d, %q, %q; want exit code 3 for what was rejected", code, stdout, stderr)
	}
}

// warningRecord matches the line that serve logs for a warning about its project.
var warningRecord = regexp.MustCompile(`(?m)^time=\S+ level=WARN .* at=.*\n`)

// Each common error produces one line on stderr that includes the fix.
func TestRun_CommonErrors(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	config := filepath.Join(dir, configName)
	s := newCLI(t, nil).serve(config)
	send := func(changes map[string]string) []string { return sendArgs(s.url, changes) }
	taken := listenTCP(t)
	bad := t.TempDir()
	testkit.WriteFiles(t, bad, map[string]string{
		"bad.yaml":                     "listn: {}\nledger: 3\n",
		"taken.yaml":                   "listen: {http: \"" + taken + "\"}\n",
		"policies/hello.yaml":          "order: claim_first\nchannels: [{channel: webhook}]\n",
		"no-account.yaml":              "{}\n",
		"templates/hello/webhook.yaml": "body: {hello: 1}\n",
		"list.json":                    "[1]\n",
	})
	empty := filepath.Join(t.TempDir(), "notifier.yaml")
	testkit.WriteFiles(t, filepath.Dir(empty), map[string]string{"notifier.yaml": "{}\n"})
	portTaken := copyConfig(t, dir, `http: "127.0.0.1:0"`, `http: "`+taken+`"`)
	// The copied configurations use this ledger.
	existing, err := sqlite.Open(t.Context(), filepath.Join(dir, "other.db"))
	if err != nil {
		t.Fatal(err)
	}
	if err := existing.Close(); err != nil {
		t.Fatal(err)
	}

	for name, tc := range map[string]struct {
		args []string
		code int
		want string // a substring of the error
	}{
		"swapped letters":    {[]string{"lsit"}, 2, `did you mean "list"?`},
		"unknown command":    {[]string{"srve"}, 2, `unknown command "srve"; did you mean "serve"?`},
		"forget nobody":      {[]string{"forget"}, 2, "forget requires -recipient"},
		"unknown flag":       {[]string{"serve", "-port", "1"}, 2, `"notifier serve -h" lists the flags`},
		"too many arguments": {[]string{"status", "a", "b"}, 2, `unexpected argument "b"`},

		"init without a folder":   {[]string{"init"}, 2, "init requires DIR; usage: notifier init"},
		"init over what is there": {[]string{"init", dir}, 1, "nothing was written: choose another directory, or remove the files"},

		"serve without a policy":         {[]string{"serve", "-config", empty}, 1, `/policies/: add one as TYPE.yaml, or run "notifier init DIR"`},
		"serve, configuration not there": {[]string{"serve", "-config", filepath.Join(bad, "none.yaml")}, 1, `pass another path with -config, or run "notifier init`},
		"serve, bad configuration":       {[]string{"serve", "-config", filepath.Join(bad, "bad.yaml")}, 1, `bad.yaml:1: unknown field "listn"; allowed: listen`},
		"serve under a supervisor":       {[]string{"serve", "-supervised", "-config", filepath.Join(bad, "bad.yaml")}, 78, `bad.yaml:1: unknown field "listn"`},
		"serve, several mistakes":        {[]string{"serve", "-config", filepath.Join(bad, "bad.yaml")}, 1, `more: run "notifier check -config`},
		"serve, no account":              {[]string{"serve", "-config", filepath.Join(bad, "no-account.yaml")}, 1, "no account for webhook is configured; add one under channels.webhook"},
		"serve, ledger in use":           {[]string{"serve", "-config", config}, 1, "stop that process, or use a separate ledger"},
		"serve, ledger nowhere":          {[]string{"serve", "-migrate", "-config", copyConfig(t, dir, "sqlite:notifier.db", "sqlite:no/such/n.db")}, 1, "create the directory "},
		"serve, port taken":              {[]string{"serve", "-config", portTaken}, 1, "address already in use: stop the other process, or set another listen.http"},

		"simulate without a folder": {[]string{"simulate"}, 2, `set it to the directory created by "notifier init -simulated"`},
		"simulate, port taken":      {[]string{"simulate", "-dir", t.TempDir(), "-http", taken}, 1, "choose another address with -apns, -fcm, -smtp or -http"},
		"simulate, bad faults":      {[]string{"simulate", "-dir", t.TempDir(), "-faults", filepath.Join(bad, "bad.yaml")}, 1, "bad.yaml: read the faults"},

		"render, unknown type":        {[]string{"render", "ordr", "-config", config}, 1, `unknown message type "ordr" in ` + filepath.Join(dir, "policies") + "; available types: appointment"},
		"negative key window":         {[]string{"simulate", "-dir", dir, "-key-window", "-1h"}, 2, "use a duration such as 24h"},
		"render, missing variable":    {[]string{"render", "login_code", "-config", config, "-data", "code:=null"}, 1, "data.code: message type login_code requires this variable; add -data code=VALUE"},
		"render, undeclared variable": {[]string{"render", "login_code", "-config", config, "-data", "cod=1"}, 1, "remove -data cod=…, or declare it in the policy"},

		"send without a key":           {send(map[string]string{"-key": ""}), 2, "-key is missing: add -key"},
		"send without a type":          {send(map[string]string{"-type": ""}), 2, "-type is missing: add -type"},
		"send without a recipient":     {send(map[string]string{"-recipient": ""}), 2, "-recipient is missing: add -recipient"},
		"send, blank after the key":    {send(map[string]string{"-key": "k "}), 2, "-key: the idempotency key must not begin or end with a space"},
		"send, wrong type":             {send(map[string]string{"-type": "ordr"}), 1, "unknown_type (type): "},
		"send, no address":             {send(map[string]string{"-to": ""}), 1, "add -to channel=address"},
		"send, missing variable":       {send(map[string]string{"-data": ""}), 1, "add -data order_id=VALUE"},
		"send, bad address":            {send(map[string]string{"-to": "email=ann"}), 1, "invalid (to.email[0].address)"},
		"send, unknown channel":        {send(map[string]string{"-to": "pigeon=1"}), 2, `unknown channel "pigeon"; allowed: apns, fcm, webpush, email, sms, webhook, expo`},
		"send, variable without =":     {send(map[string]string{"-data": "order_id"}), 2, "expected name=value, name:=JSON or @file.json"},
		"send, file that is no object": {send(map[string]string{"-data": "@" + filepath.Join(bad, "list.json")}), 2, "is not a JSON object such as"},
		"send, server not there":       {send(map[string]string{"-server": "http://" + closedPort}), 1, `start it with "notifier serve", or set its URL with -server`},
		"send, not a URL":              {send(map[string]string{"-server": "localhost:8080"}), 2, "must be a URL such as http://127.0.0.1:8080"},

		"status without anything": {[]string{"status", "-server", s.url}, 2, "status requires an id or -key"},
		"status, not an id":       {[]string{"status", "-server", s.url, "order-42"}, 2, "use -key for an idempotency key"},
		"status, unknown key":     {[]string{"status", "-server", s.url, "-key", "nobody"}, 1, "check the key, the server"},
		"status, unknown id":      {[]string{"status", "-server", s.url, "ntf_06h2vpm4j1o01719i8kufcr8u0"}, 1, "not_found (id): "},

		"pause without a selector":   {[]string{"pause", "-server", s.url}, 2, "pause requires at least one of -type"},
		"pause, empty selector":      {[]string{"pause", "-server", s.url, "-type", ""}, 2, "check for an unset shell variable"},
		"pause, fan-out":             {[]string{"pause", "-server", s.url, "-fanout", "fan_1"}, 2, "a fan-out cannot be paused; pause its type"},
		"pause, until what":          {[]string{"pause", "-server", s.url, "-type", "login_code", "-until", "tomorrow"}, 2, "or a duration such as 2h"},
		"pause, until before":        {[]string{"pause", "-server", s.url, "-type", "login_code", "-until", "2020-01-01T00:00:00Z"}, 2, "must be in the future"},
		"pause, until a minute ago":  {[]string{"pause", "-server", s.url, "-type", "login_code", "-until", "-1m"}, 2, "must be in the future"},
		"pause, unknown type":        {[]string{"pause", "-server", s.url, "-type", "ordr"}, 1, `unknown_type (type): no policy for type "ordr"; available types: appointment`},
		"pause, unknown channel":     {[]string{"pause", "-server", s.url, "-channel", "pigeon"}, 1, "has no configured account"},
		"pause, unknown account":     {[]string{"pause", "-server", s.url, "-channel", "email", "-account", "spam"}, 1, "invalid (account): unknown account"},
		"pause, unknown tenant":      {[]string{"pause", "-server", s.url, "-tenant", "shpo"}, 1, `invalid (tenant): unknown tenant "shpo"; known tenants: default`},
		"pause, server not there":    {[]string{"pause", "-server", "http://" + closedPort, "-type", "login_code"}, 1, `start it with "notifier serve"`},
		"resume without an id":       {[]string{"resume", "-server", s.url}, 2, "resume requires ID"},
		"resume, not an id":          {[]string{"resume", "-server", s.url, "login_code"}, 2, `find the id with "notifier pauses"`},
		"resume, unknown id":         {[]string{"resume", "-server", s.url, "pau_none"}, 1, "not_found (id): there is no such pause"},
		"pauses, too many arguments": {[]string{"pauses", "pau_none"}, 2, "unexpected argument"},

		"check, mistakes":      {[]string{"check", "-config", filepath.Join(bad, "bad.yaml")}, 3, "fix them and run check again"},
		"check without policy": {[]string{"check", "-config", empty}, 3, `run "notifier init`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, stderr, code := newCLI(t, nil).run(tc.args...)
			if code != tc.code {
				t.Errorf("got exit code %d, want %d", code, tc.code)
			}
			stderr = warningRecord.ReplaceAllString(stderr, "")
			if !strings.HasPrefix(stderr, "notifier: ") || strings.Count(stderr, "\n") != 1 || !strings.Contains(stderr, tc.want) {
				t.Errorf("got on stderr %q, want one line with %q", stderr, tc.want)
			}
		})
	}
}

func TestSend_KeyReused(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))
	c.mustRun(sendArgs(s.url, nil)...)
	_, stderr, code := c.run(sendArgs(s.url, map[string]string{"-data": "order_id=43"})...)
	if code != 1 || !strings.Contains(stderr, "key_reused") || !strings.Contains(stderr, `"notifier status ntf_`) {
		t.Errorf("got %d, %q; want key_reused and where the first is shown", code, stderr)
	}
	if strings.Contains(stderr, "new -key") {
		t.Errorf("got %q, want no advice that would send a duplicate", stderr)
	}
}

func TestServe_RequiresAPIKey(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	config := filepath.Join(dir, configName)
	src, err := os.ReadFile(config)
	if err != nil {
		t.Fatal(err)
	}
	// The hash is that of "test".
	src = append(src, "\napi_keys: [{name: orders, tenant: shop, scopes: [send, read], sha256: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08}]\n"...)
	if err := os.WriteFile(config, src, 0o600); err != nil {
		t.Fatal(err)
	}
	c := newCLI(t, map[string]string{"NOTIFIER_API_KEY": "wrong"})
	s := c.serve(config)
	if _, stderr, code := c.run(sendArgs(s.url, nil)...); code != 1 || !strings.Contains(stderr, "unauthenticated (Authorization): ") || !strings.Contains(stderr, "set NOTIFIER_API_KEY") {
		t.Errorf("got %d, %q; want the wrong key refused", code, stderr)
	}
	c.env["NOTIFIER_API_KEY"] = "test"
	c.mustRun(sendArgs(s.url, nil)...)
}

func TestHelp_EveryCommand(t *testing.T) {
	t.Parallel()
	c := newCLI(t, nil)
	all := c.mustRun("-h")
	for _, cmd := range commands() {
		if !strings.Contains(all, "  "+cmd.name+" ") {
			t.Errorf("notifier -h does not list %s", cmd.name)
		}
		if out := c.mustRun(cmd.name, "-h"); !strings.HasPrefix(out, "usage: notifier "+cmd.name) {
			t.Errorf("notifier %s -h printed %q", cmd.name, out)
		}
	}
	if out := c.mustRun("version"); !strings.Contains(out, "go1.") {
		t.Errorf("version printed %q", out)
	}
}

// copyConfig writes a modified copy of dir's configuration that has its own ledger, and returns
// its path.
func copyConfig(t *testing.T, dir, old, changed string) string {
	t.Helper()
	src, err := os.ReadFile(filepath.Join(dir, configName))
	if err != nil {
		t.Fatal(err)
	}
	made := strings.NewReplacer(old, changed, "sqlite:notifier.db", "sqlite:other.db").Replace(string(src))
	f, err := os.CreateTemp(dir, "changed-*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString(made); err != nil {
		t.Fatal(err)
	}
	return f.Name()
}

// closedPort is an address that refuses connections. Port 1 is never assigned to a test's listener.
const closedPort = "127.0.0.1:1"

// listenTCP occupies a port until the test ends.
func listenTCP(t *testing.T) (addr string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}
