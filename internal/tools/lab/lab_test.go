package lab

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit"
)

// openLab opens a lab and checks at cleanup that its directory is removed.
func openLab(t *testing.T) *Lab {
	t.Helper()
	l, err := Open("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		dir := ""
		l.runLock <- struct{}{}
		if l.env != nil {
			dir = l.env.Dir
		}
		<-l.runLock
		if err := l.Close(); err != nil {
			t.Error(err)
		}
		if _, err := os.Stat(dir); dir != "" && !os.IsNotExist(err) {
			t.Errorf("directory %s was not removed: %v", dir, err)
		}
	})
	return l
}

// send sends a request to the lab's handler.
func send(l *Lab, method, target string, form url.Values) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, l.URL+target, strings.NewReader(form.Encode()))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	w := httptest.NewRecorder()
	l.handler().ServeHTTP(w, r)
	return w
}

// disableFill keeps views of the page from starting processes.
func disableFill(l *Lab) { l.fillOnce.Do(func() {}) }

// awaitFilled reloads the page until the table has stopped filling, and returns the page.
func awaitFilled(t *testing.T, l *Lab) (page string) {
	t.Helper()
	testkit.Eventually(t, "the table stops filling", func() bool {
		page = send(l, "GET", "/", nil).Body.String()
		return !strings.Contains(page, "data-poll")
	})
	return page
}

// Viewing the page runs every scenario once against real processes, despite reloads and a user's own run.
// The expected counts follow docs/concepts/guarantee.md.
func TestLab_EveryFailure(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("-short: the processes that this test needs are not started")
	}
	l := openLab(t)
	// The counts are notifications accepted, provider requests, and messages that the recipient sees.
	want := map[string][2]Counts{
		"app same-key":       {{1, 1, 1}, {1, 1, 1}}, // a replay creates no notification
		"app new-key":        {{2, 2, 2}, {2, 2, 2}},
		"balancer ledger":    {{1, 1, 1}, {1, 1, 1}},
		"balancer no-ledger": {{2, 2, 2}, {2, 2, 2}},
		"service ledger":     {{1, 1, 1}, {1, 1, 1}}, // accepted notifications are durable
		"service no-ledger":  {{1, 2, 2}, {1, 2, 2}},
		"worker arrived":     {{1, 1, 1}, {1, 2, 2}}, // send_first duplicates the message
		"worker not-arrived": {{1, 1, 0}, {1, 2, 1}}, // claim_first loses it; send_first retries
		"provider order":     {{1, 1, 1}, {1, 2, 2}},
		"provider no-order":  {{1, 2, 2}, {1, 2, 2}},
		"provider outage":    {{3, 3, 2}, {3, 6, 3}}, // three messages; claim_first loses only the first
		"device collapse":    {{2, 2, 1}, {2, 2, 1}}, // two pushes, one shown
		"device no-collapse": {{2, 2, 2}, {2, 2, 2}},
	}
	send(l, "GET", "/", nil)
	if w := send(l, "POST", "/", url.Values{"token": {l.token}, "hop": {"device"}, "play": {"no-collapse"}}); w.Code != http.StatusSeeOther {
		t.Fatalf("a run while the table fills: got %d\n%s", w.Code, w.Body)
	}
	page := awaitFilled(t, l)
	for text, count := range map[string]int{`class="differs"`: 4, `data-outcome="claim_first: lost"`: 1, `data-outcome="send_first: once"`: 1, `class="problem"`: 0} {
		if got := strings.Count(page, text); got != count {
			t.Fatalf("got %s %d times, want %d\n%s", text, got, count, page)
		}
	}
	guaranteed, unprotected, _ := strings.Cut(page, "Without the safeguard")
	for text, want := range map[string][2]int{">twice</td>": {2, 5}, "without notifier)": {0, 3}} {
		if got := [2]int{strings.Count(guaranteed, text), strings.Count(unprotected, text)}; got != want {
			t.Errorf("got %s %v times in the tables with and without the safeguard, want %v", text, got, want)
		}
	}
	outage := send(l, "GET", "/?hop=provider&play=outage", nil).Body.String()
	for text, count := range map[string]int{"claim_first: 2 of 3 kept": 1, "send_first: 3 of 3 kept": 1, "kept during the outage": 5} {
		if got := strings.Count(outage, text); got != count {
			t.Errorf("got %q %d times on the outage's page, want %d", text, got, count)
		}
	}
	if l.env.rounds != len(want) {
		t.Errorf("got %d runs, want %d", l.env.rounds, len(want))
	}
	// The server has restarted on another port since the opening scenario ran.
	link := l.results[l.opening().path()].Columns[0].FinalStates[0].Path
	if got := send(l, "GET", link, nil).Header().Get("Location"); got != l.env.Server.URL+link {
		t.Errorf("%s redirects to %q, want the server at %s", link, got, l.env.Server.URL)
	}
	got := map[string][2]Counts{}
	for _, h := range l.hops {
		for _, s := range h.Scenarios {
			columns := l.results[pathOf(&h, &s)].Columns
			got[h.Name+" "+s.Name] = [2]Counts{columns[0].Actual, columns[1].Actual}
			for _, col := range columns {
				if !col.AsExpected() {
					t.Errorf("%s %s, %s: the page expects %v and shows %v", h.Name, s.Name, col.Order, col.Expected.Counts, col.Actual)
				}
			}
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}

func TestLab_RestartsAfterProcessExit(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("-short: the processes that this test needs are not started")
	}
	l := openLab(t)
	s := selection{&l.hops[1], &l.hops[1].Scenarios[0]}
	for range 2 {
		if err := l.run(t.Context(), s); err != nil {
			t.Fatal(err)
		}
		l.env.Simulator.Kill()
	}
}

