package api

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/unsubscribepage"
)

// openEveryView returns the page in each of its states.
func openEveryView(headers ...string) map[unsubscribeView]*httptest.ResponseRecorder {
	s, fake := newUnsubscribeAPI()
	const link = notifier.UnsubscribePath + knownLink
	pages := map[unsubscribeView]*httptest.ResponseRecorder{
		viewConfirm:     s.doRequest("GET", link, "", headers...),
		viewDone:        s.doRequest("POST", link, "", headers...),
		viewInvalidLink: s.doRequest("GET", link+"x", "", headers...),
	}
	fake.err = errors.New("injected failure")
	pages[viewUnavailable] = s.doRequest("POST", link, "", headers...)
	return pages
}

// A proxy or a monitor can depend on the English page's markup.
func TestUnsubscribePage_EnglishIsUnchanged(t *testing.T) {
	t.Parallel()
	want := map[unsubscribeView]string{
		viewConfirm:     "42b85290a298fd6520e5e8d30d491de66c99384b9a6cafa75078b481401eebd0",
		viewDone:        "b2515c668aef8b4956b0b6b1019d6cd773c37b2f4b3cddfdb247dd2074c73199",
		viewInvalidLink: "72bcdfe620a013972832fabd9e5d7ecff0ac9deffdbd1c3313d7cc5b17fc1640",
		viewUnavailable: "d301d46ec454c6dd63492c1f0f68fd4cb2c94b98f841c01f23f7c1ef17268eff",
	}
	for _, header := range []string{"", "en-US,de;q=0.9", `"><script>alert(1)</script>`} {
		for v, w := range openEveryView("Accept-Language", header) {
			if got := fmt.Sprintf("%x", sha256.Sum256(w.Body.Bytes())); got != want[v] {
				t.Errorf("%q: got the digest %s, want %s, for:\n%s", header, got, want[v], w.Body)
			}
		}
	}
}

func TestUnsubscribePage_RightToLeft(t *testing.T) {
	t.Parallel()
	const root, address = `<html lang="ar" dir="rtl">`, `<strong dir="ltr">a…@example.com</strong>`
	arabic := unsubscribepage.Catalog{}.Choose("ar")
	pages := openEveryView("Accept-Language", "gd", "Accept-Language", "ar-EG;q=0.9")
	wantPage(t, pages[viewConfirm], http.StatusOK, root, arabic.ConfirmTitle, address, arabic.Button+"</button>")
	wantPage(t, pages[viewDone], http.StatusOK, root, arabic.DoneTitle, address)
	wantPage(t, pages[viewInvalidLink], http.StatusNotFound, root, arabic.InvalidTitle, arabic.Invalid)
	wantPage(t, pages[viewUnavailable], http.StatusServiceUnavailable, root, arabic.ErrorTitle, arabic.Error)
}

// rewordedUnsubscriber has a project's own wording.
type rewordedUnsubscriber struct {
	fakeUnsubscriber
	text unsubscribepage.Text
}

func (u *rewordedUnsubscriber) UnsubscribePage(string) unsubscribepage.Page {
	return unsubscribepage.Page{Text: u.text, Language: "de"}
}

func TestUnsubscribePage_EscapesTheProjectsText(t *testing.T) {
	t.Parallel()
	const markup, escaped = "</title><script>&", "&lt;/title&gt;&lt;script&gt;&amp;"
	links := &rewordedUnsubscriber{text: unsubscribepage.Text{ConfirmTitle: markup, Confirm: markup + "{address}" + markup, Button: markup}}
	s := newTestAPI(func(c *Config) { c.Links = links })
	wantPage(t, s.doRequest("GET", notifier.UnsubscribePath+knownLink, ""), http.StatusOK, `<html lang="de">`,
		"<title>"+escaped+"</title>", "<h1>"+escaped+"</h1>", "<p>"+escaped+"<strong>a…@example.com</strong>"+escaped+"</p>", escaped+"</button>")
}
