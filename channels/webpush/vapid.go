package webpush

import (
	"fmt"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const (
	// tokenLife is the lifetime of the authentication tokens.
	// A token is reused for an hour less (reuseFor), in case the push service's
	// clock is ahead of ours.
	tokenLife = 12 * time.Hour
	reuseFor  = tokenLife - time.Hour
	// replaceAfter is how old a rejected authentication token must be before it is
	// replaced. Apple allows a new token at most once an hour.
	// https://developer.apple.com/documentation/usernotifications/sending-web-push-notifications-in-web-apps-and-browsers
	replaceAfter = time.Hour
	// maxOrigins limits how many push services have a cached authentication token. A
	// subscription can name any host, so the cache could otherwise grow without limit.
	maxOrigins = 1000
)

// vapid caches one authentication token per push service (RFC 8292 section 2).
// The zero value is ready to use.
type vapid struct {
	mu     sync.Mutex
	tokens map[string]signed
}

// signed is an Authorization header and its creation time. It uses the wall clock,
// because tokens also age while the machine is suspended.
type signed struct {
	header string
	at     time.Time
}

// signAuthorization returns a new Authorization header for a push service (RFC 8292 section 3).
func (s *Sender) signAuthorization(origin string, now time.Time) (string, error) {
	claims := jwt.MapClaims{"aud": origin, "exp": now.Add(tokenLife).Unix(), "sub": s.subject}
	token, err := jwt.NewWithClaims(jwt.SigningMethodES256, claims).SignedString(s.key)
	if err != nil {
		return "", fmt.Errorf("sign with the VAPID key: %w", err)
	}
	return "vapid t=" + token + ", k=" + s.public, nil
}

// authorization returns the cached Authorization header for a push service. It calls sign if there
// is none or it is too old.
func (v *vapid) authorization(origin string, now time.Time, sign func(string, time.Time) (string, error)) (string, error) {
	now = now.Round(0)
	v.mu.Lock()
	defer v.mu.Unlock()
	if s, ok := v.tokens[origin]; ok {
		if age := now.Sub(s.at); age >= 0 && age < reuseFor {
			return s.header, nil
		}
	}
	header, err := sign(origin, now)
	if err != nil {
		return "", err
	}
	if v.tokens == nil {
		v.tokens = map[string]signed{}
	}
	if _, known := v.tokens[origin]; !known && len(v.tokens) >= maxOrigins {
		for other := range v.tokens {
			delete(v.tokens, other)
			break
		}
	}
	v.tokens[origin] = signed{header, now}
	return header, nil
}

// evictRejected removes an authentication token from the cache after the push service
// rejects it. A token under an hour old is kept, because it cannot have expired and a
// new one would not help.
func (v *vapid) evictRejected(origin string, now time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if s, ok := v.tokens[origin]; ok && now.Round(0).Sub(s.at) >= replaceAfter {
		delete(v.tokens, origin)
	}
}
