package lab

import (
	"bytes"
	"crypto/subtle"
	"embed"
	"fmt"
	"html/template"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/ingress/dashboard"
)

//go:embed pages assets
var files embed.FS

var pages = template.Must(template.ParseFS(files, "pages/lab.html"))

type page struct {
	Token, Problem string
	Hops           []hop
	// Hop and Scenario are the current selection. Result is nil until that scenario has run.
	Hop      *hop
	Scenario *scenario
	Result   *result
	// HasDashboard is true once the demo's dashboard has started.
	HasDashboard bool
	// Finished is the number of scenarios that have a result, out of Total.
	Finished, Total int
	// FillErr is the error that stopped the table from filling, if any.
	FillErr error
	results map[string]*result
}

// Filling reports whether more results will appear without a click.
func (p *page) Filling() bool { return p.Finished < p.Total && p.FillErr == nil }

// pathOf returns the URL path and query of a scenario's page.
func pathOf(h *hop, s *scenario) string {
	return "/?" + url.Values{"hop": {h.Name}, "play": {s.Name}}.Encode()
}

// Path is like pathOf but takes values, because the template's range loops yield values.
func (p *page) Path(h hop, s scenario) string { return pathOf(&h, &s) }

// Number converts an index to a one-based number.
func (p *page) Number(i int) int { return i + 1 }

// ResultOf returns a scenario's latest result, or nil if it has not run.
func (p *page) ResultOf(h hop, s scenario) *result { return p.results[pathOf(&h, &s)] }

// The page links to both servers through redirects, because a restart can change their ports while the page is open.
const (
	dashboardPath    = "/dashboard"
	notificationPath = "/notifications/"
)

// redirectToDashboard redirects to the demo's dashboard.
func (l *Lab) redirectToDashboard(w http.ResponseWriter, r *http.Request) {
	l.mu.Lock()
	base := l.dashboardURL
	l.mu.Unlock()
	redirectToServer(w, r, base, "")
}

// redirectToNotification redirects to a notification's page on the lab's own server.
func (l *Lab) redirectToNotification(w http.ResponseWriter, r *http.Request) {
	l.mu.Lock()
	base := l.serverURL
	l.mu.Unlock()
	redirectToServer(w, r, base, notificationPath+url.PathEscape(r.PathValue("id")))
}

func redirectToServer(w http.ResponseWriter, r *http.Request, base, path string) {
	if base == "" {
		http.Error(w, "the server has not started yet: try again in a few seconds", http.StatusServiceUnavailable)
		return
	}
	http.Redirect(w, r, base+path, http.StatusSeeOther)
}

