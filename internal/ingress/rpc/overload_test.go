package rpc

import (
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc/codes"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/policy"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// urgentBackend has one policy, for the high-priority type "code".
type urgentBackend struct {
	calls.Backend
	set *policy.Set
}

func (r urgentBackend) Policies() *policy.Set { return r.set }

func withUrgentType(c *calls.Config) {
	set, _ := policy.Load(fstest.MapFS{"code.yaml": {Data: []byte("order: claim_first\npriority: high\nchannels: [apns]\n")}}, ".")
	c.Backend = urgentBackend{c.Backend, set}
}

func TestLimits_HighPriorityHasMoreSlots(t *testing.T) {
	t.Parallel()
	s := newTestServer(withUrgentType)
	s.slots = make(calls.Slots) // none is free
	close(s.proceed)
	conn := s.start(t)
	client := notifierv1.NewNotifierServiceClient(conn)
	req := newSendRequest("a")
	_, err := client.Send(t.Context(), req)
	wantStatus(t, "normal priority", err, codes.Unavailable, notifier.CodeOverloaded, "")
	_, err = notifierv1.NewFanoutServiceClient(conn).SendFanout(t.Context(), &notifierv1.SendFanoutRequest{Type: "code"})
	wantStatus(t, "fan-out", err, codes.Unavailable, notifier.CodeOverloaded, "")
	req.Type = "code"
	for range calls.UrgentSlots + 1 { // each call must return its slot
		if _, err := client.Send(t.Context(), req); err != nil {
			t.Fatalf("high priority: %v", err)
		}
		<-s.began
	}
}

func TestLimits_DecodedData(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newTestServer(withUrgentType)
		close(s.proceed)
		conn := s.start(t)
		if _, err := s.svc.ReserveData(t.Context(), []byte(strings.Repeat("{}", calls.MaxBody/2)), nil); err != nil {
			t.Fatal(err)
		}
		client := notifierv1.NewNotifierServiceClient(conn)
		req := newSendRequest("a")
		req.Data = `{"rows":[` + strings.Repeat("{},", 200) + "{}]}"
		_, err := client.Send(t.Context(), req)
		wantStatus(t, "send", err, codes.Unavailable, notifier.CodeOverloaded, "")
		_, err = notifierv1.NewDryRunServiceClient(conn).DryRun(t.Context(), &notifierv1.DryRunRequest{Notification: req})
		wantStatus(t, "dry run", err, codes.Unavailable, notifier.CodeOverloaded, "")
		_, err = notifierv1.NewFanoutServiceClient(conn).SendFanout(t.Context(), &notifierv1.SendFanoutRequest{Data: req.Data})
		wantStatus(t, "fan-out", err, codes.Unavailable, notifier.CodeOverloaded, "")
		req.Type = "code"
		if _, err := client.Send(t.Context(), req); err != nil {
			t.Errorf("high priority: %v", err)
		}
	})
}

func TestFailedCalls_AreCounted(t *testing.T) {
	t.Parallel()
	for name, sabotage := range map[string]func(*Server){
		"no slot":   func(s *Server) { s.slots = nil },
		"no stream": func(s *Server) { s.open = nil },
		"panic":     func(s *Server) { s.svc.Accepter = nil },
	} {
		reg := prometheus.NewRegistry()
		s := newTestServer(func(c *calls.Config) { c.Registerer = reg })
		sabotage(s.Server)
		_, sendErr := notifierv1.NewNotifierServiceClient(s.start(t)).Send(t.Context(), newSendRequest("a"))
		families, err := reg.Gather()
		if err != nil {
			t.Fatal(err)
		}
		var failed float64
		for _, f := range families {
			for _, m := range f.GetMetric() {
				failed += m.GetCounter().GetValue()
			}
		}
		if failed != 1 {
			t.Errorf("%s: counted %v failures for %v, want 1", name, failed, sendErr)
		}
	}
}
