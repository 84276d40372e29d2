//go:build interop

package interop

import (
	"bufio"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// A node is killed while its email waits for the permit. The recipient must get one email: no second copy of the text,
// and no blank email.
func TestMailServer_KillBeforePermit(t *testing.T) {
	t.Parallel()
	noBounces := &service{url: "http://127.0.0.1:1"}
	countFiles := func(pattern string) func() int {
		return func() int {
			files, _ := filepath.Glob(pattern) // the pattern is valid
			return len(files)
		}
	}
	servers := map[string]func(t *testing.T) (addr string, countEmails func() int){
		"Postfix": func(t *testing.T) (string, func() int) {
			s := newMailServer(t)
			s.startPostfix(noBounces)
			return s.addr, countFiles(s.dir + "/data/Maildir/new/*")
		},
		"Exim": func(t *testing.T) (string, func() int) {
			s := newMailServer(t)
			s.startExim(noBounces)
			return s.addr, countFiles(s.dir + "/data/Maildir/new/*")
		},
		"msmtpd": func(t *testing.T) (string, func() int) {
			s := newMailServer(t)
			host, port, _ := net.SplitHostPort(s.addr)
			// msmtpd appends the recipient to its command.
			s.command = []string{s.dir + "/bin/msmtpd", "--interface=" + host, "--port=" + port, "--command=/bin/cat >data/email.$$; :"}
			s.start()
			return s.addr, countFiles(s.dir + "/data/email.*")
		},
		"Mailpit": func(t *testing.T) (string, func() int) {
			web, smtp := startMailpit(t)
			return smtp, func() int {
				var inbox struct{ Total int }
				requestJSON(t, http.MethodGet, web+"/api/v1/messages", "", "", &inbox)
				return inbox.Total
			}
		},
	}
	for name, start := range servers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			addr, countEmails := start(t)
			d := sendThroughKill(t, addr)
			if d.State != notifier.StateSent || len(d.Attempts) != 2 || d.Attempts[0].Reason != notifier.ReasonLeaseLapsed {
				t.Errorf("got %+v, want it sent after one lapsed lease", d)
			}
			testkit.Eventually(t, "the email arrives", func() bool { return countEmails() > 0 })
			if got := countEmails(); got != 1 {
				t.Errorf("got %d emails, want 1", got)
			}
		})
	}
}

// sendThroughKill sends a long claim_first email through a node that is killed just before the permit. It returns
// the delivery once a restarted node has finished it.
func sendThroughKill(t *testing.T, smtpAddr string) notifier.DeliveryState {
	t.Helper()
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{
		"notifier.yaml":              `{listen: {http: "127.0.0.1:0"}, channels: {email: {main: {smtp: "smtp://` + smtpAddr + `", tls: none, from: no-reply@shop.test}}}}`,
		"policies/hello.yaml":        "order: claim_first\nexpires_after: 1h\nchannels: [email]\ndata: {name: {required: true}}\n",
		"templates/hello/email.yaml": "subject: \"For {{.name}}\"\ntext: " + strings.Repeat("This is one line of a long email. ", 500) + "\n",
	})
	bin := testkit.Binary(t, "faultpoint")
	first := exec.CommandContext(t.Context(), bin, "serve", "-migrate", "-config", filepath.Join(dir, "notifier.yaml"))
	faults := t.TempDir()
	first.Env = append(os.Environ(), "NOTIFIER_FAULT_DIR="+faults, testkit.AllowKeyless)
	testkit.WriteFiles(t, faults, map[string]string{"user1.permit.before": "hold"})
	out, err := first.StdoutPipe()
	if err == nil {
		err = servertest.Start(first)
	}
	if err != nil {
		t.Fatal(err)
	}
	id := (&service{t, readServerURL(t, bufio.NewReader(out))}).submitEmail(1)
	testkit.Eventually(t, "the email waits for its permit", func() bool {
		_, err := os.Stat(filepath.Join(faults, "user1.permit.before.struck"))
		return err == nil
	})
	_ = first.Process.Kill()
	_ = first.Wait() // it was killed

	url, _ := startServer(t, dir, bin)
	return (&service{t, url}).awaitDelivery(id, notifier.State.Finished)
}
