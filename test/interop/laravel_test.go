//go:build interop

package interop

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/notifier/notifier/internal/testkit"
)

// The Laravel transport adapts the emails that notifier would reject, and a retried job sends none of them again.
func TestLaravelTransport(t *testing.T) {
	t.Parallel()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	type content struct {
		Title, Text, HTML string
		Attachments       []string
	}
	invoice := content{Title: "Invoice", Text: "Thanks"}
	logo := fmt.Sprintf(`<img src="cid:%x">`, sha256.Sum256([]byte("our logo.gif")))
	want := map[string][]content{
		"to@example.com":         {invoice},
		"cc@example.com":         {invoice},
		"bcc@example.com":        {invoice},
		"no-subject@example.com": {{Title: "(no subject)", Text: "Thanks"}},
		"zero@example.com":       {{Title: "0", Text: "0"}},
		"embedded@example.com":   {{Title: "Invoice", Text: "Thanks", HTML: logo, Attachments: []string{"our logo.gif"}}},
		"files@example.com":      {{Title: "Invoice", Text: "(no text)", Attachments: []string{"2026-07-a-b.pdf", "empty.csv", "original.eml", "attachment"}}},
	}
	for _, provider := range []string{"smtp", "resend", "sendgrid", "postmark"} {
		t.Run(provider, func(t *testing.T) {
			t.Parallel()
			s := startSimulator(t)
			f := s.Files()
			account := fmt.Sprintf("provider: %s, api_key: %q, endpoint: %q", provider, f.SMTPPassword, s.HTTPURL())
			if provider == "smtp" {
				account = fmt.Sprintf("smtp: 'smtp://%s:%s@%s', ca_file: %q", f.SMTPUser, f.SMTPPassword, s.SMTPAddr(), f.CAFile)
			}
			runShell(t, t.TempDir(), `cp -R "$EXAMPLE/policies" "$EXAMPLE/templates" .
cat >notifier.yaml <<END
listen: {http: "127.0.0.1:8080"}
ledger: sqlite:notifier.db
channels: {email: {main: {from: shop@example.com, allow_private: true, $ACCOUNT}}}
END
notifier migrate
notifier serve &
php "$EMAILS" "$EXAMPLE/NotifierTransport.php"
while notifier list | grep -qE 'pending|sending'; do sleep 0.1; done`,
				testkit.AllowKeyless, "ACCOUNT="+account, "EXAMPLE="+root+"/examples/identity-servers/laravel", "EMAILS="+root+"/test/interop/testdata/laravel_emails.php")

			var inbox []struct {
				content
				Address string
				Headers map[string]string
			}
			requestJSON(t, http.MethodGet, s.HTTPURL()+"/_simulate/inbox", "", "", &inbox)
			got := map[string][]content{}
			for _, m := range inbox {
				got[m.Address] = append(got[m.Address], m.content)
				showsCc := m.Headers["cc"] != ""
				if m.Address == "to@example.com" && showsCc != (provider == "smtp") {
					t.Errorf("got the Cc header %q, want one only with SMTP", m.Headers["cc"])
				}
			}
			if diff := cmp.Diff(want, got, cmpopts.EquateEmpty(), cmpopts.AcyclicTransformer("trim", strings.TrimSpace)); diff != "" {
				t.Errorf("inbox (-want +got):\n%s", diff)
			}
		})
	}
}
