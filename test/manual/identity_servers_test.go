package manual

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/jackc/pgx/v5"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// These tests run the guide docs/guides/identity-servers.md with the files in testdata/identity-servers:
//
//   - supabase.json has hook events of Supabase Auth 2.196, without most fields of the user.
//   - laravel.jsonl has the requests of NotifierTransport.php in Laravel 10.48: two jobs, and their retries after a lost response.
//   - kratos.jsonl has the output of kratos.jsonnet for invented events.

const simulatedInbox = "http://" + simulate.DefaultHTTP + "/_simulate/inbox"

var identityGuide = e2e.RepoPath("docs", "guides", "identity-servers.md")

// identityProject is a simulated project in which the guide's commands run.
type identityProject struct {
	*terminal
}

func newIdentityProject(t *testing.T) identityProject {
	t.Helper()
	example, err := filepath.Abs(e2e.RepoPath("examples", "identity-servers"))
	e2e.RequireNoError(t, err)
	term := newHostTerminal(t)
	term.env = append(term.env, "EXAMPLE="+example)
	term.runCommands(t, []string{"notifier init -simulated .", "notifier simulate -dir . &"})
	return identityProject{term}
}

func readRecording(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", "identity-servers", name))
	e2e.RequireNoError(t, err)
	return string(text)
}

// postLines sends each line as a request, and returns the status codes.
func (p identityProject) postLines(lines string) (statuses []int) {
	p.t.Helper()
	for line := range strings.Lines(lines) {
		resp, err := testkit.Client.Post(p.ports.Replace("http://127.0.0.1:8080/v1/notifications"), "application/json", strings.NewReader(line))
		e2e.RequireNoError(p.t, err)
		e2e.RequireNoError(p.t, resp.Body.Close())
		statuses = append(statuses, resp.StatusCode)
	}
	return statuses
}

// awaitListed waits until count of the listed notifications contain text.
func (p identityProject) awaitListed(text string, count int) {
	p.t.Helper()
	testkit.Eventually(p.t, "notifier list shows "+text, func() bool {
		return strings.Count(p.runCommands(p.t, []string{"notifier list"})["list"], text) == count
	})
}

// wantInbox checks that each address got exactly one message, which contains all of the given strings.
func (p identityProject) wantInbox(want map[string][]string) {
	p.t.Helper()
	var inbox []struct {
		Address, Title, Text, HTML string
		Headers                    map[string]string
		Attachments                []string
	}
	testkit.Eventually(p.t, "the messages have arrived", func() bool {
		resp, err := testkit.Client.Get(p.ports.Replace(simulatedInbox))
		e2e.RequireNoError(p.t, err)
		defer resp.Body.Close()
		inbox = nil
		e2e.RequireNoError(p.t, json.NewDecoder(resp.Body).Decode(&inbox))
		return len(inbox) >= len(want)
	})
	for _, m := range inbox {
		parts, expected := want[m.Address]
		if !expected {
			p.t.Errorf("%s got the extra message %q", m.Address, m.Title)
		}
		delete(want, m.Address)
		content := strings.Join(append(m.Attachments, m.Title, m.Text, m.HTML, m.Headers["reply-to"]), "\n")
		for _, part := range parts {
			if !strings.Contains(content, part) {
				p.t.Errorf("%s got %q, want it to contain %q", m.Address, content, part)
			}
		}
	}
	for address := range want {
		p.t.Errorf("%s got no message", address)
	}
}

// clearInbox removes the messages that have arrived so far.
func (p identityProject) clearInbox() {
	p.t.Helper()
	p.runCommands(p.t, []string{"curl -X DELETE " + simulatedInbox})
}

