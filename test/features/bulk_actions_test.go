package features

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// bulkCounts holds the counts in the response to any bulk action.
type bulkCounts struct {
	Cancelled, Resolved, Redriven, Already, Refused int
}

// operator applies actions to a server over HTTP and gRPC.
type operator struct {
	t       *testing.T
	s       *e2e.Server
	service notifierv1.NotifierServiceClient
	calls   int
}

// applyBulk applies a bulk action and checks its counts. Calls alternate between gRPC and HTTP.
func (o *operator) applyBulk(what, body string, want bulkCounts) {
	o.t.Helper()
	var got bulkCounts
	var err error
	if o.calls++; o.calls%2 == 0 {
		var res *http.Response
		if res, err = o.s.RequestJSON(http.MethodPost, "/v1/"+what, body, &got); err == nil && res.StatusCode != http.StatusOK {
			err = fmt.Errorf("got %s", res.Status)
		}
	} else {
		err = o.applyBulkByGRPC(what, body, &got)
	}
	if err != nil || got != want {
		o.t.Errorf("%s %s: got %+v, %v, want %+v", what, body, got, err, want)
	}
}

func (o *operator) applyBulkByGRPC(what, body string, into *bulkCounts) (err error) {
	var answer proto.Message
	switch what {
	case "cancellations":
		in := &notifierv1.CancelAllRequest{}
		if err = protojson.Unmarshal([]byte(body), in); err == nil {
			answer, err = o.service.CancelAll(o.t.Context(), in)
		}
	case "resolutions":
		in := &notifierv1.ResolveAllRequest{}
		if err = protojson.Unmarshal([]byte(body), in); err == nil {
			answer, err = o.service.ResolveAll(o.t.Context(), in)
		}
	default:
		in := &notifierv1.RedriveAllRequest{}
		if err = protojson.Unmarshal([]byte(body), in); err == nil {
			answer, err = o.service.RedriveAll(o.t.Context(), in)
		}
	}
	if err != nil {
		return err
	}
	text, err := e2e.ToHTTPBody(answer)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(text), into)
}

// sendMessages sends n messages in sequence and returns their IDs.
func (o *operator) sendMessages(typ string, n int, at *timestamppb.Timestamp, hook string) (ids []string) {
	o.t.Helper()
	for i := range n {
		got, err := o.service.Send(o.t.Context(), &notifierv1.SendRequest{Key: fmt.Sprintf("%s-%d", typ, i), Type: typ, Recipient: "u_1", Data: `{"text": "hello"}`, SendAt: at,
			To: &notifierv1.Addresses{Webhook: []*notifierv1.WebhookAddress{{Url: fmt.Sprintf("%s/%d", hook, i)}}}})
		if err != nil {
			o.t.Fatal(err)
		}
		ids = append(ids, got.Notification.Id)
	}
	return ids
}

// A dry run of a bulk action reports the same counts as the real one, on both ledgers and protocols.
func TestActs_ByFilterOverBothLedgers(t *testing.T) {
	t.Parallel()
	bin := testkit.Binary(t)
	for _, ledger := range e2e.LedgersToTest() {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			sim := e2e.StartProviders(t)
			dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": e2e.QuickPolicy(notifier.OrderSendFirst, 0), "digest": e2e.QuickPolicy(notifier.OrderClaimFirst, 0)})
			e2e.ListenForGRPC(t, dir)
			var s *e2e.Server
			if ledger == "sqlite" {
				s = e2e.NewServer(t, bin, dir)
				s.Start()
			} else {
				database := e2e.LedgerDatabase(t)
				c := e2e.NewCluster(t, bin, dir, 1, database, database, servertest.SharedRedis(t).URL())
				defer c.CheckLedger()
				s = c.Nodes[0]
			}
			o := &operator{t: t, s: s, service: s.GRPCClient()}
			o.testCancel(sim.HTTPURL() + "/hooks")
			o.testRedrive(sim)
		})
	}
}

