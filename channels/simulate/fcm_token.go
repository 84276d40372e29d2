package simulate

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

const (
	// tokenPath is the path of the OAuth token endpoint, as on
	// oauth2.googleapis.com.
	tokenPath = "/token"
	// assertionLife is the maximum lifetime of the signed JWT that a client exchanges for
	// an access token.
	// https://developers.google.com/identity/protocols/oauth2/service-account
	assertionLife = time.Hour
	assertionSkew = 5 * time.Minute
	accessLife    = time.Hour
)

// grantToken exchanges a signed JWT for an access token (RFC 7523 section 2.1).
func (s *fcmServer) grantToken(p *push, now time.Time) *response {
	form, err := url.ParseQuery(string(p.body))
	switch {
	case p.method != http.MethodPost || err != nil || p.size > len(p.body):
		return tokenError(http.StatusBadRequest, "invalid_request", "Not a form.")
	case form.Get("grant_type") != "urn:ietf:params:oauth:grant-type:jwt-bearer":
		return tokenError(http.StatusBadRequest, "unsupported_grant_type", "Invalid grant_type: "+form.Get("grant_type"))
	}
	if code, why := s.checkAssertion(form.Get("assertion"), now); code != "" {
		return tokenError(http.StatusBadRequest, code, why)
	}
	var b [24]byte
	_, _ = rand.Read(b[:]) // never returns an error
	token := "ya29." + base64.RawURLEncoding.EncodeToString(b[:])
	s.issuedMu.Lock()
	s.issued[token] = now.Add(accessLife)
	s.issuedMu.Unlock()
	return &response{status: http.StatusOK, payload: mustJSON(map[string]any{
		"access_token": token, "token_type": "Bearer", "expires_in": int(accessLife/time.Second) - 1})}
}

// checkAssertion verifies the RS256 signature (RFC 7518 section 3.3), issuer,
// audience, validity period and scope. It returns an OAuth error code and
// description, both empty on success.
func (s *fcmServer) checkAssertion(assertion string, now time.Time) (code, why string) {
	parts := strings.Split(assertion, ".")
	var header struct{ Alg, Kid string }
	var claims struct {
		Iss, Aud, Scope string
		Iat, Exp        int64
	}
	if len(parts) != 3 || !decodeJWTPart(parts[0], &header) || !decodeJWTPart(parts[1], &claims) {
		return "invalid_grant", "Bad Request"
	}
	sig, err := base64.RawURLEncoding.DecodeString(parts[2])
	sum := sha256.Sum256([]byte(parts[0] + "." + parts[1]))
	iat, exp := time.Unix(claims.Iat, 0), time.Unix(claims.Exp, 0)
	switch {
	case claims.Iss != s.account.ClientEmail:
		return "invalid_grant", "Invalid grant: account not found"
	case err != nil || header.Alg != "RS256" || header.Kid != s.account.PrivateKeyID ||
		rsa.VerifyPKCS1v15(s.key, crypto.SHA256, sum[:], sig) != nil:
		return "invalid_grant", "Invalid JWT Signature."
	case claims.Aud != s.account.TokenURI:
		return "invalid_grant", "Invalid JWT: Failed audience check."
	case iat.After(now.Add(assertionSkew)) || exp.Before(now.Add(-assertionSkew)) || exp.Sub(iat) > assertionLife || !exp.After(iat):
		return "invalid_grant", "Invalid JWT: Token must be a short-lived token (60 minutes) and in a reasonable timeframe. " +
			"Check your iat and exp values in the JWT claim."
	case !slices.ContainsFunc(strings.Fields(claims.Scope), isMessagingScope):
		return "invalid_scope", "Invalid OAuth scope or ID token audience provided."
	}
	return "", ""
}

func isMessagingScope(scope string) bool {
	return scope == "https://www.googleapis.com/auth/firebase.messaging" || scope == "https://www.googleapis.com/auth/cloud-platform"
}

// tokenError returns an OAuth error response (RFC 6749 section 5.2).
func tokenError(status int, code, why string) *response {
	return &response{status: status, reason: code, payload: mustJSON(map[string]string{"error": code, "error_description": why})}
}

// isValidToken reports whether this server issued token and it has not expired. Tokens
// do not survive a restart.
func (s *fcmServer) isValidToken(token string, now time.Time) bool {
	s.issuedMu.Lock()
	defer s.issuedMu.Unlock()
	until, ok := s.issued[token]
	if ok && now.After(until) {
		delete(s.issued, token)
		return false
	}
	return ok
}
