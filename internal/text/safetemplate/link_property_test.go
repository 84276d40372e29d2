package safetemplate_test

import (
	"html"
	"math/rand/v2"
	"net/url"
	"os"
	"path"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/safetemplate"
)

// open returns the host and the resolved path that a browser would request for the link in output.
func (g generatedLink) open(output string) (host, page string) {
	link := strings.TrimSuffix(strings.TrimPrefix(output, g.before), g.after)
	if g.form == safetemplate.HTML || g.form == safetemplate.VerbatimHTML {
		link = html.UnescapeString(link)
	}
	if g.form != safetemplate.URL {
		link, _, _ = strings.Cut(link, " ")
	}
	// Unlike net/url, a browser reads a backslash as a slash, and accepts a stray percent sign.
	link = strings.NewReplacer(`\`, "/", "%2e", ".", "%", "%25").Replace(link)
	u, err := url.Parse(strings.TrimRight(link, ".:。"))
	if err != nil {
		return "", ""
	}
	if u, err := url.Parse(link); err == nil {
		page = path.Clean(u.Path) + "/"
	}
	return strings.TrimRight(u.Hostname(), ".:。"), page
}

func isRefused(err error) bool {
	return err != nil && strings.HasPrefix(err.Error(), safetemplate.LinkChanged)
}

func TestRender_NoValueMovesLink(t *testing.T) {
	t.Parallel()
	const cases = 3000
	r := rand.New(rand.NewPCG(1, 1))
	sent, refused := 0, 0
	for range cases {
		g := generateLink(r)
		output, err := g.render()
		if isRefused(err) {
			refused++
		}
		if err != nil {
			continue
		}
		sent++
		// A link with an invalid port has no host, and leads nowhere.
		host, page := g.open(output)
		if host != "s.example" && host != "" || strings.Contains(g.link, "/u/") && !strings.HasPrefix(page, "/u/") {
			t.Errorf("%v gives %s", g, output)
		}
	}
	if sent < cases/2 || refused < cases/10 {
		t.Errorf("of %d links, %d were sent and %d refused; want many of both", cases, sent, refused)
	}
}

// The file has the checksum of each output of release 0.21.0.
func TestRender_LinkIsRefusedOrUnchanged(t *testing.T) {
	t.Parallel()
	released, err := os.ReadFile("testdata/links-0.21.0.txt")
	if err != nil {
		t.Fatal(err)
	}
	r := rand.New(rand.NewPCG(2, 2))
	unchanged := 0
	for want := range strings.FieldsSeq(string(released)) {
		g := generateLink(r)
		switch output, err := g.render(); {
		case isRefused(err):
		case checksum(output, err) != want:
			t.Errorf("%v gives %q, %v, unlike 0.21.0", g, output, err)
		default:
			unchanged++
		}
	}
	if unchanged < 1000 {
		t.Errorf("only %d links were compared", unchanged)
	}
}
