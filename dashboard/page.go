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
	"strings"
	"time"

	"github.com/notifier/notifier/internal/ingress/calls"
)

// page is what the frame around a page shows.
type page struct {
	Title, Path string
	// Who is who looks; nil: nobody has signed in.
	Who *calls.Caller
	// HasKeys says that one signs in here, and can sign out.
	HasKeys    bool
	MayOperate bool
	// Token goes along with each form.
	Token string
	// Note says what was done, and Problem what was not.
	Note, Problem string
	Body          any

	now time.Time
	// typed is the form that had a mistake.
	typed url.Values
}

// of fills in who looks.
func (p *page) setCaller(d *Dashboard, who *calls.Caller, session string) {
	p.Who, p.HasKeys, p.Token = who, who != nil && session != "", d.token(session)
	p.MayOperate = who != nil && who.May(calls.ScopeOperate) == nil
}

// Now is when the page was made.
func (p *page) Now() timestamp { return newTimestamp(p.now, p.now) }

// Current marks the page in the navigation on which one is.
func (p *page) Current(path string) template.HTMLAttr {
	if p.Path == path || path != "/" && strings.HasPrefix(p.Path, path) {
		return `aria-current="page"`
	}
	return ""
}

// Typed is what a field had of the form that came back with a mistake. form names it
// among those of the page, as its field "form" does.
func (p *page) Typed(form, field string) string {
	if p.typed.Get("form") != form {
		return ""
	}
	return p.typed.Get(field)
}

// partHeader is what the script sends that wants the page without its frame.
const partHeader = "Notifier-Part"

// write writes the page of a result, or the part of it that changes.
func (p *page) write(w http.ResponseWriter, r *http.Request, status int, of result) error {
	p.Title, p.Body = of.title, of.body
	part := "frame"
	if r.Header.Get(partHeader) != "" {
		part = "main"
	}
	var b bytes.Buffer
	if err := pages[of.page].ExecuteTemplate(&b, part, p); err != nil {
		return fmt.Errorf("render page %s: %w", of.page, err)
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	if of.page == "notification" {
		// Its mails are shown in frames.
		w.Header().Set("Content-Security-Policy", w.Header().Get("Content-Security-Policy")+"; frame-src 'self'")
	}
	w.WriteHeader(status)
	_, _ = w.Write(b.Bytes()) // a browser that has gone is not told
	return nil
}

// functions are what the pages call.
var functions = template.FuncMap{
	"number":        formatCount,
	"findLane":      func(l lane) string { return findPath("type", l.Type, "channel", string(l.Channel), "within", "24h") },
	"accountAdvice": func(a accountRow) string { return sayings[a.Why].do },
}

//go:embed pages
var pageFiles embed.FS

// pages has a template for each file in pages, with the frame around it.
var pages = parsePages()

func parsePages() map[string]*template.Template {
	frame := template.Must(template.New("frame").Funcs(functions).ParseFS(pageFiles, "pages/frame.html", "pages/parts.html"))
	names, err := fs.Glob(pageFiles, "pages/*.html")
	if err != nil {
		panic(err)
	}
	all := map[string]*template.Template{}
	for _, file := range names {
		if name := strings.TrimSuffix(path.Base(file), ".html"); name != "frame" && name != "parts" {
			all[name] = template.Must(template.Must(frame.Clone()).ParseFS(pageFiles, file))
		}
	}
	return all
}
