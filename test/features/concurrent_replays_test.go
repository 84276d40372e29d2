package features

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// sendResult is the response to a send, over either protocol.
type sendResult struct {
	id       string
	replayed bool
	ignored  []string
	code     notifier.Code
}

// sendHTTP sends a request once. retry reports whether the server was unavailable.
func sendHTTP(s *e2e.Server, m *notifierv1.SendRequest) (c sendResult, again bool, err error) {
	body, err := e2e.ToHTTPBody(m)
	if err != nil {
		return c, false, err
	}
	var got struct {
		ID      string
		Ignored []string
		Code    notifier.Code
	}
	res, err := s.RequestJSON(http.MethodPost, "/v1/notifications", body, &got)
	if err != nil {
		return c, false, err
	}
	if got.Code != "" && res.StatusCode != http.StatusServiceUnavailable && res.StatusCode != http.StatusUnprocessableEntity {
		return c, false, fmt.Errorf("%s with %s", res.Status, got.Code)
	}
	return sendResult{got.ID, res.Header.Get("Idempotent-Replayed") != "", got.Ignored, got.Code}, res.StatusCode == http.StatusServiceUnavailable, nil
}

// sendGRPC is like sendHTTP, over gRPC.
func sendGRPC(ctx context.Context, service notifierv1.NotifierServiceClient, m *notifierv1.SendRequest) (c sendResult, again bool, err error) {
	got, err := service.Send(ctx, m)
	if err == nil {
		return sendResult{id: got.Notification.Id, replayed: got.Replayed, ignored: got.Ignored}, false, nil
	}
	said := status.Convert(err)
	for _, d := range said.Details() {
		if info, ok := d.(*errdetails.ErrorInfo); ok {
			c.code, c.id = notifier.Code(info.Reason), info.Metadata["id"]
		}
	}
	switch said.Code() {
	case codes.Unavailable:
		return c, true, nil
	case codes.AlreadyExists:
		return c, false, nil
	}
	return c, false, err
}

// differences lists the test cases. Each one changes half of the concurrent copies of a request.
var differences = []struct {
	name   string
	change func(*notifierv1.SendRequest)
	// ignored and code are expected in the response to a copy that differs from the stored request.
	ignored []string
	code    notifier.Code
}{
	{"none", func(*notifierv1.SendRequest) {}, nil, ""},
	{"members of data in another order", func(m *notifierv1.SendRequest) { m.Data = `{"more": {"b": 2, "a": 1.50}, "text": "hello"}` }, nil, ""},
	{"addresses in another order", func(m *notifierv1.SendRequest) { slices.Reverse(m.To.Webhook) }, []string{"to"}, ""},
	{"one address more", func(m *notifierv1.SendRequest) {
		m.To.Webhook = append(m.To.Webhook, &notifierv1.WebhookAddress{Url: m.To.Webhook[0].Url + "/more"})
	}, []string{"to"}, ""},
	{"another expires_at", func(m *notifierv1.SendRequest) { m.ExpiresAt.Seconds += 60 }, []string{"expires_at"}, ""},
	{"other data", func(m *notifierv1.SendRequest) { m.Data = `{"text": "goodbye"}` }, nil, notifier.CodeKeyReused},
}

// Fifty copies of a request reach three nodes at once over both protocols, and half of them differ.
// Exactly one is stored. The others are replays that list their ignored fields, or key conflicts.
func TestSend_FiftyConcurrentCopies(t *testing.T) {
	e2e.RequireFullRun(t)
	t.Parallel()
	sim := e2e.StartProviders(t)
	policy := strings.Replace(e2e.QuickPolicy(notifier.OrderSendFirst, 0), "data: {", "data: {more: {}, ", 1)
	dir := e2e.WriteInstallation(t, sim, 0, map[string]string{"note": policy})
	e2e.ListenForGRPC(t, dir)
	database := e2e.LedgerDatabase(t)
	c := e2e.NewCluster(t, testkit.Binary(t), dir, 3, database, database, servertest.SharedRedis(t).URL())
	services := make([]notifierv1.NotifierServiceClient, len(c.Nodes))
	for i, s := range c.Nodes {
		services[i] = s.GRPCClient()
	}
	var ids []string
	for n, d := range differences {
		first := &notifierv1.SendRequest{Key: fmt.Sprintf("copied-%d", n), Type: "note", Recipient: "u_1", ExpiresAt: timestamppb.New(time.Now().Add(30 * time.Minute)),
			Data: `{"text": "hello", "more": {"a": 1.50, "b": 2}}`, To: &notifierv1.Addresses{Webhook: []*notifierv1.WebhookAddress{
				{Url: fmt.Sprintf("%s/hooks/%d/a", sim.HTTPURL(), n)}, {Url: fmt.Sprintf("%s/hooks/%d/b", sim.HTTPURL(), n)}}}}
		other := proto.CloneOf(first)
		d.change(other)
		ids = append(ids, sendCopies(t, c, d.name, [2]*notifierv1.SendRequest{first, other}, services, d.ignored, d.code))
	}
	if t.Failed() {
		return
	}
	c.AwaitAllFinished()
	notes := c.ReadNotifications(ids)
	deliveries := 0
	for i := range notes {
		deliveries += len(notes[i].Deliveries)
	}
	effects := sim.Effects()
	if len(effects) != deliveries {
		t.Errorf("the provider has %d requests, want %d, one for each delivery", len(effects), deliveries)
	}
	for _, b := range e2e.CheckLog(effects, notes) {
		t.Error(b)
	}
	c.CheckLedger()
}

// sendCopies sends the copies concurrently, checks the responses and returns the notification ID.
func sendCopies(t *testing.T, c *e2e.Cluster, name string, of [2]*notifierv1.SendRequest, services []notifierv1.NotifierServiceClient, ignored []string, code notifier.Code) string {
	t.Helper()
	var got [50]sendResult
	var all sync.WaitGroup
	for i := range got {
		all.Go(func() {
			m, node := of[i%2], i%len(c.Nodes)
			if !testkit.Within(testkit.Timeout, func() (done bool) {
				again, err := false, error(nil)
				if i/2%2 == 0 {
					got[i], again, err = sendHTTP(c.Nodes[node], m)
				} else {
					got[i], again, err = sendGRPC(t.Context(), services[node], m)
				}
				if err != nil {
					t.Errorf("%s: copy %d: %v", name, i, err)
				}
				return !again
			}) {
				t.Errorf("%s: copy %d was not answered in %s", name, i, testkit.Timeout)
			}
		})
	}
	all.Wait()
	stored := slices.IndexFunc(got[:], func(c sendResult) bool { return c.code == "" && !c.replayed })
	if stored < 0 {
		t.Errorf("%s: got %+v, want one that was stored", name, got)
		return ""
	}
	for i, c := range got {
		want := sendResult{id: got[stored].id, replayed: i != stored}
		if i%2 != stored%2 {
			want.ignored, want.code, want.replayed = ignored, code, code == ""
		}
		if c.id != want.id || c.replayed != want.replayed || c.code != want.code || !slices.Equal(c.ignored, want.ignored) {
			t.Errorf("%s: copy %d got %+v, want %+v", name, i, c, want)
		}
	}
	return got[stored].id
}
