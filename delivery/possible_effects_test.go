package delivery_test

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
)

// stalledProvider is a provider whose first call stalls before sending until its lease has expired.
type stalledProvider struct{ *provider }

func (s stalledProvider) Send(ctx context.Context, c *channels.Call) channels.Result {
	if c.Fence == 1 {
		<-time.After(4 * time.Second)
	}
	return s.provider.Send(ctx, c)
}

// Each delivery is counted once, with the same number of possible effects as in the API.
func TestPossibleEffects_MetricMatchesAPI(t *testing.T) {
	t.Parallel()
	refused := newResult(notifier.OutcomeRejected, notifier.ReasonRefused)
	for _, tc := range []struct {
		name, typ string
		answers   []channels.Result
		want      int
		with      option
	}{
		{"refused", "nudge", []channels.Result{refused}, 0, nil},
		{"sent", "alert", nil, 1, nil},
		{"reply lost, claim first", "nudge", []channels.Result{lostReply}, 1, nil},
		{"reply lost, then refused", "alert", []channels.Result{lostReply, refused}, 1, nil},
		{"reply lost, then sent", "alert", []channels.Result{lostReply}, 2, nil},
		{"every reply lost", "alert", []channels.Result{lostReply, lostReply, lostReply}, 3, nil},
		{"a stalled worker reports nothing sent", "alert", nil, 1, func(c *delivery.Config, p map[string]string) {
			withExpiringFirstLease(c, p)
			withLimits(func(a *delivery.Account) { a.Channel = stalledProvider{a.Channel.(*provider)} })(c, p)
		}},
		{"expired", "alert", nil, 0, func(_ *delivery.Config, p map[string]string) {
			p["alert"] = "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 1ns\nlease: 10s\ndata: {n: {required: true}}\n"
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				reg := prometheus.NewRegistry()
				opts := []option{withRegistry(reg)}
				if tc.with != nil {
					opts = append(opts, tc.with)
				}
				w := newWorld(t, opts...)
				answers := scriptResults(tc.answers...)
				w.provider.answer = func(ctx context.Context, n int, c *channels.Call) channels.Result {
					if tc.with != nil {
						<-time.After(5 * time.Second) // wait for the late report that nothing was sent
					}
					return answers(ctx, n, c)
				}
				d := w.waitEnded(w.accept(newRequest(tc.typ, "k")).ID)
				if d.PossibleEffects != tc.want {
					t.Errorf("the API shows %d possible effects, want %d", d.PossibleEffects, tc.want)
				}
				label := strconv.Itoa(tc.want)
				if tc.want > 2 {
					label = "more"
				}
				waitUntil(t, "it is counted", func() bool { all, _ := readMetric(t, reg, "notifier_reconciled_deliveries", ""); return all > 0 })
				if got, _ := readMetric(t, reg, "notifier_reconciled_deliveries", label); got != 1 {
					t.Errorf("it is not counted with %s effects", label)
				}
			})
		})
	}
}
