package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// The recipe in docs/reference/authentication.md adds a customer to a running server.
func TestRecipes_AddCustomer(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile(e2e.RepoPath("docs", "reference/authentication.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, recipe, _ := strings.Cut(string(page), "## Add a customer")
	_, edited, _ := strings.Cut(recipe, "```yaml\n")
	edited, _, _ = strings.Cut(edited, "```")
	shared, own := e2e.StartProviders(t), e2e.StartProviders(t)
	edited = strings.NewReplacer(`main.url"`, fmt.Sprintf(`main.url", ca_file: %q`, shared.CAFile()),
		`acme.url"`, fmt.Sprintf(`acme.url", ca_file: %q`, own.CAFile())).Replace(edited)
	const url = "smtp://%s:%s@%s\n"
	s := e2e.NewServerWithFiles(t, map[string]string{
		e2e.ConfigName:                       regexp.MustCompile(`(?m)^.*acme.*\n`).ReplaceAllString(edited, ""),
		"secrets/main.url":                   fmt.Sprintf(url, shared.Files().SMTPUser, shared.Files().SMTPPassword, shared.SMTPAddr()),
		"secrets/acme.url":                   fmt.Sprintf(url, own.Files().SMTPUser, own.Files().SMTPPassword, own.SMTPAddr()),
		"policies/order_shipped.yaml":        "order: claim_first\nchannels: [{channel: email}]\ndata: {order_id: {required: true}, carrier: {required: true}}",
		"templates/order_shipped/email.yaml": "subject: Order {{.order_id}}\ntext: With {{.carrier}}",
		"policies/reset.yaml":                "order: claim_first\nchannels: [{channel: email, account: main}]",
		"templates/reset/email.yaml":         "subject: Reset your password\ntext: Hello",
	})
	s.Start()

	s.ReplaceInFile(t, e2e.ConfigName, "    main:", regexp.MustCompile(`(?m)^ +acme:.*\n`).FindString(edited)+"    main:")
	var key string
	for _, command := range regexp.MustCompile(`(?m)^ *notifier ([^&\n]*)`).FindAllStringSubmatch(recipe, 2) {
		operator := e2e.NewCLI(t, map[string]string{e2e.ListenVariable: "127.0.0.1:0"})
		key = strings.TrimSpace(operator.MustRun(append(strings.Fields(command[1]), "-config", filepath.Join(s.Dir, e2e.ConfigName))...))
	}
	testkit.Eventually(t, "the server has reloaded by itself", func() bool { return strings.Contains(s.ReadLog(), "configuration reloaded") })
	if log := s.ReadLog(); !strings.Contains(log, "account added") || strings.Contains(log, "restart") {
		t.Fatalf("got the log %s, want the account added", log)
	}
	customer := e2e.NewCLI(t, map[string]string{"NOTIFIER_SERVER": s.URL(), "NOTIFIER_API_KEY": key})
	_, refusal, code := customer.Run("send", "-type", "reset", "-recipient", "u_1", "-key", "r-1", "-to", "email=ann@example.com")
	if code == 0 || !strings.Contains(refusal, "forbidden") {
		t.Errorf("the operator's password reset: got exit code %d and %q, want it forbidden", code, refusal)
	}
	customer.MustRun(strings.Fields("send -type order_shipped -recipient u_1 -key o-1 -to email=ann@example.com -data order_id=1 -data carrier=DHL -wait 10s")...)
	testkit.Eventually(t, "the email has arrived", func() bool { return len(own.Inbox())+len(shared.Inbox()) > 1 })
	if got := own.Inbox(); len(got) != 2 || len(shared.Inbox()) > 0 {
		t.Errorf("the customer's provider got %+v, want the test message and the only email", got)
	}
}
