package testkit

import (
	"sync"
	"testing"
	"time"
)

// SetUpAndExpire runs setUp, which must finish before the time that expiry returns, and then waits until that time has
// passed. The time is fixed by the first call to expiry.
//
// If setUp finishes too late, it runs again with twice the time. It must therefore start from scratch, and must not fail
// the test because it is late.
func SetUpAndExpire(t *testing.T, setUp func(expiry func() time.Time)) {
	t.Helper()
	for lifetime := 4 * time.Second; lifetime < Timeout; lifetime *= 2 {
		expiry := sync.OnceValue(func() time.Time { return time.Now().Add(lifetime) })
		setUp(expiry)
		if left := time.Until(expiry()); left > 0 {
			time.Sleep(left + 100*time.Millisecond)
			return
		}
		t.Logf("the set-up took longer than %s", lifetime)
	}
	t.Fatal("the set-up never finished before its expiry")
}
