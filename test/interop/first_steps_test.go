//go:build interop

package interop

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

func readText(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// markedBlocks returns a page's shell blocks whose mark names the test.
func markedBlocks(t *testing.T, page string, count int) (blocks []string) {
	t.Helper()
	marked := regexp.MustCompile("(?s)<!-- test:none: " + t.Name() + " [^\n]*\n```sh\n(.*?)```")
	for _, found := range marked.FindAllStringSubmatch(page, -1) {
		blocks = append(blocks, withReaderChecks(found[1]))
	}
	if len(blocks) != count {
		t.Fatalf("got %d marked blocks, want %d", len(blocks), count)
	}
	return blocks
}

// statusCheck follows each block, because bash -e ignores a failure within a chain of &&.
const statusCheck = "test $? = 0\n"

// withReaderChecks adds what a reader does before the next block: check that the block succeeded, and wait for a server
// that it started.
func withReaderChecks(block string) string {
	block += statusCheck
	if !strings.Contains(block, "SERVER_PID=$!") {
		return block
	}
	return block + `until curl -fso /dev/null "$NOTIFIER_SERVER/readyz"; do kill -0 $SERVER_PID; sleep 0.1; done` + "\n"
}

// runShell runs commands until one fails, and then stops their background jobs. The server in dir gets a private port.
func runShell(t *testing.T, dir, script string, env ...string) string {
	t.Helper()
	bin := t.TempDir()
	if err := os.Symlink(testkit.Binary(t), filepath.Join(bin, "notifier")); err != nil {
		t.Fatal(err)
	}
	addr := testkit.FreeAddress(t)
	script = strings.Replace(script, "notifier serve &\n", `sed -i.old 's/127.0.0.1:8080/`+addr+`/; s/127.0.0.1:8090/127.0.0.1:0/' notifier.yaml
notifier serve &
until curl -fso /dev/null "$NOTIFIER_SERVER/readyz"; do kill -0 $!; sleep 0.1; done
`, 1)
	ctx, cancel := context.WithTimeout(t.Context(), 3*testkit.Timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-ec", "trap 'kill $(jobs -p) || true; wait' EXIT\n"+script)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "NOTIFIER_SERVER=http://"+addr)
	cmd.Env = append(cmd.Env, env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return string(out)
}

// The README's three commands deliver an email through a server that requires TLS and a login.
func TestMailServer_FirstEmail(t *testing.T) {
	t.Parallel()
	commands := markedBlocks(t, readText(t, "../../README.md"), 1)[0]
	const password = "p@ss/w#rd"
	for _, scheme := range []string{"smtp", "smtps"} {
		t.Run(scheme, func(t *testing.T) {
			t.Parallel()
			s := newMailServer(t)
			runShell(t, s.dir, `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=mx.shop.test \
				-addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem; chown mail key.pem cert.pem`)
			settings := "tls_certificate = @DIR@/cert.pem\ntls_privatekey = @DIR@/key.pem"
			if scheme == "smtps" {
				_, port, _ := net.SplitHostPort(s.addr)
				settings += "\ntls_on_connect_ports = " + port
			}
			s.startExim(new(service), "tls_advertise_hosts =", settings, "accept domains = inbox.test", `submission
begin acl
submission:
  accept domains = inbox.test
    encrypted = *
    authenticated = *
begin authenticators
PLAIN:
  driver = plaintext
  server_condition = ${if and {{eq{$auth2}{ann}}{eq{$auth3}{`+password+`}}}}`)
			script := strings.NewReplacer("smtp://USER:PASSWORD@smtp.example.com:587", scheme+"://ann:"+password+"@"+s.addr,
				"you@example.com", "user@inbox.test").Replace(commands)
			out := runShell(t, t.TempDir(), script, "SSL_CERT_FILE="+s.dir+"/cert.pem")
			for _, command := range strings.Split(strings.TrimSuffix(script, statusCheck), "\n")[1:] {
				if !strings.Contains(out, command) {
					t.Errorf("init did not print the README's command %q:\n%s", command, out)
				}
			}
			if strings.Contains(out, password) {
				t.Errorf("the output contains the password:\n%s", out)
			}
			testkit.Eventually(t, "the email is in the mailbox", func() bool { return len(s.inbox()) == 1 })
		})
	}
}

// The commands of the guide and of the example's README work, and the example's tests pass again after the
// application's database is emptied.
func TestPasswordReset(t *testing.T) {
	t.Parallel()
	example, err := filepath.Abs("../../examples/password-reset")
	if err != nil {
		t.Fatal(err)
	}
	page := readText(t, "../../docs/guides/password-reset.md") + readText(t, filepath.Join(example, "README.md"))
	files := []string{"policies/password_reset.yaml", "request.mjs"}
	excerpts := regexp.MustCompile("(?s)```(?:yaml|js)\n(.*?)```").FindAllStringSubmatch(page, -1)
	for i, file := range files {
		if len(excerpts) != len(files) || !strings.Contains(readText(t, filepath.Join(example, file)), excerpts[i][1]) {
			t.Errorf("the guide's excerpt differs from %s", file)
		}
	}
	blocks := markedBlocks(t, page, 6)
	const runTests = `python3 "$EXAMPLE/test_app.py"`
	const forgeEvent = `until curl -so /dev/null 127.0.0.1:8000; do sleep 0.1; done
curl -si -d '{"events": []}' -H "webhook-timestamp: $(date +%s)" -H "webhook-signature: v1,$(openssl rand -base64 32)" 127.0.0.1:8000 | grep 401`
	simulated := t.TempDir()
	runShell(t, simulated, "notifier init -simulated .")
	providers, err := simulate.Start(simulate.Config{Dir: simulated})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = providers.Close() })
	script := strings.Join([]string{
		"sed -i.old s/" + simulate.DefaultSMTP + "/" + providers.SMTPAddr() + "/ notifier.yaml",
		strings.Join(blocks[:4], ""),
		forgeEvent,
		blocks[4],
		runTests,
		`psql -c 'TRUNCATE notifier_outbox, password_resets RESTART IDENTITY' "$DATABASE_URL"`,
		runTests,
		blocks[5],
		`until psql -Atc "SELECT email_state FROM password_resets WHERE user_id = 'u_42'" "$DATABASE_URL" | grep sent; do sleep 0.2; done`,
	}, "\n")
	handler := testkit.FreeAddress(t)
	_, port, _ := net.SplitHostPort(handler)
	script = strings.NewReplacer("127.0.0.1:8000", handler, "python3", findPython(t, "psycopg")+" -B").Replace(script)
	out := runShell(t, simulated, script, "EXAMPLE="+example, "PORT="+port,
		"DATABASE_URL="+servertest.SharedPostgres(t).Database(t), "INBOX_URL="+providers.HTTPURL()+"/_simulate/inbox")
	if strings.Count(out, "\nOK\n") != 2 || strings.Contains(out, "contains a secret") {
		t.Errorf("want two passing runs and no warning about a secret:\n%s", out)
	}
}
