package operators

import (
	"context"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// stalledProvider is a provider whose first call stalls before sending until its lease has expired.
type stalledProvider struct{ *deliverytest.Provider }

func (s stalledProvider) Send(ctx context.Context, c *channels.Call) channels.Result {
	if c.Fence == 1 {
		<-time.After(4 * time.Second)
	}
	return s.Provider.Send(ctx, c)
}

// Each delivery is counted once, with the same number of possible effects as in the API.
func TestPossibleEffects_MetricMatchesAPI(t *testing.T) {
	t.Parallel()
	refused := deliverytest.NewResult(notifier.OutcomeRejected, notifier.ReasonRefused)
	for _, tc := range []struct {
		name, typ string
		answers   []channels.Result
		want      int
		with      deliverytest.Option
	}{
		{"refused", "nudge", []channels.Result{refused}, 0, nil},
		{"sent", "alert", nil, 1, nil},
		{"reply lost, claim first", "nudge", []channels.Result{deliverytest.LostReply}, 1, nil},
		{"reply lost, then refused", "alert", []channels.Result{deliverytest.LostReply, refused}, 1, nil},
		{"reply lost, then sent", "alert", []channels.Result{deliverytest.LostReply}, 2, nil},
		{"every reply lost", "alert", []channels.Result{deliverytest.LostReply, deliverytest.LostReply, deliverytest.LostReply}, 3, nil},
		{"a stalled worker reports nothing sent", "alert", nil, 1, func(c *delivery.Config, p map[string]string) {
			deliverytest.WithExpiringFirstLease(c, p)
			deliverytest.WithLimits(func(a *delivery.Account) { a.Channel = stalledProvider{a.Channel.(*deliverytest.Provider)} })(c, p)
		}},
		{"expired", "alert", nil, 0, func(_ *delivery.Config, p map[string]string) {
			p["alert"] = "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 1ns\nlease: 10s\ndata: {n: {required: true}}\n"
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				reg := prometheus.NewRegistry()
				opts := []deliverytest.Option{deliverytest.WithRegistry(reg)}
				if tc.with != nil {
					opts = append(opts, tc.with)
				}
				w := deliverytest.NewWorld(t, opts...)
				answers := deliverytest.ScriptResults(tc.answers...)
				w.Provider.Answer = func(ctx context.Context, n int, c *channels.Call) channels.Result {
					if tc.with != nil {
						<-time.After(5 * time.Second) // wait for the late report that nothing was sent
					}
					return answers(ctx, n, c)
				}
				d := w.WaitEnded(w.Accept(deliverytest.NewRequest(tc.typ, "k")).ID)
				if d.PossibleEffects != tc.want {
					t.Errorf("the API shows %d possible effects, want %d", d.PossibleEffects, tc.want)
				}
				label := strconv.Itoa(tc.want)
				if tc.want > 2 {
					label = "more"
				}
				deliverytest.WaitUntil(t, "it is counted", func() bool {
					all, _ := deliverytest.ReadMetric(t, reg, "notifier_reconciled_deliveries", "")
					return all > 0
				})
				if got, _ := deliverytest.ReadMetric(t, reg, "notifier_reconciled_deliveries", label); got != 1 {
					t.Errorf("it is not counted with %s effects", label)
				}
			})
		})
	}
}
