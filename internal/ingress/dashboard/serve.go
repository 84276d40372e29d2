package dashboard

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

const (
	searchPath       = "/notifications"
	notificationPath = "/notifications/"
	attentionPath    = "/attention"
	fanoutsPath      = "/fanouts"
	suppressionsPath = "/suppressions"
	pausesPath       = "/pauses"
	accountsPath     = "/accounts"
	policiesPath     = "/policies"
	signInPath       = "/sign-in"
	signOutPath      = "/sign-out"
)

// request is an authenticated request.
type request struct {
	*http.Request
	who *calls.Caller
	// rest is the part of the path after notificationPath.
	rest string
	// now is in the browser's time zone.
	now time.Time
	// viewed lists the notifications whose content the response shows.
	viewed []notifier.ID
}

// result is a handler's response: a page, a redirect or an email preview.
type result struct {
	// page names the template that renders body.
	page, title string
	body        any
	// to is the path of a redirect, and flash the report to show there.
	to      string
	flash   flash
	preview string
}

// endpoint is a page and the handler of its forms.
type endpoint struct {
	path string
	// label is the page's name in the navigation.
	label string
	show  func(*Dashboard, *request) (result, error)
	// submit is nil if the page has no form. needs returns the permission that a submitted form requires.
	submit func(*Dashboard, *request, url.Values) (result, error)
	needs  func(url.Values) calls.Permission
}

func allFormsNeed(p calls.Permission) func(url.Values) calls.Permission {
	return func(url.Values) calls.Permission { return p }
}

var endpoints = []endpoint{
	{"/", "Overview", (*Dashboard).showOverview, nil, nil},
	{searchPath, "Notifications", (*Dashboard).showSearch, nil, nil},
	{notificationPath, "", (*Dashboard).showNotification, (*Dashboard).submitNotification, notificationFormPermission},
	{attentionPath, "Needs attention", (*Dashboard).showAttention, (*Dashboard).submitGroup, groupFormPermission},
	{fanoutsPath, "Fan-outs", (*Dashboard).showFanouts, (*Dashboard).cancelFanout, allFormsNeed(calls.Cancel)},
	{suppressionsPath, "Suppressions", (*Dashboard).showSuppressions, (*Dashboard).addOrRemoveSuppression, allFormsNeed(calls.ManageSuppressions)},
	{pausesPath, "Pauses", (*Dashboard).showPauses, (*Dashboard).submitPause, allFormsNeed(calls.ManagePauses)},
	{accountsPath, "", (*Dashboard).showAccount, nil, nil},
	{policiesPath, "Policies", (*Dashboard).showPolicies, nil, nil},
}

// endpointOf returns the endpoint of a path, or nil, and the value for request.rest.
func endpointOf(path string) (_ *endpoint, rest string) {
	if after, ok := strings.CutPrefix(path, notificationPath); ok {
		path, rest = notificationPath, after
	}
	for i, e := range endpoints {
		if path == e.path {
			return &endpoints[i], rest
		}
	}
	return nil, ""
}

// Serves reports whether a path belongs to the dashboard.
func (d *Dashboard) Serves(path string) bool {
	e, _ := endpointOf(path)
	return e != nil || path == signInPath || path == signOutPath || strings.HasPrefix(path, assetPath)
}

// ServeHTTP serves a page or an asset. Errors are rendered as pages too.
func (d *Dashboard) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	SetHeaders(w.Header())
	if name, ok := strings.CutPrefix(r.URL.Path, assetPath); ok {
		d.serveAsset(w, r, name)
		return
	}
	p := &page{Root: relativeRoot(r), path: r.URL.Path, now: d.now().In(browserZone(r))}
	if err := d.serve(w, r, p); err != nil {
		d.writeError(w, r, p, err)
	}
}