// A failure stops the filling and is reported on the page.
func TestLab_ReportsFailedFill(t *testing.T) {
	t.Setenv("TMPDIR", filepath.Join(t.TempDir(), "missing"))
	page := awaitFilled(t, openLab(t))
	for _, want := range []string{"the table is incomplete: worker, not-arrived: create temporary directory", ">not run<"} {
		if !strings.Contains(page, want) {
			t.Errorf("want %q in\n%s", want, page)
		}
	}
}

// The link to the dashboard follows a restart of the demo's server.
func TestLab_LinksToDashboard(t *testing.T) {
	t.Parallel()
	l := openLab(t)
	disableFill(l)
	if w := send(l, "GET", dashboardPath, nil); w.Code != http.StatusServiceUnavailable {
		t.Errorf("before the server starts: got %d, want 503", w.Code)
	}
	for _, want := range []string{"http://127.0.0.1:4711/?range=15m", "http://127.0.0.1:4712/?range=15m"} {
		l.SetDashboardURL(want)
		if got := send(l, "GET", dashboardPath, nil).Header().Get("Location"); got != want {
			t.Errorf("got a redirect to %q, want %q", got, want)
		}
	}
	if page := send(l, "GET", "/", nil).Body.String(); !strings.Contains(page, `href="`+dashboardPath+`"`) {
		t.Errorf("the page has no link to the dashboard:\n%s", page)
	}
}

// Invalid requests get an error message and start no processes.
func TestLab_ValidatesRequests(t *testing.T) {
	t.Parallel()
	l := openLab(t)
	disableFill(l)
	for name, tc := range map[string]struct {
		method, target, host string
		form                 url.Values
		status               int
		wantText             string
	}{
		"the page":          {"GET", "/", "", nil, 200, "Every hop can cause a duplicate"},
		"opening scenario":  {"GET", "/", "", nil, 200, `value="not-arrived" checked`},
		"selected hop":      {"GET", "/?hop=worker", "", nil, 200, `value="arrived" checked`},
		"selected scenario": {"GET", "/?hop=app&play=new-key", "", nil, 200, `value="new-key" checked`},
		"no such page":      {"GET", "/worker", "", nil, 404, "Page not found"},
		"no such hop":       {"GET", "/?hop=proxy", "", nil, 400, "must be one of app, balancer, service, worker, provider, device."},
		"no such scenario":  {"GET", "/?hop=app&play=never", "", nil, 400, "must be one of same-key, new-key."},
		"run all, by GET":   {"GET", "/every", "", nil, 404, "Page not found"},
		"run all, no token": {"POST", "/every", "", url.Values{}, 403, "nothing was run"},
		"another method":    {"DELETE", "/", "", nil, 405, "Use GET or POST"},
		"foreign host":      {"GET", "/", "lab.example.com", nil, 403, "only available on localhost"},
		"no token":          {"POST", "/", "", url.Values{"hop": {"app"}, "play": {"new-key"}}, 403, "nothing was run"},
		"missing scenario":  {"POST", "/", "", url.Values{"token": {l.token}, "hop": {"app"}}, 400, "must be one of same-key, new-key."},
	} {
		r := httptest.NewRequest(tc.method, tc.target, strings.NewReader(tc.form.Encode()))
		r.Host = "127.0.0.1:8088"
		if tc.host != "" {
			r.Host = tc.host
		}
		if tc.form != nil {
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		}
		w := httptest.NewRecorder()
		l.handler().ServeHTTP(w, r)
		if w.Code != tc.status || !strings.Contains(w.Body.String(), tc.wantText) {
			t.Errorf("%s: got %d, want %d and %q in\n%s", name, w.Code, tc.status, tc.wantText, w.Body)
		}
	}
	if l.env != nil {
		t.Error("processes were started")
	}
}

// If its port is in use, the lab listens on a free one.
func TestOpen_TakenPort(t *testing.T) {
	t.Parallel()
	first := openLab(t)
	second, err := Open(strings.TrimPrefix(first.URL, "http://"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = second.Close() })
	disableFill(second)
	for _, path := range []string{"/", "/lab.css", "/lab.js", "/assets/style.css", "/assets/icon.svg"} {
		res, err := http.Get(second.URL + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(res.Body)
		_ = res.Body.Close()
		if err != nil || res.StatusCode != http.StatusOK || len(body) == 0 || res.Header.Get("Content-Security-Policy") == "" {
			t.Errorf("%s: got %s, %d bytes, %v", path, res.Status, len(body), err)
		}
	}
}
