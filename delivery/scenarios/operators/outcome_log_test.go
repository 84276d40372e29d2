package operators

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// endLine is a log line about a failed delivery or a late provider response.
type endLine struct {
	Level    string `json:"level"`
	Msg      string `json:"msg"`
	State    string `json:"state"`
	Outcome  string `json:"outcome"`
	Reason   string `json:"reason"`
	Type     string `json:"type"`
	Tenant   string `json:"tenant"`
	Channel  string `json:"channel"`
	Account  string `json:"account"`
	Status   string `json:"provider_status"`
	Provider string `json:"provider_id"`
	ID       string `json:"notification"`
	Delivery string `json:"delivery"`
}

// parseEndLines returns the endLines in a log, without the fields that all of them share.
func parseEndLines(t *testing.T, log string, d notifier.DeliveryState) (all []endLine) {
	t.Helper()
	for text := range strings.Lines(log) {
		var l endLine
		if err := json.Unmarshal([]byte(text), &l); err != nil {
			t.Fatal(err)
		}
		if l.Msg != "delivery ended" && l.Msg != "provider responded after the lease was lost" {
			continue
		}
		if l.ID != d.ID.Notification.String() || l.Delivery != d.ID.String() || l.Channel != "apns" || l.Account != "shop" || l.Tenant != "default" {
			t.Errorf("a line about another delivery: %s", text)
		}
		l.ID, l.Delivery, l.Channel, l.Account, l.Tenant = "", "", "", "", ""
		all = append(all, l)
	}
	return all
}

func endedLogLine(level string, s notifier.State, r notifier.Reason, typ, status string) endLine {
	return endLine{Level: level, Msg: "delivery ended", State: string(s), Reason: string(r), Type: typ, Status: status}
}

// Each failed delivery is logged exactly once, without the recipient's address.
func TestLog_OneLinePerFailedDelivery(t *testing.T) {
	t.Parallel()
	answer := func(o notifier.Outcome, r notifier.Reason, status string) channels.Result {
		return channels.Result{Outcome: o, Reason: r, ProviderStatus: status}
	}
	const twice = "order: send_first\nchannels: [{channel: apns}]\nexpires_after: 1h\nlease: 10s\ndata: {n: {required: true}}\n"
	lost := answer(notifier.OutcomeUnknown, notifier.ReasonProviderError, "500")
	for _, tc := range []struct {
		name, typ, policy string
		answers           []channels.Result
		then              func(*deliverytest.World, notifier.DeliveryState)
		want              []endLine
	}{
		{name: "sent", typ: "alert"},
		{name: "sent after an outage", typ: "nudge", answers: []channels.Result{deliverytest.Unprocessed, deliverytest.Unprocessed, deliverytest.Unprocessed}},
		{name: "rejected", typ: "alert", answers: []channels.Result{answer(notifier.OutcomeRejected, notifier.ReasonBadContent, "400 token-of-k is too long")},
			want: []endLine{endedLogLine("WARN", notifier.StateRejected, notifier.ReasonBadContent, "alert", "400 … is too long")}},
		{name: "a dead address", typ: "nudge", answers: []channels.Result{answer(notifier.OutcomeInvalidAddress, notifier.ReasonInvalidAddress, "410 Unregistered")},
			want: []endLine{endedLogLine("INFO", notifier.StateRejected, notifier.ReasonInvalidAddress, "nudge", "410 Unregistered")}},
		{name: "unknown", typ: "nudge", answers: []channels.Result{lost},
			want: []endLine{endedLogLine("WARN", notifier.StateUnknown, notifier.ReasonProviderError, "nudge", "500")}},
		{name: "unknown three times", typ: "alert", answers: []channels.Result{lost, lost, lost},
			want: []endLine{endedLogLine("WARN", notifier.StateUnknown, notifier.ReasonUnknownsUsed, "alert", "500")}},
		{name: "attempts used up", typ: "alert", policy: twice + "retry: {initial: 10ms, factor: 1, max: 10ms, max_attempts: 2, max_unknown: 3}\n",
			answers: []channels.Result{lost, lost},
			want:    []endLine{endedLogLine("WARN", notifier.StateDead, notifier.ReasonAttemptsUsed, "alert", "500")}},
		{name: "rejected by receipt", typ: "nudge", then: func(w *deliverytest.World, d notifier.DeliveryState) {
			w.PostReceipt("apns.shop", notifier.Receipt{Delivery: d.ID, State: notifier.StateRejected, Reason: notifier.ReasonRefused, ProviderStatus: "undelivered token-of-k"})
		}, want: []endLine{endedLogLine("WARN", notifier.StateRejected, notifier.ReasonRefused, "nudge", "undelivered …")}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var log bytes.Buffer
				options := []deliverytest.Option{deliverytest.WithReceipts,
					func(c *delivery.Config, _ map[string]string) { c.Log = slog.New(slog.NewJSONHandler(&log, nil)) }}
				if tc.policy != "" {
					options = append([]deliverytest.Option{deliverytest.WithPolicy(tc.typ, tc.policy)}, options...)
				}
				w := deliverytest.NewWorld(t, options...)
				w.Provider.Answer = deliverytest.ScriptResults(tc.answers...)
				d := w.WaitEnded(w.Accept(deliverytest.NewRequest(tc.typ, "k")).ID)
				if tc.then != nil {
					tc.then(w, d)
				}
				w.Stop()
				if diff := cmp.Diff(tc.want, parseEndLines(t, log.String(), d)); diff != "" {
					t.Errorf("(-want +got):\n%s", diff)
				}
				if strings.Contains(log.String(), "token-of-k") {
					t.Errorf("the log has the address:\n%s", log.String())
				}
			})
		})
	}
}

// A response that arrives after the sweep has ended the delivery gets its own log line.
func TestLog_ResponseAfterSweep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		w := deliverytest.NewWorld(t, deliverytest.WithSharedLedger,
			func(c *delivery.Config, _ map[string]string) { c.Log = slog.New(slog.NewJSONHandler(&log, nil)) })
		w.Provider.Answer = func(context.Context, int, *channels.Call) channels.Result {
			time.Sleep(time.Minute) // ignore the context's deadline
			return channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonRefused, ProviderStatus: "403 token-of-k", ProviderID: "m-1"}
		}
		d := w.WaitEnded(w.Accept(deliverytest.NewRequest("nudge", "k")).ID)
		time.Sleep(time.Minute)
		w.Stop()
		want := []endLine{endedLogLine("WARN", notifier.StateUnknown, notifier.ReasonWorkerLost, "nudge", ""),
			{Level: "WARN", Msg: "provider responded after the lease was lost", Outcome: "rejected", Reason: "refused", Type: "nudge", Status: "403 …", Provider: "m-1"}}
		if diff := cmp.Diff(want, parseEndLines(t, log.String(), d)); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
}
