package dashboard

import (
	"bytes"
	"embed"
	"fmt"
	"html/template"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/dashboard/staged"
	"github.com/notifier/notifier/internal/text/phrase"
)

// page is the data of every template.
type page struct {
	// Name is the template's name.
	Name, Title string
	// Root is the relative path to the dashboard's root. Templates used only at the top level write "." instead.
	Root string
	// Who is nil until the user has signed in.
	Who        *calls.Caller
	HasSession bool
	// Token is the CSRF token.
	Token string
	// Flash reports the result of an action, and Problem an error.
	Flash   flash
	Problem string
	// Warnings report unknown names in the page's filter.
	Warnings []string
	Body     any
	// Demo is nil unless the demo started this server.
	Demo *staged.Demo

	path string
	now  time.Time
	// submitted is the form that was rejected, if any.
	submitted url.Values
	// showsSubmitted is true once the template has rendered that form.
	showsSubmitted bool
}

func (p *page) setCaller(d *Dashboard, who *calls.Caller, session string) {
	p.Who, p.HasSession, p.Token = who, who != nil && session != "", d.csrfToken(session)
	if p.HasSession {
		p.Token += "." + d.csrfToken(anySession)
	}
}

// May reports whether the user has a permission.
func (p *page) May(permission calls.Permission) bool { return p.Who != nil && p.Who.May(permission) }

// Now returns when the page was rendered.
func (p *page) Now() timestamp { return p.At(p.now) }

// Zone returns the name of the time zone in which the page shows times.
func (p *page) Zone() string { return p.now.Location().String() }

// At prepares a time for display.
func (p *page) At(t time.Time) timestamp { return newTimestamp(t, p.now) }

type navLink struct {
	Path, Label string
	Current     bool
}

// Navigation returns the links of the sidebar.
func (p *page) Navigation() (links []navLink) {
	current, _ := endpointOf(p.path)
	for _, e := range endpoints {
		if e.label != "" {
			links = append(links, navLink{e.path, e.label, current != nil && path.Clean(current.path) == e.path})
		}
	}
	return links
}

// Rooted returns the data for a partial template that needs the dashboard's root.
func (p *page) Rooted(c *contentView) rootedContent { return rootedContent{c, p.Root} }

type rootedContent struct {
	*contentView
	Root string
}

// formView is one of a page's forms. Its name is submitted in the field "form".
type formView struct {
	Name, Token string
	// Values holds the input if this form was rejected.
	url.Values
}

// Form returns the form whose name is words joined by spaces.
func (p *page) Form(words ...string) formView {
	f := formView{Name: strings.Join(words, " "), Token: p.Token}
	if p.submitted.Get("form") == f.Name {
		f.Values = p.submitted
		p.showsSubmitted = true
	}
	return f
}

// selectField is a labelled select element whose empty value matches everything.
type selectField struct {
	Label, Name, Selected string
	Options               []string
	// Empty is the label of the empty value, which is offered only if it has a label.
	Empty string
}

// WithEmpty returns the field with another label for its empty value.
func (f selectField) WithEmpty(label string) selectField {
	f.Empty = label
	return f
}

// newSelect adds selected to the options if it is missing, as for a type that was removed.
func newSelect(label, name, selected string, options []string) selectField {
	if selected != "" && !slices.Contains(options, selected) {
		options = append(slices.Clone(options), selected)
	}
	return selectField{Label: label, Name: name, Selected: selected, Options: options, Empty: "All"}
}

// period is a selectable duration.
type period struct {
	Value, Label string
	length       time.Duration
}

// parsePeriod returns the option with the given value. field names the input in errors.
func parsePeriod(field, value string, options []period) (period, error) {
	var allowed []string
	for _, o := range options {
		if o.Value == value {
			return o, nil
		}
		allowed = append(allowed, o.Value)
	}
	return period{}, invalidFieldError(field, "must be one of "+strings.Join(allowed, ", "))
}

// refreshHeader marks the automatic refreshes of dashboard.js, which get the page without its layout.
const refreshHeader = "Notifier-Part"

func (p *page) write(w http.ResponseWriter, r *http.Request, status int, res result) error {
	p.Name, p.Title, p.Body = res.page, res.title, res.body
	p.Demo = staged.FromContext(r.Context())
	entry := "layout"
	if r.Header.Get(refreshHeader) != "" {
		entry = "refresh"
	}
	var b bytes.Buffer
	if err := pages()[res.page].ExecuteTemplate(&b, entry, p); err != nil {
		return fmt.Errorf("render page %s: %w", res.page, err)
	}
	if note := p.submitted.Get("why"); note != "" && !p.showsSubmitted { // the page no longer offers the rejected form
		p.Warnings = append(p.Warnings, "Your note was: "+note)
		p.submitted = nil
		return p.write(w, r, status, res)
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if res.page == "notification" || res.page == "fanout" || res.page == "policies" { // for email previews
		w.Header().Set("Content-Security-Policy", w.Header().Get("Content-Security-Policy")+"; frame-src 'self'")
	}
	writeResponse(w, status, b.Bytes())
	return nil
}

var templateFuncs = template.FuncMap{
	"count":         formatCount,
	"duration":      formatDuration,
	"round":         formatRoundedDuration,
	"plural":        plural,
	"tone":          stateClass,
	"guarantee":     guaranteeOf,
	"mask":          maskAddresses,
	"maskAddress":   maskAddress,
	"pauseScope":    pauseScope,
	"resumeBlocker": resumeBlocker,
	"recipient":     newRecipientView,
	"account":       accountPath,
	"delivery":      deliveryPath,
	"fanoutOf":      fanoutOf,
	"join":          strings.Join,
	"select":        newSelect,
	"reasons":       searchableReasons,
	"channels":      func() []string { return phrase.Strings(notifier.AllChannels()) },
	"states":        func() []string { return append(phrase.Strings(notifier.AllStates()), sentStates, failedStates) },
	"possibilities": func() []string { return phrase.Strings(notifier.AllPossibilities()) },
	"causes":        func() []string { return phrase.Strings(notifier.AllSuppressionCauses()) },
	"meaning":       func(c notifier.Channel, r notifier.Reason) string { return formatSentence(explainOn(c, r).meaning) },
	"accountCause":  func(a alarm.AccountView) string { return formatSentence(explainAccount(a).meaning) },
	"accountFix":    func(a alarm.AccountView) string { return formatSentence(explainAccount(a).nextStep) },
	"shownResponse": shownResponse,
}

//go:embed pages
var pageFiles embed.FS

// pages holds each page's template, combined with the layout and partials.
// They are parsed on first use, so that commands without a dashboard start faster.
var pages = sync.OnceValue(parsePages)

func parsePages() map[string]*template.Template {
	layout := template.Must(template.New("layout").Funcs(templateFuncs).ParseFS(pageFiles, "pages/layout.html", "pages/partials.html"))
	files, err := fs.Glob(pageFiles, "pages/*.html")
	if err != nil {
		panic(err)
	}
	all := map[string]*template.Template{}
	for _, file := range files {
		if name := strings.TrimSuffix(path.Base(file), ".html"); name != "layout" && name != "partials" {
			all[name] = template.Must(template.Must(layout.Clone()).ParseFS(pageFiles, file))
		}
	}
	return all
}
