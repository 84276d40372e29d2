package dashboard

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/notifier/notifier"
)

// Three measures prevent cross-site request forgery: a SameSite cookie, a check of the
// request's origin, and a token in each form.

const maxFormBytes = 64 << 10

// FromHere reports whether the headers of r are consistent with a same-origin request. Without
// TLS, browsers omit Sec-Fetch-Site and may hide Origin, so callers must also check a token.
func FromHere(r *http.Request) bool {
	if hidesOrigin(r) {
		return true
	}
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" {
		return site == "same-origin"
	}
	u, err := url.Parse(r.Header.Get("Origin"))
	return err == nil && u.Host == r.Host
}

// hidesOrigin reports whether no header of r shows which site has sent it.
func hidesOrigin(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	return r.Header.Get("Sec-Fetch-Site") == "" && (origin == "" || origin == "null")
}

// anySession replaces the session in the second part of a signed-in user's token. Signing out requires only that part, so
// that a tab from an earlier session can end the current one.
const anySession = "any"

func (d *Dashboard) csrfToken(session string) string { return d.signer.sign("form", session) }

// readForm parses a form and verifies its origin and token.
func (d *Dashboard) readForm(w http.ResponseWriter, r *http.Request, session string) (url.Values, error) {
	if !FromHere(r) {
		return nil, &notifier.Error{Code: notifier.CodeForbidden, Message: "The form was submitted from another site. Nothing was changed."}
	}
	r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
	if err := r.ParseForm(); err != nil {
		return nil, &notifier.Error{Code: notifier.CodeInvalid, Message: "The form is invalid or too large. Reload the page and try again."}
	}
	isValid := func(part string) bool { return d.signer.verify(part, "form", session) }
	if !slices.ContainsFunc(strings.SplitN(r.PostForm.Get("token"), ".", 2), isValid) {
		return nil, &notifier.Error{Code: notifier.CodeForbidden, Message: "The form has expired. Reload the page and try again."}
	}
	return r.PostForm, nil
}

// SetHeaders sets the security headers of every response. They forbid external resources,
// framing and caching.
func SetHeaders(h http.Header) {
	h.Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "+
		"frame-ancestors 'none'; base-uri 'none'; form-action 'self'")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Cache-Control", "no-store")
	h.Set("X-Robots-Tag", "noindex")
}
