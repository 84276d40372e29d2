package api

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/policy"
)

// urgentBackend has one policy, for the high-priority type "code".
type urgentBackend struct {
	calls.Backend
	set *policy.Set
}

func (r urgentBackend) Policies() *policy.Set { return r.set }

func withUrgentType(c *Config) {
	set, _ := policy.Load(fstest.MapFS{"code.yaml": {Data: []byte("order: claim_first\npriority: high\nchannels: [apns]\n")}}, ".")
	c.Backend = urgentBackend{c.Backend, set}
}

func TestSlots_HighPriorityHasMore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTestAPI(withUrgentType)
		s.Handler.(*handler).slots = make(calls.Slots) // none is free
		code := strings.Replace(shipped, "order_shipped", "code", 1)
		wantOverloaded := func(path, body string) {
			t.Helper()
			wantProblem(t, s.doRequest("POST", path, body, keyHeader, "k"), http.StatusServiceUnavailable, notifier.CodeOverloaded, "")
		}
		wantOverloaded("/v1/notifications", shipped)
		wantOverloaded("/v1/notifications?dry_run=true", code)
		wantOverloaded("/v1/fanouts", `{"type":"code","recipients":[{"recipient":"u"}]}`)

		s.hang = make(chan struct{})
		for range calls.UrgentSlots {
			go s.doRequest("POST", "/v1/notifications", code, keyHeader, "k")
		}
		synctest.Wait()
		wantOverloaded("/v1/notifications", code)
		close(s.hang)
		synctest.Wait()
		if n := wantNotification(t, s.doRequest("POST", "/v1/notifications", code, keyHeader, "k"), http.StatusOK); n.Repeats != calls.UrgentSlots {
			t.Errorf("%d sends got a slot, want %d", n.Repeats, calls.UrgentSlots)
		}
	})
}

// blockedReceiver waits until it is closed.
type blockedReceiver chan struct{}

func (b blockedReceiver) Receive(context.Context, string, string, http.Header, []byte) error {
	<-b
	return nil
}

func TestSlots_WaitingReceiptsDoNotBlockSends(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ledger := make(blockedReceiver)
		s := newTestAPI(func(c *Config) { c.Receiver = ledger })
		s.Handler.(*handler).slots = make(calls.Slots, 1)
		for range maxReceipts {
			go s.doRequest("GET", "/v1/receipts/sms.main", "")
		}
		synctest.Wait()
		wantProblem(t, s.doRequest("POST", "/v1/receipts/sms.main", "x"), http.StatusServiceUnavailable, notifier.CodeOverloaded, "")
		wantNotification(t, s.doRequest("POST", "/v1/notifications", shipped, keyHeader, "k"), http.StatusAccepted)
		close(ledger)
		synctest.Wait()
		if got := s.doRequest("POST", "/v1/receipts/sms.main", "x").Code; got != http.StatusOK {
			t.Errorf("after the receipts were stored: got %d, want 200", got)
		}
	})
}

func TestDataBudget(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTestAPI(withUrgentType)
		reserveAll := func() calls.DataReservation {
			all, err := s.Handler.(*handler).svc.ReserveData(t.Context(), []byte(strings.Repeat("{}", calls.MaxBody/2)), nil)
			if err != nil {
				t.Fatalf("the budget is in use: %v", err)
			}
			return all
		}
		all := reserveAll()
		rows := "[" + strings.Repeat("{},", 200) + "{}]"
		report := strings.Replace(shipped, `"42"`, rows, 1)
		for path, body := range map[string]string{
			"/v1/notifications":              report,
			"/v1/notifications?dry_run=true": report,
			"/v1/fanouts":                    `{"type":"code","recipients":[{"recipient":"u"}],"data":{"rows":` + rows + `}}`,
		} {
			wantProblem(t, s.doRequest("POST", path, body, keyHeader, "k"), http.StatusServiceUnavailable, notifier.CodeOverloaded, "")
		}
		for key, body := range map[string]string{"small": shipped, "urgent": strings.Replace(report, "order_shipped", "code", 1)} {
			wantNotification(t, s.doRequest("POST", "/v1/notifications", body, keyHeader, key), http.StatusAccepted)
		}
		all.Release()

		// Neither a rejected request nor one that waits for its outcome keeps its memory.
		s.doRequest("POST", "/v1/notifications", report)
		go s.doRequest("POST", "/v1/notifications", report, keyHeader, "k", "Prefer", "wait=30")
		defer close(s.settled)
		synctest.Wait()
		reserveAll()
	})
}
