package delivery_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	enginestore "github.com/notifier/notifier/internal/engine/store"
)

// unreadableSuppressions is a ledger that fails to list one tenant's suppressions while broken is true.
type unreadableSuppressions struct {
	*faultyLedger
	tenant string
	broken atomic.Bool
}

func (l *unreadableSuppressions) installInto(c *delivery.Config, _ map[string]string) {
	l.faultyLedger = c.Ledger.Database().(*faultyLedger)
	c.Ledger = enginestore.NewHandle(l)
}

func (l *unreadableSuppressions) Suppressions(ctx context.Context, f notifier.SuppressionFilter) ([]notifier.Suppression, error) {
	if l.broken.Load() && f.Tenant == l.tenant {
		return nil, errors.New("connection reset")
	}
	return l.faultyLedger.Suppressions(ctx, f)
}

func TestOptOut_FailedReadPostponesTheSMS(t *testing.T) {
	t.Parallel()
	for name, tenant := range map[string]string{"replies": "", "removals": "default"} {
		for _, failover := range []bool{false, true} {
			l := &unreadableSuppressions{tenant: tenant}
			runPair(t, fmt.Sprintf("%s, failover %t", name, failover), func(p *providerPair) {
				p.engine.ForceFailover(notifier.ChannelSMS, "main", failover)
				p.postReceipt("sms.main", stopReply("1"))
				l.broken.Store(true)
				id := p.send(pairMessage("text", "a"))
				p.sleep(3 * time.Second)
				if d := p.readStored(id); d.State != notifier.StatePending {
					p.t.Errorf("got %s while the read fails, want pending", d.State)
				}
				l.broken.Store(false)
				p.sleep(3 * time.Second)
				p.wantTimeline(id, "suppressed suppression:")
				p.wantLog("")
			}, l.installInto)
		}
	}
}
