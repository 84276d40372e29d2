//go:build interop

package interop

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

func TestBounceScript(t *testing.T) {
	t.Parallel()
	const parts = "; boundary=b\n\n--b\nContent-Type: message/delivery-status\n\nReporting-MTA: dns; example.com\n\n" +
		"Final-Recipient: rfc822; ann@example.org\nAction: failed\nStatus: 5.1.1\nDiagnostic-Code: smtp; 552 over\n quota\n\n" +
		"--b\nContent-Type: text/rfc822-headers\n\nX-Delivery: dlv_1\n\n--b--\n"
	const bounce = "Content-Type: multipart/report" + parts
	const attached = "Content-Type: multipart/mixed; boundary=a\n\n--a\nContent-Type: message/rfc822\n\nX-Delivery: dlv_2\n" + bounce + "--a--\n"
	withOriginal := func(address string) string {
		return strings.Replace(bounce, "Action:", "Original-Recipient: rfc822;"+address+"\nAction:", 1)
	}
	type report struct{ Delivery, Address, Status, Diagnostic string }
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{"secret": "whsec_" + strings.Repeat("A", 32)})
	for _, tc := range []struct {
		name, email string
		want        []report
	}{
		{"Postfix", bounce, []report{{"dlv_1", "ann@example.org", "5.1.1", "smtp; 552 over quota"}}},
		{"OpenSMTPD", "Content-Type: multipart/mixed" + parts, []report{{"dlv_1", "ann@example.org", "5.1.1", "smtp; 552 over quota"}}},
		{"the same address twice", withOriginal("<Ann@example.org>"), []report{{"dlv_1", "Ann@example.org", "5.1.1", "smtp; 552 over quota"}}},
		{"a member of an alias", withOriginal("billing@example.org"), []report{{"dlv_1", "billing@example.org", "", ""}}},
		{"an email with a bounce attached", attached, nil},
	} {
		var got []report
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var fields map[string]string
			if err := json.NewDecoder(r.Body).Decode(&fields); err != nil {
				w.WriteHeader(http.StatusBadRequest)
				return
			}
			got = append(got, report{fields["delivery"], fields["address"], fields["status"], fields["diagnostic"]})
		}))
		script := exec.Command("python3", "../../examples/bounces/forward-bounce.py", node.URL, filepath.Join(dir, "secret"))
		script.Stdin = strings.NewReader(tc.email)
		out, err := script.CombinedOutput()
		node.Close()
		if err != nil || !slices.Equal(got, tc.want) {
			t.Errorf("%s: got %v, %v, want %v\n%s", tc.name, got, err, tc.want, out)
		}
	}
}
