package dashboard

import (
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// visit is a request of somebody who may look.
type request struct {
	*http.Request
	who *calls.Caller
	// rest is what follows the path of the route.
	rest string
	now  time.Time
}

// result is what a route gives: a page, or after an act where to go on.
type result struct {
	// page is the file of the page, and title the beginning of its title.
	page, title string
	body        any
	// to is the address to go on at, with a note on what was done.
	to, note string
	// mail is the page of a mail, which is shown as it is.
	mail string
}

// route is a page and what its forms do.
type route struct {
	// path ends with a slash where more may follow.
	path string
	show func(*Dashboard, *request) (result, error)
	// act does what a form wants; nil: there is none. It takes the scope operate.
	act func(*Dashboard, *request, url.Values) (result, error)
}

// routes are the pages. Those that the navigation names come first.
var routes = []route{
	{"/", (*Dashboard).overview, nil},
	{"/find", (*Dashboard).find, nil},
	{"/settle", (*Dashboard).settle, (*Dashboard).actOnGroup},
	{"/stopped", (*Dashboard).stopped, (*Dashboard).actOnPauses},
	{"/policies", (*Dashboard).showPolicies, nil},
	{notificationPath, (*Dashboard).notification, (*Dashboard).actOnNotification},
}

const (
	signInPath  = "/sign-in"
	signOutPath = "/sign-out"
)

// routeOf returns the route of a path, and what follows it.
func routeOf(path string) (of *route, rest string) {
	for i := range routes {
		r := &routes[i]
		if path == r.path {
			return r, ""
		}
		if rest, ok := strings.CutPrefix(path, r.path); ok && r.path != "/" && strings.HasSuffix(r.path, "/") {
			return r, rest
		}
	}
	return nil, ""
}

// Serves reports whether a path is one of the dashboard's.
func (d *Dashboard) Serves(path string) bool {
	of, _ := routeOf(path)
	return of != nil || path == signInPath || path == signOutPath || strings.HasPrefix(path, assetPath)
}

// ServeHTTP answers with a page, whatever happens.
func (d *Dashboard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	SetHeaders(w.Header())
	if name, ok := strings.CutPrefix(r.URL.Path, assetPath); ok {
		d.serveAsset(w, r, name)
		return
	}
	p := &page{Path: r.URL.Path, now: d.now()}
	if err := d.serve(w, r, p); err != nil {
		d.fail(w, r, p, err)
	}
}

func (d *Dashboard) serve(w http.ResponseWriter, r *http.Request, p *page) error {
	if err := d.desk.Ring.CheckHost(r.Host); err != nil {
		return err
	}
	if r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodPost {
		return &notifier.Error{Code: notifier.CodeInvalid, Message: "Pages are read with GET, and forms sent with POST."}
	}
	who, session, err := d.signedIn(r, p.now)
	if err != nil {
		p.Problem = errorText(d.report(r, err))
	}
	p.setCaller(d, who, session)
	switch {
	case r.URL.Path == signInPath:
		return d.signIn(w, r, p, session)
	case r.URL.Path == signOutPath:
		return d.signOut(w, r, p, session)
	case who == nil:
		return d.promptSignIn(w, r, p)
	}
	if err := who.May(calls.ScopeRead); err != nil {
		return err
	}
	of, rest := routeOf(r.URL.Path)
	if of == nil {
		return &notifier.Error{Code: notifier.CodeNotFound, Message: "There is no such page."}
	}
	v := &request{Request: r, who: who, rest: rest, now: p.now}
	if r.Method == http.MethodPost {
		return d.act(w, v, of, p, session)
	}
	p.Note = d.readFlash(r.URL.Query().Get("note"), session, p.now)
	return d.show(w, v, of, p, http.StatusOK)
}

// show writes the page of a route.
func (d *Dashboard) show(w http.ResponseWriter, v *request, of *route, p *page, status int) error {
	got, err := of.show(d, v)
	if err != nil {
		return err
	}
	if got.to != "" {
		http.Redirect(w, v.Request, got.to, http.StatusSeeOther)
		return nil
	}
	if got.mail != "" {
		return writePreview(w, got.mail)
	}
	return p.write(w, v.Request, status, got)
}

// act does what a form wants. A mistake in it is shown on the page that it came from.
func (d *Dashboard) act(w http.ResponseWriter, v *request, of *route, p *page, session string) error {
	if of.act == nil {
		return &notifier.Error{Code: notifier.CodeInvalid, Message: "This page has no form to send."}
	}
	form, err := d.readForm(w, v.Request, session)
	if err == nil {
		err = v.who.May(calls.ScopeOperate)
	}
	var got result
	if err == nil {
		got, err = of.act(d, v, form)
	}
	d.toSettle.invalidate(v.who.Tenant)
	if err == nil {
		http.Redirect(w, v.Request, d.withFlash(got.to, session, got.note, p.now), http.StatusSeeOther)
		return nil
	}
	shown := d.report(v.Request, err)
	p.Problem, p.typed = errorText(shown), form
	if again := d.show(w, v, of, p, statusOf(shown)); again != nil {
		return errors.Join(err, again)
	}
	return nil
}

// fail answers with a page that says what is wrong.
func (d *Dashboard) fail(w http.ResponseWriter, r *http.Request, p *page, err error) {
	e := d.report(r, err)
	p.Problem = errorText(e)
	if err := p.write(w, r, statusOf(e), result{page: "problem", title: "This did not work"}); err != nil {
		d.log.LogAttrs(r.Context(), slog.LevelError, "failed to render dashboard page", slog.Any("error", err))
		http.Error(w, "failed to render the page", http.StatusInternalServerError)
	}
}

// shown is what a person may read of an error. What is our fault is logged.
func (d *Dashboard) report(r *http.Request, err error) *notifier.Error {
	e := calls.Shown(err)
	if calls.Ours(e.Code) && r.Context().Err() == nil {
		d.log.LogAttrs(r.Context(), calls.LevelOf(e.Code), "dashboard request failed", slog.String("code", string(e.Code)), slog.Any("error", err))
	}
	return e
}

// wordsOf is an error as a sentence, with the field that is at fault.
func errorText(e *notifier.Error) string {
	if e.Code == notifier.CodeInternal {
		return "The server failed. Its log says why."
	}
	message := e.Message
	if named := strings.TrimPrefix(e.Field, "filter."); named != "" && named != "id" && named != "Authorization" && named != "Host" {
		message = named + ": " + message
	}
	return sentence(message)
}

func statusOf(e *notifier.Error) int {
	status, _ := calls.StatusOf(e.Code)
	return status
}