// testCancel cancels more than one page of notifications. A cursor, which a call returns when it
// runs out of time, resumes at the right notification.
func (o *operator) testCancel(hook string) {
	const n, at = 110, 42
	ids := o.sendMessages("note", n, timestamppb.New(time.Now().Add(30*time.Minute)), hook)
	const filter = `{"filter": {"type": "note", "channel": "webhook"}, "everyone": true`
	older := filter + `, "cursor": "0.` + ids[at] + `"`
	for range 2 {
		o.applyBulk("cancellations", filter+`, "dry_run": true}`, bulkCounts{Cancelled: n})
		o.applyBulk("cancellations", older+`, "dry_run": true}`, bulkCounts{Cancelled: at})
	}
	o.applyBulk("cancellations", older+`}`, bulkCounts{Cancelled: at})
	o.applyBulk("cancellations", filter+`, "dry_run": true}`, bulkCounts{Cancelled: n - at})
	o.applyBulk("cancellations", filter+`}`, bulkCounts{Cancelled: n - at})
	o.applyBulk("cancellations", filter+`}`, bulkCounts{})
	var found []string
	for cursor, more := "", true; more; more = cursor != "" {
		page, err := o.service.List(o.t.Context(), &notifierv1.ListRequest{Type: "note", State: "cancelled", Limit: 40, Cursor: cursor})
		if err != nil {
			o.t.Fatal(err)
		}
		for _, one := range page.Notifications {
			found = append(found, one.Id)
		}
		cursor = page.NextCursor
	}
	slices.Reverse(found)
	if !slices.Equal(found, ids) {
		o.t.Errorf("got %d cancelled notifications, want %d, newest first", len(found), n)
	}
}

// testRedrive resolves and redrives unknown deliveries, one of which was already redriven.
func (o *operator) testRedrive(sim *simulate.Server) {
	const n = 4 // one more lost response would open the circuit breaker
	sim.SetFaults([]simulate.Fault{{Channel: "webhook", Kind: simulate.FaultDropReply, Times: n}})
	ids := o.sendMessages("digest", n, nil, sim.HTTPURL()+"/hooks")
	notes := o.s.AwaitFinished(ids)
	first := notes[2].Deliveries[0].ID.String()
	for range 2 {
		not := false
		if _, err := o.service.Resolve(o.t.Context(), &notifierv1.ResolveRequest{Id: first, Sent: &not, Force: true, Redrive: true}); err != nil {
			o.t.Fatal(err)
		}
	}
	const filter = `{"filter": {"type": "digest", "state": "unknown"}, "everyone": true`
	for _, dry := range []string{`, "dry_run": true}`, `}`} {
		o.applyBulk("redrives", filter+dry, bulkCounts{Already: 1, Refused: n - 1}) // rejected, because a redrive requires a resolution as not sent
		o.applyBulk("resolutions", filter+`, "sent": false`+dry, bulkCounts{Already: 1, Refused: n - 1})
	}
	for _, dry := range []string{`, "dry_run": true}`, `, "dry_run": true}`, `}`} {
		o.applyBulk("resolutions", filter+`, "sent": false, "force": true`+dry, bulkCounts{Resolved: n - 1, Already: 1})
	}
	for _, dry := range []string{`, "dry_run": true}`, `, "dry_run": true}`, `}`} {
		o.applyBulk("redrives", filter+dry, bulkCounts{Redriven: n - 1, Already: 1})
	}
	o.applyBulk("redrives", filter+`}`, bulkCounts{Already: n})
	o.applyBulk("resolutions", filter+`, "sent": false, "force": true, "redrive": true}`, bulkCounts{Already: n})
	for _, note := range o.s.AwaitFinished(ids) {
		if len(note.Deliveries) != 2 || note.Deliveries[0].State != notifier.StateUnknown || note.Deliveries[1].State != notifier.StateSent {
			o.t.Errorf("got %+v, want it sent once more", note.Deliveries)
		}
	}
	if got := len(sim.Effects()); got != 2*n {
		o.t.Errorf("got %d effects, want %d", got, 2*n)
	}
}
