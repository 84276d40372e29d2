package stats

import (
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/tally"
)

const (
	// rejectionLogInterval is the minimum time between log lines for one type and code.
	rejectionLogInterval = time.Minute
	// maxLoggedName limits the logged type and field, which a client can choose.
	maxLoggedName = 200
)

// rejectionCodes are the errors with which a send can be refused.
var rejectionCodes = [...]notifier.Code{
	notifier.CodeKeyRequired, notifier.CodeKeyReused, notifier.CodeInvalid, notifier.CodeUnknownField, notifier.CodeUnsupportedField,
	notifier.CodeDataMissing, notifier.CodeTemplateFailed, notifier.CodeNoAddress, notifier.CodeForbidden, notifier.CodeStateConflict,
	notifier.CodeVersionConflict, notifier.CodeRequestTooLarge, notifier.CodePayloadTooLarge, notifier.CodeWrongRegion, notifier.CodeRateLimited,
}

// untypedRejectionCodes occur only with the label UnknownType.
var untypedRejectionCodes = [...]notifier.Code{notifier.CodeUnknownType, notifier.CodeUnauthenticated, notifier.CodeUnsupportedMediaType}

func (m *Metrics) initRejections(typeLabel string, codes []notifier.Code) {
	for _, code := range codes {
		m.rejected.WithLabelValues(typeLabel, string(code))
	}
}

// Rejection is a send that was refused with a client error.
type Rejection struct {
	// Tenant and APIKey, the key's name, are empty if the caller was not authenticated.
	Tenant, APIKey string
	// Type is the requested type, and TypeLabel is as in RecordReplay.
	Type, TypeLabel string
	Err             *notifier.Error
}

// RecordRejection counts and logs a rejection. It omits the error's message, which can quote the request.
func (r *Recorder) RecordRejection(e Rejection) {
	r.rejected.WithLabelValues(e.TypeLabel, string(e.Err.Code)).Inc()
	code := e.Err.Code
	if e.Err.Details["not_before"] != nil {
		code = tally.TooEarly
	}
	if code == notifier.CodeKeyReused && e.Err.Field == "recipient" { // only a fan-out derives the key from the recipient
		code = tally.MemberConflict
	}
	if e.Tenant != "" {
		r.tallies.add(tallyKey{tenant: e.Tenant, typ: e.TypeLabel, metric: tally.RejectedRequests, reason: notifier.Reason(code)})
	}
	if count := r.rejectionLog.take(rejectionKey{e.TypeLabel, e.Err.Code}, time.Now()); count > 0 {
		r.log.Warn("request rejected", slog.String("type", shortenName(e.Type)), slog.String("code", string(e.Err.Code)),
			slog.String("field", shortenName(e.Err.Field)), slog.String("tenant", e.Tenant), slog.String("api_key", e.APIKey), slog.Int("count", count))
	}
}

func shortenName(s string) string { return strings.ToValidUTF8(s[:min(len(s), maxLoggedName)], "") }

type rejectionKey struct {
	typeLabel string
	code      notifier.Code
}

// rejectionLog limits the rate of log lines. Its keys are the metric's label values, so its size is bounded.
type rejectionLog struct {
	mu    sync.Mutex
	lines map[rejectionKey]rejectionLine
}

type rejectionLine struct {
	loggedAt time.Time
	unlogged int
}

// take returns the number of rejections since the last log line, or 0 if it is too early for another line.
func (l *rejectionLog) take(k rejectionKey, now time.Time) (count int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	line := l.lines[k]
	if line.unlogged++; now.Sub(line.loggedAt) >= rejectionLogInterval {
		count, line = line.unlogged, rejectionLine{loggedAt: now}
	}
	l.lines[k] = line
	return count
}
