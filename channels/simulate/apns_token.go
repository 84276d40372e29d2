package simulate

import (
	"crypto/ecdsa"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"math/big"
	"strings"
	"time"
)

// These are the time limits for APNs authentication tokens. A connection may switch to
// a new token only once per tokenMinInterval. See Apple's "Establishing a token-based
// connection to APNs".
const (
	tokenLifetime    = time.Hour
	tokenMinInterval = 20 * time.Minute
	tokenMaxSkew     = 5 * time.Minute
)

// provider holds the state of the APNs provider (authentication) token on one connection.
type provider struct {
	token string
	since time.Time
	// expired is set when an authentication token is rejected as expired. The client may
	// then switch tokens without waiting the usual 20 minutes.
	expired bool
	// refused holds the errors already returned on this connection, keyed by the
	// Authorization or apns-topic header value that caused them.
	refused map[string]response
}

// checkToken returns the APNs error status and reason, or 0 for a valid token.
func (s *apnsServer) checkToken(p *provider, authorization string, now time.Time) (int, string) {
	scheme, token, _ := strings.Cut(authorization, " ")
	if token == "" || !strings.EqualFold(scheme, "bearer") {
		return 403, "MissingProviderToken"
	}
	issued, ok := s.verified.Load(token)
	if !ok {
		t, valid := s.verifyToken(token)
		if !valid || t.After(now.Add(tokenMaxSkew)) {
			return 403, "InvalidProviderToken"
		}
		s.verified.Store(token, t)
		issued = t
	}
	if now.Sub(issued.(time.Time)) > tokenLifetime {
		p.expired = true
		return 403, "ExpiredProviderToken"
	}
	if token != p.token {
		if p.token != "" && !p.expired && now.Sub(p.since) < tokenMinInterval {
			return 429, "TooManyProviderTokenUpdates"
		}
		*p = provider{token: token, since: now, refused: p.refused}
	}
	return 0, ""
}

// verifyToken returns an authentication token's issue time and reports whether the token is
// valid. It must have a correct ES256 signature (RFC 7518 section 3.4) and contain the
// IDs of the simulated signing key and Apple developer account.
func (s *apnsServer) verifyToken(token string) (issued time.Time, ok bool) {
	parts := strings.Split(token, ".")
	if len(parts) != 3 {
		return issued, false
	}
	var header struct{ Alg, Kid string }
	var claims struct {
		Iss string
		Iat int64
	}
	if !decodeJWTPart(parts[0], &header) || !decodeJWTPart(parts[1], &claims) {
		return issued, false
	}
	sig, err := base64.RawURLEncoding.DecodeString(parts[2])
	if err != nil || len(sig) != 64 || header.Alg != "ES256" || header.Kid != s.files.APNsKeyID || claims.Iss != s.files.APNsTeamID {
		return issued, false
	}
	sum := sha256.Sum256([]byte(parts[0] + "." + parts[1]))
	if !ecdsa.Verify(s.key, sum[:], new(big.Int).SetBytes(sig[:32]), new(big.Int).SetBytes(sig[32:])) {
		return issued, false
	}
	return time.Unix(claims.Iat, 0), true
}

func decodeJWTPart(part string, into any) bool {
	b, err := base64.RawURLEncoding.DecodeString(part)
	return err == nil && json.Unmarshal(b, into) == nil
}
