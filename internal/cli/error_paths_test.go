package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
)

// Error responses name files relative to the project, and never reveal the server's directory.
func TestServe_ErrorsHideServerPaths(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	testkit.WriteFiles(t, dir, map[string]string{
		"policies/fails.yaml":             "order: claim_first\nchannels: [{channel: webhook}]\ndata: {list: {}, carrier: {}}\n",
		"templates/fails/webhook.yaml":    "body: {text: \"{{index .list 7}}\"}\n",
		"templates/fails/fr/webhook.yaml": "body: {text: \"{{index .list 8}}\"}\n",
	})
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))
	long := strings.Repeat("x", 1100)
	token, hook := "apns="+strings.Repeat("ab", 32), "webhook=https://example.com/hook"
	for name, test := range map[string]struct {
		changes map[string]string
		want    string
	}{
		"template":               {map[string]string{"-type": "fails", "-to": hook, "-data": "list:=[1]"}, "template_failed (templates/fails/webhook.yaml: body.text): "},
		"template of a language": {map[string]string{"-type": "fails", "-to": hook, "-data": "list:=[1]", "-locale": "fr"}, "template_failed (templates/fails/fr/webhook.yaml: body.text): "},
		"collapse id":            {map[string]string{"-to": token, "-data": "order_id=" + long}, "template_failed (policies/order_shipped.yaml: channels[0].collapse): "},
		"content":                {map[string]string{"-to": token, "-data": "order_id=" + strings.Repeat(long, 4)}, "payload_too_large (templates/order_shipped/push.yaml"},
		"type":                   {map[string]string{"-type": "ordr"}, "unknown_type (type): "},
		"account":                {map[string]string{"-to": "apns=@" + writeAddressFile(t, `{"token": "`+strings.Repeat("ab", 32)+`", "account": "nobody"}`)}, "invalid (to.apns[0].account): "},
	} {
		_, stderr, code := c.run(sendArgs(s.url, test.changes)...)
		if code != 1 || !strings.Contains(stderr, test.want) || strings.Contains(stderr, dir) {
			t.Errorf("%s: got %d, %s want %s and not %s", name, code, stderr, test.want, dir)
		}
	}
}

func writeAddressFile(t *testing.T, text string) (name string) {
	t.Helper()
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{"address.json": text})
	return filepath.Join(dir, "address.json")
}
