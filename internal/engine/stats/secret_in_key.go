package stats

import (
	"log/slog"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/policy"
)

// WarnSecretInKey logs a warning, at most once a minute per type, if an accepted request's idempotency key exposes a
// secret variable. p is nil if a reload has just removed the type.
func (r *Recorder) WarnSecretInKey(p *policy.Policy, req *notifier.Request) {
	if p == nil {
		return
	}
	name, _ := request.SecretInKey(p, req)
	if name == "" {
		return
	}
	// Every rejection has a code, so this entry is separate from theirs.
	if count := r.rejectionLog.take(rejectionKey{typeLabel: p.Type}, time.Now()); count > 0 {
		r.log.Warn("idempotency key contains a secret variable, which the event feed and the ledger keep in full; use a random ID instead",
			slog.String("type", p.Type), slog.String("field", "data."+name), slog.String("tenant", req.Tenant), slog.Int("count", count))
	}
}