func (d *Dashboard) serve(w http.ResponseWriter, r *http.Request, p *page) error {
	if err := d.calls.Ring.CheckHost(r.Host); err != nil {
		return err
	}
	if r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodPost {
		return invalidFieldError("", "The method must be GET, HEAD or POST.")
	}
	who, session, err := d.signedIn(r, p.now)
	if err != nil {
		p.Problem = errorText(d.reportError(r, err))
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
	if err := who.Require(calls.Read); err != nil {
		return err
	}
	e, rest := endpointOf(r.URL.Path)
	if e == nil {
		return &notifier.Error{Code: notifier.CodeNotFound, Message: "Page not found."}
	}
	v := &request{Request: r, who: who, rest: rest, now: p.now}
	if r.Method == http.MethodPost {
		return d.handleForm(w, v, e, p, session)
	}
	p.Flash = d.readFlash(r.URL.Query().Get("note"), session, p.now)
	return d.renderPage(w, v, e, p, http.StatusOK)
}

func (d *Dashboard) renderPage(w http.ResponseWriter, v *request, e *endpoint, p *page, status int) error {
	res, err := e.show(d, v)
	if err != nil {
		return err
	}
	d.calls.RecordView(v.who, v.viewed)
	switch {
	case res.to != "":
		redirect(w, v.Request, res.to)
		return nil
	case res.preview != "":
		return writePreview(w, res.preview)
	}
	p.Warnings = d.filterWarnings(v)
	return p.write(w, v.Request, status, res)
}

// handleForm handles a form. After an error, it shows the form's page again with the input.
func (d *Dashboard) handleForm(w http.ResponseWriter, v *request, e *endpoint, p *page, session string) error {
	if e.submit == nil {
		return invalidFieldError("", "This page does not accept forms.")
	}
	form, err := d.readForm(w, v.Request, session)
	if err == nil {
		err = v.who.Require(e.needs(form))
	}
	var res result
	if err == nil {
		// A second click aborts the first request. Its action must not stop halfway, as between a resolution and its redrive.
		detached := *v
		detached.Request = v.WithContext(context.WithoutCancel(v.Context()))
		res, err = e.submit(d, &detached, form)
		d.unresolved.invalidate(v.who.Tenant)
	}
	if err == nil {
		redirect(w, v.Request, d.withFlash(res.to, session, res.flash, p.now))
		return nil
	}
	public := d.reportError(v.Request, err)
	p.Problem, p.submitted = errorText(public), form
	if showErr := d.renderPage(w, v, e, p, httpStatusOf(public)); showErr != nil {
		return errors.Join(err, showErr)
	}
	return nil
}

// relativeRoot returns the dashboard's root relative to the requested page, without a trailing slash.
func relativeRoot(r *http.Request) string {
	return "." + strings.Repeat("/..", max(0, strings.Count(r.URL.EscapedPath(), "/")-1))
}

// redirect sends a relative Location. http.Redirect would make it absolute, which drops the
// path prefix of a reverse proxy.
func redirect(w http.ResponseWriter, r *http.Request, path string) {
	w.Header().Set("Location", relativeRoot(r)+path)
	writeResponse(w, http.StatusSeeOther, nil)
}

// writeResponse sends a complete response. It sets Content-Length, without which the API's handler cannot discard an
// unread request body, and resets the connection.
func writeResponse(w http.ResponseWriter, status int, body []byte) {
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	_, _ = w.Write(body) // fails only if the client has disconnected
}

// writeTextError is like http.Error, which omits Content-Length.
func writeTextError(w http.ResponseWriter, status int, message string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	writeResponse(w, status, []byte(message+"\n"))
}

func (d *Dashboard) writeError(w http.ResponseWriter, r *http.Request, p *page, err error) {
	e := d.reportError(r, err)
	p.Problem = errorText(e)
	if err := p.write(w, r, httpStatusOf(e), result{page: "error", title: http.StatusText(httpStatusOf(e))}); err != nil {
		d.log.LogAttrs(r.Context(), slog.LevelError, "failed to render dashboard page", slog.Any("error", err))
		writeTextError(w, http.StatusInternalServerError, "failed to render the page")
	}
}
