//go:build interop

package interop

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// Mailpit receives the example receipt in both languages, with its PDF, a cc and a bcc.
func TestMail_Receipt(t *testing.T) {
	t.Parallel()
	bin := testkit.Binary(t)
	web, smtp, dir := "http://"+testkit.FreeAddress(t), testkit.FreeAddress(t), t.TempDir()
	startProgram(t, t.TempDir(), installedPath(t, "mailpit"), "--listen", strings.TrimPrefix(web, "http://"), "--smtp", smtp, "--disable-version-check")
	testkit.Eventually(t, "Mailpit is ready", func() bool { return requestJSON(t, http.MethodGet, web+"/readyz", "", "", nil) == http.StatusOK })
	if err := os.CopyFS(dir+"/templates", os.DirFS("../../examples/templates")); err != nil {
		t.Fatal(err)
	}
	testkit.WriteFiles(t, dir, map[string]string{
		"policies/receipt.yaml": string(readExample(t, "policies/receipt.yaml")),
		"notifier.yaml": `listen: {http: "127.0.0.1:0"}
channels: {email: {main: {smtp: "smtp://` + smtp + `", tls: none, from: shop@example.com, allow_private: true}}}`,
	})
	server, _ := startServer(t, dir, bin)
	for locale, want := range map[string]struct{ subject, total, date string }{
		"en-US": {"receipt", "€1,234.00", "March 15, 2026"},
		"de-DE": {"Beleg", "1.234,00\u00a0€", "15. März 2026"},
	} {
		send := exec.CommandContext(t.Context(), bin, "send", "-server", server, "-type", "receipt", "-recipient", "u_42", "-key", locale, "-wait", "1m",
			"-to", "email=ann@example.com", "-cc", "accounts@example.com", "-bcc", "archive@example.com", "-locale", locale, "-time-zone", "Europe/Berlin",
			"-data", "@../../examples/data/receipt.json", "-attach", "../../examples/data/receipt.pdf")
		if out, err := send.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		var found struct{ Messages []struct{ ID string } }
		requestJSON(t, http.MethodGet, web+"/api/v1/search?query=subject:"+want.subject, "", "", &found)
		namingBcc := 0
		for _, m := range found.Messages {
			var mail struct {
				To, Cc      []struct{ Address string }
				HTML        string
				Attachments []struct{ PartID, FileName, ContentType string }
			}
			url := web + "/api/v1/message/" + m.ID
			requestJSON(t, http.MethodGet, url, "", "", &mail)
			if fmt.Sprint(mail.To, mail.Cc) != "[{ann@example.com}] [{accounts@example.com}]" || len(mail.Attachments) != 1 ||
				!strings.Contains(mail.HTML, want.total) || !strings.Contains(mail.HTML, want.date) {
				t.Fatalf("%s: got %+v", locale, mail)
			}
			if f := mail.Attachments[0]; f.FileName != "receipt.pdf" || f.ContentType != "application/pdf" ||
				!bytes.Equal(download(t, url+"/part/"+f.PartID), readExample(t, "data/receipt.pdf")) {
				t.Errorf("%s: attachment %+v differs from the example", locale, f)
			}
			if bytes.Contains(download(t, url+"/raw"), []byte("archive@")) {
				namingBcc++ // Mailpit adds the envelope recipient to the bcc's own copy
			}
		}
		if len(found.Messages) != 3 || namingBcc != 1 {
			t.Errorf("%s: got %d emails, of which %d name the bcc; want 3 and 1", locale, len(found.Messages), namingBcc)
		}
	}
}

func readExample(t *testing.T, name string) []byte {
	t.Helper()
	b, err := os.ReadFile("../../examples/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func download(t *testing.T, url string) []byte {
	t.Helper()
	res, err := testkit.Client.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return b
}
