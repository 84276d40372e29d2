package webpush

import (
	"net/http"
	"sync"
	"time"
)

const (
	// tokenLife is the lifetime of the authentication tokens that the Web Push library
	// signs. A token is reused for an hour less (reuseFor), in case the push service's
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

// vapid caches one authentication token per push service (RFC 8292 section 2). Without
// it, the Web Push library would send a new token with every message. The zero value
// is ready to use.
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

// setAuthorization replaces req's Authorization header with the one cached for its push service. If
// none is cached or the cached one is too old, it caches req's header instead.
func (v *vapid) setAuthorization(req *http.Request, now time.Time) {
	origin, now := req.URL.Scheme+"://"+req.URL.Host, now.Round(0)
	v.mu.Lock()
	defer v.mu.Unlock()
	if s, ok := v.tokens[origin]; ok {
		if age := now.Sub(s.at); age >= 0 && age < reuseFor {
			req.Header.Set("Authorization", s.header)
			return
		}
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
	v.tokens[origin] = signed{req.Header.Get("Authorization"), now}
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
