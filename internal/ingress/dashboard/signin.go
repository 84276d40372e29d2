package dashboard

import (
	"net/http"
	"net/url"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

type signInForm struct {
	// Next is the path to open after signing in.
	Next string
	// Token is the CSRF token. It does not depend on the session, which another tab may start before the form is submitted.
	Token string
}

func (d *Dashboard) newSignInForm(next string) signInForm {
	return signInForm{Next: next, Token: d.csrfToken("")}
}

// promptSignIn shows the sign-in form instead of the requested page.
func (d *Dashboard) promptSignIn(w http.ResponseWriter, r *http.Request, p *page) error {
	next := r.URL.RequestURI()
	if r.Method == http.MethodPost {
		p.Problem = "Your session has ended, so nothing was changed. Sign in and try again."
	}
	// Browsers omit the SameSite cookie when they follow a link from another site, such as an
	// alert in a chat. A refresh from our own page includes it.
	if r.Method == http.MethodGet && r.Header.Get("Sec-Fetch-Site") == "cross-site" {
		next = signInPath + "?next=" + url.QueryEscape(next)
		w.Header().Set("Refresh", "0;url="+relativeRoot(r)+next)
		return p.write(w, r, http.StatusOK, result{page: "redirect", title: "Redirecting", body: signInForm{Next: next}})
	}
	return p.write(w, r, http.StatusUnauthorized, result{page: "signin", title: "Sign in", body: d.newSignInForm(next)})
}

// signIn exchanges an API key for a session cookie.
func (d *Dashboard) signIn(w http.ResponseWriter, r *http.Request, p *page, session string) error {
	form := r.URL.Query()
	if r.Method == http.MethodPost {
		var err error
		if form, err = d.readForm(w, r, ""); err != nil {
			return err
		}
	}
	next := form.Get("next")
	if !d.isDashboardPath(next) {
		next = "/"
	}
	switchesKey := p.HasSession && r.Method == http.MethodPost
	if p.Who != nil && !switchesKey {
		redirect(w, r, next)
		return nil
	}
	prompt := result{page: "signin", title: "Sign in", body: d.newSignInForm(next)}
	if r.Method != http.MethodPost {
		return p.write(w, r, http.StatusOK, prompt)
	}
	key := strings.TrimSpace(form.Get("key"))
	who, err := d.calls.Ring.Authenticate([]string{"Bearer " + key}, r.Host)
	if err == nil {
		err = who.Require(calls.Read)
	}
	if err != nil {
		e := d.reportError(r, err)
		p.Problem = errorText(e)
		if key == "" {
			p.Problem = "Enter an API key."
		}
		return p.write(w, r, httpStatusOf(e), prompt)
	}
	if p.Who != nil {
		// A new session for the same API key would invalidate the forms in other tabs.
		if p.Who.Name == who.Name && p.Who.Tenant == who.Tenant {
			redirect(w, r, next)
			return nil
		}
		// The sign-in token is public, so another site could submit this form with its own API key.
		if hidesOrigin(r) {
			return &notifier.Error{Code: notifier.CodeForbidden, Message: "You are already signed in. To use another API key, sign out first."}
		}
		// Once its cookie is replaced, the user can no longer sign out of the previous session.
		if err := d.revokeSession(r.Context(), session, p.now); err != nil {
			d.reportError(r, err) // signing in must work while the ledger is unavailable
		}
	}
	http.SetCookie(w, d.sessionCookie(r, d.newSession(r.Context(), key, p.now)))
	redirect(w, r, next)
	return nil
}

// signOut revokes the session and deletes its cookie. If the revocation fails, the
// cookie stays so that the user can retry.
func (d *Dashboard) signOut(w http.ResponseWriter, r *http.Request, p *page, session string) error {
	if r.Method == http.MethodPost && session != "" { // another tab or click may have ended the session
		if _, err := d.readForm(w, r, anySession); err != nil {
			return err
		}
		if err := d.revokeSession(r.Context(), session, p.now); err != nil {
			return err
		}
		http.SetCookie(w, d.sessionCookie(r, ""))
	}
	redirect(w, r, signInPath)
	return nil
}

// isDashboardPath reports whether address is a dashboard path, which prevents open redirects.
func (d *Dashboard) isDashboardPath(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.Scheme == "" && u.Host == "" && u.User == nil && strings.HasPrefix(address, "/") &&
		!strings.HasPrefix(address, "//") && !strings.Contains(address, `\`) && !strings.Contains(u.Path, "..") && d.Serves(u.Path)
}
