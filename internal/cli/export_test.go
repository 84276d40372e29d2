package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
)

func TestExport_PrintsWhatWasSent(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	c, config := newCLI(t, nil), filepath.Join(dir, configName)
	s := c.serve(config)
	for _, who := range []string{"ann", "bob"} {
		c.mustRun(sendArgs(s.url, map[string]string{"-recipient": who, "-key": who, "-to": "email=" + who + "@example.com"})...)
	}
	out := c.mustRun("export", "-server", s.url, "-since", "1h", "-recipient", "ann")
	var got request.Record
	if err := json.Unmarshal([]byte(out), &got); err != nil {
		t.Fatalf("got %s, want one record: %v", out, err)
	}
	if got.Address != "ann@example.com" || got.State != notifier.StateSent || len(got.Attempts) != 1 || !strings.Contains(string(got.Content), "DHL") {
		t.Errorf("got %s, want Ann's address, attempt and content", out)
	}
	rendered := c.mustRun("render", "order_shipped", "-config", config, "-json")
	if len(got.TemplateVersion) != 16 || !strings.Contains(rendered, strconv.Quote(got.TemplateVersion)) {
		t.Errorf("got the template version %q, want one from %s", got.TemplateVersion, rendered)
	}
}

func TestExport_ReportsWhatIsMissing(t *testing.T) {
	t.Parallel()
	const (
		sent    = `{"state":"sent","later":1.50,"content":{"state":"pending","content_omitted":"expired","a":1,"a":2}}`
		secret  = `{"state":"sent","content_omitted":"secret"}`
		erased  = `{"state":"sent","content_omitted":"erased"}`
		expired = `{"state":"sent","content_omitted":"expired"}`
		damaged = `{"state":"sent","content_omitted":"damaged"}`
		pending = `{"state":"pending"}`
	)
	for name, tc := range map[string]struct {
		// records are on the first page, which an empty one follows, and then last.
		records      []string
		last, stderr string
		code         int
	}{
		"complete":   {records: []string{sent, secret, erased}},
		"empty":      {},
		"unfinished": {records: []string{pending, sent}, stderr: "no outcome yet for 1 delivery;"},
		"expired":    {records: []string{expired, expired, sent}, stderr: "retention has already removed the content of 2 deliveries;", code: 1},
		"damaged":    {records: []string{damaged, sent}, stderr: "the stored data of 1 delivery is damaged;", code: 1},
		"truncated":  {records: []string{sent}, last: `{"deliveries":[` + sent + `,`, stderr: "the export is incomplete after 1 delivery", code: 1},
		"other JSON": {last: `{}`, stderr: "the response is not an export", code: 1},
	} {
		pages := map[string]string{
			"":      `{"deliveries":[` + strings.Join(tc.records, ",") + `],"next_cursor":"empty"}`,
			"empty": `{"deliveries":[],"next_cursor":"last"}`,
			"last":  `{"deliveries":[],"next_cursor":""}`,
		}
		if tc.last != "" {
			pages["last"] = tc.last
		}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprint(w, pages[r.URL.Query().Get("cursor")])
		}))
		stdout, stderr, code := newCLI(t, nil).run("export", "-server", server.URL, "-since", "1h")
		server.Close()
		if want := strings.Join(append(tc.records, ""), "\n"); stdout != want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, stdout, want)
		}
		if code != tc.code || !strings.Contains(stderr, tc.stderr) || (stderr == "") != (tc.stderr == "") {
			t.Errorf("%s: got %d, %q; want %d, %q", name, code, stderr, tc.code, tc.stderr)
		}
	}
}

// An unset shell variable must not widen or shift an archive.
func TestExport_RejectsAMissingPeriodOrAnEmptyFilter(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("got the request %s", r.URL) }))
	defer server.Close()
	for _, args := range [][]string{{}, {"-since", ""}, {"-since", "1h", "-until", ""}, {"-since", "1h", "-recipient", ""}, {"-since", "1h", "-type", ""}} {
		if _, stderr, code := newCLI(t, nil).run(append([]string{"export", "-server", server.URL}, args...)...); code != 2 {
			t.Errorf("%q: got %d, %q; want a usage error", args, code, stderr)
		}
	}
}
