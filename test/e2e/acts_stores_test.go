package e2e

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
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
	"github.com/notifier/notifier/servertest"
)

// counted is what an act on all that match answers with, whichever it is.
type counted struct {
	Cancelled, Resolved, Redriven, Already, Refused int
}

// operator acts on what a server has, by both protocols.
type operator struct {
	t       *testing.T
	s       *server
	service notifierv1.NotifierServiceClient
	asked   int
}

// all acts on all that match, by the protocol that did not do the last one, and wants
// these counts.
func (o *operator) all(what, body string, want counted) {
	o.t.Helper()
	var got counted
	var err error
	if o.asked++; o.asked%2 == 0 {
		var res *http.Response
		if res, err = o.s.ask(http.MethodPost, "/v1/"+what, body, &got); err == nil && res.StatusCode != http.StatusOK {
			err = fmt.Errorf("got %s", res.Status)
		}
	} else {
		err = o.byGRPC(what, body, &got)
	}
	if err != nil || got != want {
		o.t.Errorf("%s %s: got %+v, %v, want %+v", what, body, got, err, want)
	}
}

func (o *operator) byGRPC(what, body string, into *counted) (err error) {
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
	text, err := asJSON(answer)
	if err != nil {
		return err
	}
	return json.Unmarshal([]byte(text), into)
}

// send has messages accepted one after the other, and returns their ids in that order.
func (o *operator) send(typ string, n int, at *timestamppb.Timestamp, hook string) (ids []string) {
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

// What people do about all that match is counted by a dry run as it is done then, over
// either ledger and by either protocol.
func TestActs_ByFilterOverBothLedgers(t *testing.T) {
	t.Parallel()
	bin := buildBinary(t)
	for _, ledger := range []string{"sqlite", "postgres"} {
		t.Run(ledger, func(t *testing.T) {
			t.Parallel()
			sim := startProviders(t)
			dir := installation(t, sim, 0, map[string]string{"note": quickPolicy(notifier.OrderSendFirst, 0), "digest": quickPolicy(notifier.OrderClaimFirst, 0)})
			listenForGRPC(t, dir)
			var s *server
			if ledger == "sqlite" {
				s = newServer(t, bin, dir)
				s.start()
			} else {
				database := servertest.SharedPostgres(t).Database(t)
				c := newCluster(t, bin, dir, 1, database, database, servertest.SharedRedis(t).URL())
				defer c.sound()
				s = c.nodes[0]
			}
			o := &operator{t: t, s: s, service: s.service()}
			o.cancelsPages(sim.HTTPURL() + "/hooks")
			o.redrives(sim)
		})
	}
}

// cancelsPages cancels more than are looked for at once. A cursor, as a call gives one
// that has run out of time, goes on where it says.
func (o *operator) cancelsPages(hook string) {
	const n, at = 110, 42
	ids := o.send("note", n, timestamppb.New(time.Now().Add(30*time.Minute)), hook)
	const filter = `{"filter": {"type": "note", "channel": "webhook"}`
	older := filter + `, "cursor": "0.` + ids[at] + `"`
	for range 2 {
		o.all("cancellations", filter+`, "dry_run": true}`, counted{Cancelled: n})
		o.all("cancellations", older+`, "dry_run": true}`, counted{Cancelled: at})
	}
	o.all("cancellations", older+`}`, counted{Cancelled: at})
	o.all("cancellations", filter+`, "dry_run": true}`, counted{Cancelled: n - at})
	o.all("cancellations", filter+`}`, counted{Cancelled: n - at})
	o.all("cancellations", filter+`}`, counted{})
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
		o.t.Errorf("found %d that are cancelled, want the %d, the newest first", len(found), n)
	}
}

// redrives settles what ended unknown and has it sent again, but for one with which
// somebody did so before.
func (o *operator) redrives(sim *simulate.Server) {
	const n = 4 // one more lost reply would have the account make no calls for a while
	sim.SetFaults([]simulate.Fault{{Channel: "webhook", Kind: simulate.FaultDropReply, Times: n}})
	ids := o.send("digest", n, nil, sim.HTTPURL()+"/hooks")
	notes := o.s.settled(ids)
	first := notes[2].Deliveries[0].ID.String()
	for range 2 {
		not := false
		if _, err := o.service.Resolve(o.t.Context(), &notifierv1.ResolveRequest{Id: first, Sent: &not, Force: true, Redrive: true}); err != nil {
			o.t.Fatal(err)
		}
	}
	const filter = `{"filter": {"type": "digest", "state": "unknown"}`
	for _, dry := range []string{`, "dry_run": true}`, `}`} {
		o.all("redrives", filter+dry, counted{Already: 1, Refused: n - 1}) // nobody said that they were not sent
		o.all("resolutions", filter+`, "sent": false`+dry, counted{Already: 1, Refused: n - 1})
	}
	for _, dry := range []string{`, "dry_run": true}`, `, "dry_run": true}`, `}`} {
		o.all("resolutions", filter+`, "sent": false, "force": true`+dry, counted{Resolved: n - 1, Already: 1})
	}
	for _, dry := range []string{`, "dry_run": true}`, `, "dry_run": true}`, `}`} {
		o.all("redrives", filter+dry, counted{Redriven: n - 1, Already: 1})
	}
	o.all("redrives", filter+`}`, counted{Already: n})
	o.all("resolutions", filter+`, "sent": false, "force": true, "redrive": true}`, counted{Already: n})
	for _, note := range o.s.settled(ids) {
		if len(note.Deliveries) != 2 || note.Deliveries[0].State != notifier.StateUnknown || note.Deliveries[1].State != notifier.StateSent {
			o.t.Errorf("got %+v, want it sent once more", note.Deliveries)
		}
	}
	if got := len(sim.Effects()); got != 2*n {
		o.t.Errorf("got %d effects, want %d", got, 2*n)
	}
}
