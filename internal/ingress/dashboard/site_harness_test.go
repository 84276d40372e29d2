package dashboard_test

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"github.com/notifier/notifier/internal/ingress/dashboard"
)

// site is a dashboard client that behaves like a browser without JavaScript.
type site struct {
	http.Handler
	cookies map[string]string
}

func newSite(cfg dashboard.Config) *site {
	return &site{dashboard.New(cfg), map[string]string{}}
}

// response is a recorded response with its parsed HTML.
type response struct {
	*httptest.ResponseRecorder
	page *html.Node
}

// do sends a same-origin request. headers holds alternating names and values.
func (s *site) do(t testing.TB, method, path string, form url.Values, headers ...string) response {
	t.Helper()
	r := httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(form.Encode()))
	r.Header.Set("Sec-Fetch-Site", "same-origin")
	if method == http.MethodPost {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for name, value := range s.cookies {
		r.AddCookie(&http.Cookie{Name: name, Value: value})
	}
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
		if headers[i] == "Host" {
			r.Host = headers[i+1]
		}
	}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r)
	for _, c := range w.Result().Cookies() {
		s.cookies[c.Name] = c.Value
		if c.MaxAge < 0 {
			delete(s.cookies, c.Name)
		}
	}
	page, err := html.Parse(strings.NewReader(w.Body.String()))
	if err != nil {
		t.Fatal(err)
	}
	for n := range page.Descendants() {
		for i, a := range n.Attr {
			if a.Key == "href" || a.Key == "src" || a.Key == "action" {
				n.Attr[i].Val = resolveLink(t, r, a.Val)
			}
		}
	}
	if to := w.Header().Get("Location"); to != "" {
		w.Header().Set("Location", resolveLink(t, r, to))
	}
	if to, ok := strings.CutPrefix(w.Header().Get("Refresh"), "0;url="); ok {
		w.Header().Set("Refresh", "0;url="+resolveLink(t, r, to))
	}
	return response{w, page}
}

// proxyPrefix is the path under which tests pretend that a reverse proxy serves the dashboard.
const proxyPrefix = "/ops/notify"

// resolveLink returns the absolute path of a link, and checks that it stays below proxyPrefix.
func resolveLink(t testing.TB, from *http.Request, link string) string {
	t.Helper()
	to, err := (&url.URL{Path: proxyPrefix + from.URL.Path}).Parse(link)
	if err != nil || !strings.HasPrefix(to.String(), proxyPrefix+"/") {
		t.Fatalf("%s: link %q leaves the proxy's path: %v", from.URL, link, err)
	}
	return strings.TrimPrefix(to.String(), proxyPrefix)
}

func (a response) countRows() (n int) {
	for _, body := range a.findElements("tbody") {
		n += len(findDescendants(body, "tr"))
	}
	return n
}

// link returns the target of the first link with a text, or "".
func (a response) link(text string) string {
	return findLink(a, func(n *html.Node) bool { return textOf(n) == text })
}

func (s *site) get(t testing.TB, path string) response {
	t.Helper()
	return s.do(t, http.MethodGet, path, nil)
}

// submitForm submits the named form of a page, or its first POST form, and follows the redirect.
func (s *site) submitForm(t testing.TB, path, name string, fields url.Values) response {
	t.Helper()
	return s.submit(t, s.fillForm(t, path, name, fields))
}

// filledForm is a form in an open tab.
type filledForm struct {
	action string
	values url.Values
}

// fillForm opens a page and fills in the named form, or its first POST form.
func (s *site) fillForm(t testing.TB, path, name string, fields url.Values) filledForm {
	t.Helper()
	from := s.get(t, path)
	for _, form := range from.findElements("form") {
		sent := url.Values{}
		for _, input := range from.findElements("input") {
			isAttached := attr(input, "form") != "" && attr(input, "form") == attr(form, "id")
			if attr(input, "type") == "hidden" && (isAttached || slices.Contains(findDescendants(form, "input"), input)) {
				sent.Set(attr(input, "name"), attr(input, "value"))
			}
		}
		if attr(form, "method") != "post" || name != "" && sent.Get("form") != name {
			continue
		}
		maps.Copy(sent, fields)
		return filledForm{cmp.Or(attr(form, "action"), path), sent}
	}
	t.Fatalf("%s has no form %q: %s", path, name, from.text("main"))
	return filledForm{}
}

