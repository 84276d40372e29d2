package dashboard

import (
	"crypto/sha256"
	"strings"
	"sync"

	"github.com/notifier/notifier/internal/ingress/calls"
)

// maxSessionKeys limits the sessions that sessionKeys remembers. When it is full, it forgets them all.
const maxSessionKeys = 4096

// sessionKeys remembers the API key of each verified session. A cookie does not name its key, so finding the key takes
// one MAC per configured key. The zero value is ready to use.
type sessionKeys struct {
	mu sync.Mutex
	// sums maps the hash of a cookie to the hash of its API key.
	sums map[[sha256.Size]byte][sha256.Size]byte
}

func (k *sessionKeys) load(session string) (sum [sha256.Size]byte, ok bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	sum, ok = k.sums[sha256.Sum256([]byte(session))]
	return sum, ok
}

func (k *sessionKeys) store(session string, sum [sha256.Size]byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.sums == nil || len(k.sums) >= maxSessionKeys {
		k.sums = map[[sha256.Size]byte][sha256.Size]byte{}
	}
	k.sums[sha256.Sum256([]byte(session))] = sum
}

// findSessionCaller returns the caller whose API key a session was signed for. It returns nil if the signature is
// invalid or the key has been removed.
func (d *Dashboard) findSessionCaller(session string) *calls.Caller {
	if known, ok := d.sessionKeys.load(session); ok {
		return d.calls.Ring.FindCaller(func(sum [sha256.Size]byte) bool { return sum == known })
	}
	payload, mac, _ := strings.Cut(session, ".")
	return d.calls.Ring.FindCaller(func(sum [sha256.Size]byte) bool {
		valid := d.signer.verify(mac, "session", payload, keyHash(sum))
		if valid {
			d.sessionKeys.store(session, sum)
		}
		return valid
	})
}
