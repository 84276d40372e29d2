package dashboard

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// A session is a signed cookie of the form EXPIRY-NONCE.MAC. The MAC also covers the
// hash of the API key, so removing the key ends the session, and the cookie reveals
// neither the key nor its hash. Signing out stores a revocation in the ledger, which
// every request checks. Restoring an earlier backup loses that revocation, so a copy of
// the cookie works again until it expires.
//
// A session that cannot be checked is rejected. Operators still need the dashboard
// while the ledger is unavailable, so signing in at such a time starts a short outage
// session, EXPIRY-NONCE-outage.MAC, which is accepted even if the check fails.
const (
	sessionTime       = 12 * time.Hour
	outageSessionTime = 30 * time.Minute
	outageSuffix      = "-outage"
	// revocationTime outlasts any session, with a margin for clock changes.
	revocationTime = 2 * sessionTime
	// sessionsTimeout limits each call to Sessions.
	sessionsTimeout = 4 * time.Second
)

// Sessions stores revoked sessions for all nodes, by the SHA-256 of their cookies. Restoring an earlier backup loses
// later revocations, so a copy of a signed-out cookie then works until its session ends.
type Sessions interface {
	// RevokeSession durably revokes a session, at least until keepUntil. It is idempotent.
	RevokeSession(ctx context.Context, digest [32]byte, keepUntil time.Time) error
	// SessionRevoked reports whether a session has been revoked.
	SessionRevoked(ctx context.Context, digest [32]byte) (bool, error)
}

// cookieName uses the __Host- prefix if possible, which binds the cookie to HTTPS and this host.
func (d *Dashboard) cookieName() string {
	if d.cfg.TLS {
		return "__Host-notifier"
	}
	return "notifier"
}

// sessionCookie returns the session cookie. An empty value deletes it. The cookie is also Secure
// behind a proxy that terminates TLS.
func (d *Dashboard) sessionCookie(r *http.Request, value string) *http.Cookie {
	c := &http.Cookie{Name: d.cookieName(), Value: value, Path: "/", MaxAge: int(sessionTime.Seconds()),
		HttpOnly: true, Secure: d.cfg.TLS || r.Header.Get("X-Forwarded-Proto") == "https", SameSite: http.SameSiteStrictMode}
	if value == "" {
		c.MaxAge = -1
	}
	return c
}

// newSession returns the cookie value for a user who has presented a valid API key.
func (d *Dashboard) newSession(ctx context.Context, key string, now time.Time) string {
	sign := func(lifetime time.Duration, suffix string) string {
		payload := strconv.FormatInt(now.Add(lifetime).Unix(), 10) + "-" + rand.Text() + suffix
		return payload + "." + d.signer.sign("session", payload, keyHash(sha256.Sum256([]byte(key))))
	}
	session := sign(sessionTime, "")
	if _, err := d.isRevoked(ctx, session); err != nil {
		d.log.Warn("cannot check dashboard sessions: starting a short session", "error", err)
		return sign(outageSessionTime, outageSuffix)
	}
	return session
}

func keyHash(sum [sha256.Size]byte) string { return hex.EncodeToString(sum[:]) }

// signedIn returns the caller and session of a request. The caller is nil if the user
// must sign in, and the session is empty on a server that requires no API key. If the
// revocation check fails, signedIn returns the session and an error, but no caller.
func (d *Dashboard) signedIn(r *http.Request, now time.Time) (who *calls.Caller, session string, err error) {
	if who, err := d.calls.Ring.Authenticate(nil, r.Host); err == nil {
		return who, "", nil
	}
	c, err := r.Cookie(d.cookieName())
	if err != nil {
		return nil, "", nil
	}
	payload, _, _ := strings.Cut(c.Value, ".")
	expiry, _, _ := strings.Cut(payload, "-")
	if end, err := strconv.ParseInt(expiry, 10, 64); err != nil || now.Unix() >= end {
		return nil, "", nil
	}
	if who = d.findSessionCaller(c.Value); who == nil {
		return nil, "", nil
	}
	switch revoked, err := d.isRevoked(r.Context(), c.Value); {
	case err != nil && !strings.HasSuffix(payload, outageSuffix):
		return nil, c.Value, &notifier.Error{Code: notifier.CodeLedgerUnavailable, Err: err,
			Message: "Your session cannot be verified because the ledger is unavailable. Sign in again to continue."}
	case revoked:
		return nil, "", nil
	}
	return who, c.Value, nil
}

func (d *Dashboard) isRevoked(ctx context.Context, session string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, sessionsTimeout)
	defer cancel()
	return d.cfg.Sessions.SessionRevoked(ctx, sha256.Sum256([]byte(session)))
}

// revokeSession ends a session on all nodes, even if the browser disconnects meanwhile.
func (d *Dashboard) revokeSession(ctx context.Context, session string, now time.Time) error {
	if session == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), sessionsTimeout)
	defer cancel()
	if err := d.cfg.Sessions.RevokeSession(ctx, sha256.Sum256([]byte(session)), now.Add(revocationTime)); err != nil {
		return &notifier.Error{Code: notifier.CodeLedgerUnavailable, Err: err,
			Message: "Signing out failed because the ledger is unavailable. Try again, or remove the API key to end all its sessions."}
	}
	return nil
}