// submit submits a form and follows the redirect.
func (s *site) submit(t testing.TB, form filledForm) response {
	t.Helper()
	w := s.do(t, http.MethodPost, form.action, form.values)
	if w.Code == http.StatusSeeOther {
		to, _, _ := strings.Cut(w.Header().Get("Location"), "#")
		return s.get(t, to)
	}
	return w
}

func findDescendants(under *html.Node, kind string) (found []*html.Node) {
	for n := range under.Descendants() {
		if n.Type == html.ElementNode && n.Data == kind {
			found = append(found, n)
		}
	}
	return found
}

func (a response) findElements(kind string) []*html.Node { return findDescendants(a.page, kind) }

func attr(n *html.Node, name string) string {
	at := slices.IndexFunc(n.Attr, func(a html.Attribute) bool { return a.Key == name })
	if at < 0 {
		return ""
	}
	return n.Attr[at].Val
}

// textOf returns the text below a node, with whitespace collapsed.
func textOf(under *html.Node) string {
	var b strings.Builder
	for n := range under.Descendants() {
		if n.Type == html.TextNode {
			b.WriteString(n.Data + " ")
		}
	}
	return strings.Join(strings.Fields(b.String()), " ")
}

// text returns the text of the first element with a tag name.
func (a response) text(kind string) string {
	if found := a.findElements(kind); len(found) > 0 {
		return textOf(found[0])
	}
	return ""
}

// visibleText is like text, but omits the content of closed details elements.
func (a response) visibleText(kind string) string {
	var words []string
	var visit func(*html.Node)
	visit = func(n *html.Node) {
		if n.Type == html.TextNode {
			words = append(words, strings.Fields(n.Data)...)
		}
		_, isOpen := attrs(n)["open"]
		for child := range n.ChildNodes() {
			if n.Data != "details" || isOpen || child.Data == "summary" {
				visit(child)
			}
		}
	}
	visit(a.findElements(kind)[0])
	return strings.Join(words, " ")
}

// token returns the page's CSRF token.
func (a response) token() string {
	for _, input := range a.findElements("input") {
		if attr(input, "name") == "token" {
			return attr(input, "value")
		}
	}
	return ""
}

// wantText checks the status and that the page contains all texts.
func (a response) wantText(t testing.TB, status int, texts ...string) {
	t.Helper()
	got := a.text("main")
	if a.Code != status {
		t.Errorf("got status %d, want %d: %s", a.Code, status, got)
	}
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("the page does not contain %q: %s", text, got)
		}
	}
}

// awaitText reloads a list until it contains the texts. A list omits some details if a slow machine exceeds its time budget.
func (s *site) awaitText(t *testing.T, path string, texts ...string) (page response) {
	t.Helper()
	eventually(t, func() bool {
		page = s.get(t, path)
		got := page.text("main")
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(got, text) })
	}, func() string { return fmt.Sprintf("%s contains %q: %s", path, texts, page.text("main")) })
	page.wantText(t, http.StatusOK)
	return page
}

func attrs(n *html.Node) map[string]string {
	all := map[string]string{}
	for _, a := range n.Attr {
		all[a.Key] = a.Val
	}
	return all
}

// findFormName returns the first form name that contains word.
func findFormName(t testing.TB, a response, word string) string {
	t.Helper()
	for _, input := range a.findElements("input") {
		if attr(input, "name") == "form" && strings.Contains(attr(input, "value"), word) {
			return attr(input, "value")
		}
	}
	t.Fatalf("there is no form with %q", word)
	return ""
}