func TestIdentityServers_Supabase(t *testing.T) {
	t.Parallel()
	url := servertest.NewPostgres(t).URL() // a private server, because roles span all databases
	connect := func() *pgx.Conn {
		conn, err := pgx.Connect(t.Context(), url)
		e2e.RequireNoError(t, err)
		t.Cleanup(func() { _ = conn.Close(t.Context()) })
		return conn
	}
	run := func(conn *pgx.Conn, sql string, args ...any) {
		t.Helper()
		_, err := conn.Exec(t.Context(), sql, args...)
		e2e.RequireNoError(t, err)
	}
	owner, auth := connect(), connect()
	run(owner, `CREATE ROLE anon; CREATE ROLE authenticated; CREATE ROLE supabase_auth_admin;
		ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON FUNCTIONS TO anon, authenticated`)
	p := newIdentityProject(t)
	p.env = append(p.env, "DATABASE_URL="+url)
	p.runExamples(t, markedExamples(t, identityGuide, "outbox"))

	var events map[string]json.RawMessage
	e2e.RequireNoError(t, json.Unmarshal([]byte(readRecording(t, "supabase.json")), &events))
	const sendEmail = "SELECT notifier_hooks.send_email($1)"
	run(auth, "SET ROLE supabase_auth_admin")

	// Each address gets its own code and link.
	for _, name := range []string{"signup", "secure_email_change", "email_change"} {
		run(auth, sendEmail, events[name])
	}
	run(auth, "SELECT notifier_hooks.send_sms($1)", events["sms"])
	p.awaitListed("email sent", 4)
	p.wantInbox(map[string][]string{
		"ann@example.com":     {"335773", "/verify?token=48d72a135cf407af3170135f066cb28a6ab0c743e72e8402a0dfde99&type=signup&redirect_to=http%3A%2F%2F"},
		"cat@example.com":     {"960720", "token=dba369f4"},
		"cat.new@example.com": {"424397", "token=11adb1cd"},
		"dan.new@example.com": {"354900", "token=4b1ae925"},
		"+12025550123":        {"551895"},
	})
	p.clearInbox()

	// A delayed reset does not arrive after the magic link that invalidated it. The notice goes to the previous address.
	run(owner, "BEGIN")
	run(owner, sendEmail, events["recovery"])
	run(owner, "UPDATE notifier_outbox SET due_at = now() + interval '1 hour' WHERE message -> 'data' ->> 'action' = 'recovery'; COMMIT")
	run(auth, sendEmail, events["magiclink"])
	run(auth, sendEmail, events["email_changed"])
	p.awaitListed("email sent", 6)
	run(owner, "UPDATE notifier_outbox SET due_at = now() WHERE state = 'pending'")
	p.awaitListed("suppressed (stale)", 1)
	p.wantInbox(map[string][]string{
		"bob@example.com": {"626783", "type=magiclink"},
		"cat@example.com": {"Your email address was changed."},
	})

	// The user's sixth email is deferred.
	for i := range 4 {
		run(auth, sendEmail, events["recovery"])
		p.awaitListed("email sent", 7+i)
	}
	run(auth, sendEmail, events["recovery"])
	p.awaitListed("pending (cap)", 1)

	testkit.Eventually(t, "the outbox keeps only idempotency keys", func() bool {
		var erased bool
		e2e.RequireNoError(t, owner.QueryRow(t.Context(), `SELECT bool_and(message::jsonb - 'key' = '{}') FROM notifier_outbox`).Scan(&erased))
		return erased
	})

	wantError := func(text, sql string, args ...any) {
		t.Helper()
		if _, err := auth.Exec(t.Context(), sql, args...); err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("got the error %v, want %q", err, text)
		}
	}
	// A request waits for the same user's open transaction, so that versions follow the order of commits.
	run(owner, "BEGIN")
	run(owner, sendEmail, events["recovery"])
	run(auth, "SET lock_timeout = '1ms'")
	wantError("lock timeout", sendEmail, events["recovery"])
	run(auth, "RESET lock_timeout")
	run(auth, sendEmail, events["signup"])
	run(owner, "ROLLBACK")

	run(auth, "SET ROLE anon")
	wantError("permission denied", sendEmail, events["recovery"])

	// The hook cannot be installed while visitors can read the outbox.
	hook, err := os.ReadFile(e2e.RepoPath("examples", "identity-servers", "supabase", "hook.sql"))
	e2e.RequireNoError(t, err)
	run(auth, "RESET ROLE; GRANT SELECT ON notifier_outbox TO anon")
	wantError("can read notifier_outbox", string(hook))
	run(auth, "ROLLBACK")
	run(auth, "REVOKE SELECT ON notifier_outbox FROM anon")
	run(auth, string(hook))
}

func TestIdentityServers_Laravel(t *testing.T) {
	t.Parallel()
	p := newIdentityProject(t)
	p.runExamples(t, markedExamples(t, identityGuide, "none: TestIdentityServers_Laravel in test/manual runs it"))
	// The first job's retry has a regenerated attachment, and the second one's has a different text.
	want := []int{http.StatusAccepted, http.StatusAccepted, http.StatusOK, http.StatusUnprocessableEntity}
	if diff := cmp.Diff(want, p.postLines(readRecording(t, "laravel.jsonl"))); diff != "" {
		t.Errorf("statuses (-want +got):\n%s", diff)
	}
	p.awaitListed("email sent", 2)
	invoice := []string{"cid:logo.gif", "invoice.pdf", "billing@example.com"}
	p.wantInbox(map[string][]string{
		"ann@example.com": invoice,
		"bob@example.com": invoice,
		"cat@example.com": invoice,
		"dan@example.com": {"Part 0 at 0.99636700"},
	})
}

func TestIdentityServers_Kratos(t *testing.T) {
	t.Parallel()
	p := newIdentityProject(t)
	p.runCommands(t, []string{`cp -R "$EXAMPLE"/email/* . && cp -R "$EXAMPLE"/sms/* .`, "notifier check -strict", "notifier serve &"})
	for _, want := range []int{http.StatusAccepted, http.StatusOK} {
		if got := p.postLines(readRecording(t, "kratos.jsonl")); !slices.Equal(got, []int{want, want, want}) {
			t.Errorf("got the statuses %v, want three of %d", got, want)
		}
	}
	p.awaitListed("email sent", 2)
	p.wantInbox(map[string][]string{
		"ann@example.com": {"<p>Your recovery code is 123456.</p>"},
		"Bob@example.com": {"This address has no account."},
		"+12025550123":    {"654321"},
	})
}
