package mailhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/notifier/notifier/internal/provider/mailevent"
)

const (
	// mailgunMaxAge covers eight hours of retries, which may keep the original signature. Mailgun does not retry
	// delivered events, so a 503 loses them.
	mailgunMaxAge = 9 * time.Hour
	// tokensPerGeneration limits the memory used to detect reused signatures.
	tokensPerGeneration = 50_000
)

type digest = [sha256.Size]byte

// mailgun verifies Mailgun's signatures. They cover a timestamp and a token but not the event,
// so it also rejects a recent token that arrives with a different event.
type mailgun struct {
	keys [][]byte

	mu sync.Mutex
	// current and previous map tokens to their events. When current is full, it replaces previous.
	current, previous map[digest]digest
}

func (m *mailgun) verify(_ http.Header, body []byte) error {
	var request struct {
		Signature struct {
			Timestamp        json.Number
			Token, Signature string
			// Parent is set for a subaccount's events and uses the primary account's key.
			Parent string `json:"parent-signature"`
		}
	}
	if json.Unmarshal(body, &request) != nil {
		return unauthenticatedError("signature", "is required: the body must be a Mailgun webhook in JSON")
	}
	s := request.Signature
	signed := []byte(s.Timestamp.String() + s.Token)
	if !slices.ContainsFunc(m.keys, func(key []byte) bool {
		mac := hmac.New(sha256.New, key)
		mac.Write(signed)
		want := hex.AppendEncode(nil, mac.Sum(nil))
		return hmac.Equal(want, []byte(s.Signature)) || hmac.Equal(want, []byte(s.Parent))
	}) {
		return unauthenticatedError("signature", "does not match any HTTP webhook signing key in receipt_secrets")
	}
	if seconds, err := s.Timestamp.Int64(); err != nil || time.Since(time.Unix(seconds, 0)).Abs() > mailgunMaxAge {
		return unauthenticatedError("signature.timestamp", "must be within nine hours of the current time")
	}
	// Compare parsed events, in case a retry is serialized differently. The caller reports parse errors.
	events, _ := mailevent.Parse(mailevent.Mailgun, body)
	if !m.bindToken(sha256.Sum256(signed), sha256.Sum256(fmt.Appendf(nil, "%#v", events))) {
		return unauthenticatedError("signature.token", "was already used for a different event")
	}
	return nil
}

// bindToken associates a signature's token with an event. It returns false if another event already used the token.
func (m *mailgun) bindToken(token, event digest) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, generation := range []map[digest]digest{m.current, m.previous} {
		if bound, ok := generation[token]; ok {
			return bound == event
		}
	}
	if m.current == nil || len(m.current) >= tokensPerGeneration {
		m.current, m.previous = map[digest]digest{}, m.current
	}
	m.current[token] = event
	return true
}
