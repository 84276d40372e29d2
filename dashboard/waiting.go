package dashboard

import (
	"context"
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
)

// waitsLong is how long something that is due may wait before people are told.
const waitsLong = time.Minute

// waiting counts what waits, for those who may know.
func (d *Dashboard) waiting(v *request) ([]notifier.Backlog, error) {
	if d.cfg.Queue == nil || v.who.May(calls.ScopeMetrics) != nil {
		return nil, nil
	}
	return d.backlog.get(v.Context(), "", func(ctx context.Context) ([]notifier.Backlog, error) { return d.cfg.Queue.Late(ctx, waitsLong) })
}

// waitingFindings are about what is due and is not being sent, although nothing that is
// known holds it: too few slots, or no node that runs. The queue spans tenants, as the
// metrics do, and takes the same scope.
func (d *Dashboard) waitingFindings(v *request, backlog func() ([]notifier.Backlog, error)) (all []finding) {
	list, err := backlog()
	if err != nil {
		d.untold(v, err)
		return []finding{{Text: "Whether messages wait to be sent cannot be read now", Tone: "doubt", Act: "See what is stopped", Path: "/stopped"}}
	}
	for _, b := range list {
		waits := v.now.Sub(b.OldestDue)
		if b.State != notifier.StatePending || b.Reason != notifier.ReasonDue || b.OldestDue.IsZero() || waits < waitsLong {
			continue
		}
		all = append(all, finding{Text: fmt.Sprintf("%s on %s are due and not sent, oldest %s", formatCount(int64(b.Count)), b.Channel, roundDuration(waits)), Tone: "bad",
			Act: "Show them", Path: findPath("channel", string(b.Channel), "state", string(b.State), "reason", string(b.Reason), "within", "7d")})
	}
	return all
}
