package apns

import (
	"time"

	"github.com/sideshow/apns2/token"
)

// renewEvery is the minimum interval between renewals of the authentication token.
// APNs rejects faster renewals with TooManyProviderTokenUpdates.
// https://developer.apple.com/documentation/usernotifications/establishing-a-token-based-connection-to-apns
const renewEvery = 20 * time.Minute

// ahead is how far in the future a token's issue time may be, to tolerate small
// clock corrections.
const ahead = time.Minute

// currentToken returns the current APNs authentication token. If the token's issue time is
// in the future, the system clock was set back and the token is replaced. Otherwise
// the apns2 library would keep using it after it has expired.
func currentToken(key *token.Token, now time.Time) string {
	key.Lock()
	if time.Unix(key.IssuedAt, 0).Sub(now) > ahead {
		key.IssuedAt = 0
	}
	key.Unlock()
	return key.GenerateIfExpired()
}

// renewToken replaces an authentication token that APNs reported as expired, and reports
// whether a retry can succeed. Concurrent calls for the same token renew it once.
//
// Tokens last an hour and the apns2 library renews them after 50 minutes, so a token
// expires only if the process was paused or the clock is slow. If the token appears to
// be under 20 minutes old, the clock is over 40 minutes slow. A new token would not
// fix that, so it returns false.
func renewToken(key *token.Token, refused string, now time.Time) bool {
	key.Lock()
	defer key.Unlock()
	if key.Bearer != refused {
		return true // another attempt already replaced it
	}
	if age := now.Sub(time.Unix(key.IssuedAt, 0)); age >= -ahead && age < renewEvery {
		return false
	}
	ok, err := key.Generate()
	return ok && err == nil
}