// handler serves the page, its own style sheet and script, and those of the dashboard.
func (l *Lab) handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("GET /assets/", dashboard.Assets())
	for _, name := range []string{"lab.css", "lab.js"} {
		mux.HandleFunc("GET /"+name, func(w http.ResponseWriter, r *http.Request) { http.ServeFileFS(w, r, files, "assets/"+name) })
	}
	mux.HandleFunc("GET "+dashboardPath, l.redirectToDashboard)
	mux.HandleFunc("GET "+notificationPath+"{id}", l.redirectToNotification)
	mux.HandleFunc("/", l.serve)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		dashboard.SetHeaders(w.Header())
		// Reject other host names to prevent DNS rebinding.
		if l.ring.CheckHost(r.Host) != nil {
			http.Error(w, "the lab is only available on localhost: open "+l.URL, http.StatusForbidden)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// pageError is an error message for the page, with its HTTP status.
type pageError struct {
	status  int
	message string
}

// runAllPath is the target of the form that runs all scenarios.
const runAllPath = "/every"

// serve renders the page on GET and runs the selected scenarios on POST.
func (l *Lab) serve(w http.ResponseWriter, r *http.Request) {
	opening := l.opening()
	h, s := opening.hop, opening.scenario
	problem := l.validateRequest(w, r)
	if problem == nil && r.URL.Path != runAllPath {
		h, s, problem = l.selectScenario(r)
	}
	if problem != nil {
		l.renderPage(w, h, s, problem)
		return
	}
	if r.Method != http.MethodPost {
		l.Fill()
		l.renderPage(w, h, s, nil)
		return
	}
	var err error
	to := pathOf(h, s) + "#result"
	if r.URL.Path == runAllPath {
		to, err = "/#all", l.runAll(r.Context())
	} else {
		err = l.run(r.Context(), selection{h, s})
	}
	if err != nil {
		l.renderPage(w, h, s, &pageError{http.StatusInternalServerError, "The scenario failed: " + err.Error() + ". The next run restarts the lab's processes."})
		return
	}
	http.Redirect(w, r, to, http.StatusSeeOther)
}

// validateRequest parses the form and checks the path, the method and the CSRF token.
func (l *Lab) validateRequest(w http.ResponseWriter, r *http.Request) *pageError {
	isPost := r.Method == http.MethodPost
	switch {
	case r.URL.Path != "/" && (r.URL.Path != runAllPath || !isPost):
		return &pageError{http.StatusNotFound, "Page not found. Choose a hop below."}
	case r.Method != http.MethodGet && r.Method != http.MethodHead && !isPost:
		return &pageError{http.StatusMethodNotAllowed, "Method not allowed. Use GET or POST."}
	}
	r.Body = http.MaxBytesReader(w, r.Body, 4<<10)
	if err := r.ParseForm(); err != nil {
		return &pageError{http.StatusBadRequest, "The form could not be parsed, so nothing was run."}
	}
	if isPost && (!dashboard.FromHere(r) || subtle.ConstantTimeCompare([]byte(r.PostForm.Get("token")), []byte(l.token)) == 0) {
		return &pageError{http.StatusForbidden, "The form has expired or came from another site, so nothing was run. Try again."}
	}
	return nil
}

// selectScenario returns the requested hop and scenario. Both are required in a POST. Otherwise
// the default is the opening scenario, or the first scenario of a requested hop.
func (l *Lab) selectScenario(r *http.Request) (*hop, *scenario, *pageError) {
	isPost := r.Method == http.MethodPost
	opening := l.opening()
	h, s := opening.hop, opening.scenario
	if name := r.Form.Get("hop"); name != "" || isPost {
		i := slices.IndexFunc(l.hops, func(h hop) bool { return h.Name == name })
		if i < 0 {
			allowed := joinNames(l.hops, func(h hop) string { return h.Name })
			return h, s, &pageError{http.StatusBadRequest, fmt.Sprintf("Unknown hop %q: must be one of %s.", name, allowed)}
		}
		h = &l.hops[i]
		s = &h.Scenarios[0]
	}
	if name := r.Form.Get("play"); name != "" || isPost {
		i := slices.IndexFunc(h.Scenarios, func(s scenario) bool { return s.Name == name })
		if i < 0 {
			allowed := joinNames(h.Scenarios, func(s scenario) string { return s.Name })
			return h, s, &pageError{http.StatusBadRequest, fmt.Sprintf("Hop %s has no scenario %q: play must be one of %s.", h.Name, name, allowed)}
		}
		s = &h.Scenarios[i]
	}
	return h, s, nil
}

func joinNames[T any](all []T, name func(T) string) string {
	var list []string
	for _, one := range all {
		list = append(list, name(one))
	}
	return strings.Join(list, ", ")
}

func (l *Lab) renderPage(w http.ResponseWriter, h *hop, s *scenario, problem *pageError) {
	p := &page{Token: l.token, Hops: l.hops, Hop: h, Scenario: s, Total: len(l.selections())}
	status := http.StatusOK
	if problem != nil {
		p.Problem, status = problem.message, problem.status
	}
	var b bytes.Buffer
	l.mu.Lock()
	p.results = l.results
	p.Result = l.results[pathOf(h, s)]
	p.Finished = len(l.results)
	p.FillErr = l.fillErr
	p.HasDashboard = l.dashboardURL != ""
	err := pages.ExecuteTemplate(&b, "lab.html", p)
	l.mu.Unlock()
	if err != nil {
		http.Error(w, "render page: "+err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(b.Bytes()) // the client may have disconnected
}
