package relay

import (
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
)

const (
	// streakLength is the number of consecutive failed records that raises the alarm.
	streakLength = 10
	// At most burstLimit records count within any burstWindow, so that one bad import cannot raise the alarm.
	burstLimit  = 5
	burstWindow = 30 * time.Second
	// streakTimeout ends an alarm that no failure renews, because another relay may get all the valid records.
	streakTimeout = 15 * time.Minute
	// An expiry before firstPlausibleYear, such as the Unix epoch, is the producer's error and not a late record.
	firstPlausibleYear = 1980
)

// failureStreak detects that every new record fails although the server is reachable. The producer's writes still
// succeed, so nothing else reports that.
type failureStreak struct {
	// started is when the relay started. Older records are no evidence about the current producer.
	started time.Time

	mu sync.Mutex
	// failures holds the latest streakLength failures since a record was accepted, oldest first.
	failures []failure
}

type failure struct {
	origin string
	at     time.Time
}

// observe records the verdict on a record that was sent as m.
func (s *failureStreak) observe(r *record, m *message, v verdict) {
	switch {
	case v.state == accepted:
		s.reset()
	case !v.held && extendsStreak(m):
		s.add(r)
	}
}

// extendsStreak reports whether the error of m counts. Outages have their own alarm, expired messages are their
// aftermath, and key_reused means that the original message is stored.
func extendsStreak(m *message) bool {
	if !time.Now().Before(m.expires) {
		return m.expires.UTC().Year() < firstPlausibleYear
	}
	if e := asRejection(m.result.Err); e != nil {
		return e.Code != notifier.CodeKeyReused && !isPastLifetime(e)
	}
	if errors.Is(m.result.Err, errBlocked) {
		return true
	}
	// A server reports its own errors, but the relay's operator may not monitor the region that a 421 named.
	e, ok := errors.AsType[*client.Error](m.result.Err)
	serverError := ok && !e.WholeBatch && e.Status >= http.StatusInternalServerError
	return serverError && m.redirectedTo != ""
}

func (s *failureStreak) reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failures = nil
}

// add counts a failed record, if this was the first attempt of a new record.
func (s *failureStreak) add(r *record) {
	backlog := r.hasTimestamp() && r.created.Before(s.started)
	if backlog || r.retried {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.failures) == streakLength && !s.hasRecent(1, streakTimeout) {
		s.failures = nil // the alarm has ended, and one more failure must not raise it again
	}
	// A source that failed to store a verdict delivers the record again as new.
	counted := slices.ContainsFunc(s.failures, func(f failure) bool { return f.origin == r.origin })
	if counted || s.hasRecent(burstLimit, burstWindow) {
		return
	}
	s.failures = append(s.failures, failure{origin: r.origin, at: time.Now()})
	if len(s.failures) > streakLength {
		s.failures = s.failures[1:]
	}
}

// isAlarming reports whether the streak is long and recent enough to report.
func (s *failureStreak) isAlarming() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.failures) == streakLength && s.hasRecent(1, streakTimeout)
}

// hasRecent reports whether at least n failures are younger than age. The caller holds s.mu.
func (s *failureStreak) hasRecent(n int, age time.Duration) bool {
	return len(s.failures) >= n && time.Since(s.failures[len(s.failures)-n].at) < age
}
