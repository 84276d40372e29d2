package account

import (
	"sync"
	"time"
)

// Automatic suppression is suspended when invalid addresses exceed maxInvalidShare of the last
// hour's final responses, which suggests a provider fault or another app's credentials. To discount
// small samples, the number of responses is taken to be at least minBrakeSample.
const (
	brakeShare = 0.2
	brakeLeast = 50
)

// Responses are counted over a sliding window of brakeWindow, in buckets of brakeBucketSize.
const (
	brakeHour   = time.Hour
	brakeSlice  = time.Minute
	brakeSlices = int64(brakeHour / brakeSlice)
)

// MaySuppress counts an address that the provider reported as invalid and reports whether it
// may be suppressed. tripped is true if this call suspended automatic suppression.
func (a *Account) MaySuppress() (may, tripped bool) { return a.brake.countDead(time.Now()) }

// Braked reports whether automatic suppression of invalid addresses is suspended.
func (a *Account) Braked() bool { return a.brake.isOn(time.Now()) }

// brake suspends automatic suppression while an account reports too many invalid addresses.
// It keeps counting them during the suspension, which lasts until their share drops. The
// zero value is ready to use.
type brake struct {
	mu     sync.Mutex
	slices [brakeSlices]brakeCount
	// on is true while suppression is suspended.
	on bool
}

// brakeCount holds the counts of one time bucket. n is its index since the Unix epoch.
type brakeCount struct {
	n              int64
	answered, dead int
}

// countAnswered counts a final response: sent, rejected or invalid address.
func (b *brake) countAnswered(now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.slice(now).answered++
}

// countDead implements Account.MaySuppress.
func (b *brake) countDead(now time.Time) (allowed, tripped bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.slice(now).dead++
	was := b.on
	b.on = b.tooMany(now)
	return !b.on, b.on && !was
}

// isOn reports whether suppression is still suspended.
func (b *brake) isOn(now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.on = b.on && b.tooMany(now)
	return b.on
}

func (b *brake) slice(now time.Time) *brakeCount {
	n := now.UnixNano() / int64(brakeSlice)
	s := &b.slices[n%brakeSlices]
	if s.n != n {
		*s = brakeCount{n: n}
	}
	return s
}

func (b *brake) tooMany(now time.Time) bool {
	n, answered, dead := now.UnixNano()/int64(brakeSlice), 0, 0
	for i := range b.slices {
		if s := &b.slices[i]; s.n > n-brakeSlices && s.n <= n {
			answered, dead = answered+s.answered, dead+s.dead
		}
	}
	return float64(dead) > brakeShare*float64(max(answered, brakeLeast))
}
