package recipients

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
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// unreadableSuppressions is a ledger that fails to list one tenant's suppressions while broken is true. Without
// a tenant, it fails to list consents.
type unreadableSuppressions struct {
	*deliverytest.FaultyLedger
	tenant string
	broken atomic.Bool
}

func (l *unreadableSuppressions) installInto(c *delivery.Config, _ map[string]string) {
	l.FaultyLedger = c.Ledger.Database().(*deliverytest.FaultyLedger)
	c.Ledger = enginestore.NewHandle(l)
}

func (l *unreadableSuppressions) Suppressions(ctx context.Context, f notifier.SuppressionFilter) ([]notifier.Suppression, error) {
	if l.broken.Load() && f.Tenant == l.tenant {
		return nil, errors.New("connection reset")
	}
	return l.FaultyLedger.Suppressions(ctx, f)
}

func (l *unreadableSuppressions) Consents(ctx context.Context, ch notifier.Channel, address string) ([]ledger.Consent, error) {
	if l.broken.Load() && l.tenant == "" {
		return nil, errors.New("connection reset")
	}
	return l.FaultyLedger.Consents(ctx, ch, address)
}

func TestOptOut_FailedReadPostponesTheSMS(t *testing.T) {
	t.Parallel()
	for name, tenant := range map[string]string{"replies": "", "removals": "default"} {
		for _, failover := range []bool{false, true} {
			l := &unreadableSuppressions{tenant: tenant}
			deliverytest.RunPair(t, fmt.Sprintf("%s, failover %t", name, failover), func(p *deliverytest.ProviderPair) {
				p.Engine.ForceFailover(notifier.ChannelSMS, "main", failover)
				p.PostReceipt("sms.main", stopReply("1"))
				l.broken.Store(true)
				id := p.Submit(deliverytest.PairMessage("text", "a"))
				p.Sleep(3 * time.Second)
				if d := p.ReadStored(id); d.State != notifier.StatePending {
					p.T.Errorf("got %s while the read fails, want pending", d.State)
				}
				l.broken.Store(false)
				p.Sleep(3 * time.Second)
				p.WantTimeline(id, "suppressed suppression:")
				p.WantLog("")
			}, l.installInto)
		}
	}
}
