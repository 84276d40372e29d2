package rpc_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/storage/fanout"
)

// anyFanout finds a fan-out for every ID.
type anyFanout struct{ calls.Fanouts }

func (anyFanout) Find(_ context.Context, _, id string) (*fanout.Fanout, error) {
	return &fanout.Fanout{ID: id, Type: "note", CreatedAt: time.Unix(1e9, 0)}, nil
}

func fanoutsOf(in backend) calls.Fanouts {
	if e, ok := in.(engineBackend); ok {
		return e.Fanouts
	}
	return anyFanout{}
}

// Both APIs run the same scenario, each with its own engine.
func TestFanouts(t *testing.T) {
	t.Parallel()
	type fields = map[string]string
	id, later := fanout.ID("shop", "k"), time.Now().Add(time.Hour).Format(time.RFC3339)
	recipient := func(name, more string) string {
		return `{"recipient": "` + name + `", "to": {"webhook": [{"url": "https://example.com/"}]}` + more + `}`
	}
	send := func(as, shared string, recipients ...string) step {
		body := func() string {
			return fmt.Sprintf(`{"key": "k", "send_at": %q, %s, "recipients": [%s]}`, later, shared, strings.Join(recipients, ","))
		}
		s := step{as: as, http: "POST /v1/fanouts", rpc: "SendFanout", body: body()}
		recipients[0] = toMessageJSON(t, recipients[0])
		s.in = toMessageJSON(t, body())
		return s
	}
	get := func(as string) step {
		return step{as: as, http: "GET /v1/fanouts/" + id, rpc: "GetFanout", in: `{"id": "` + id + `"}`}
	}
	list := func(as string) step { return step{as: as, http: "GET /v1/fanouts", rpc: "ListFanouts", in: `{}`} }
	cancel := func(as, filter, more string) step {
		return step{as: as, http: "POST /v1/cancellations", rpc: "CancelAll", body: `{"filter": {"fanout": "` + id + `"` + filter + `}` + more + `}`}
	}
	text := func(n int) string { return `, "data": {"text": "` + strings.Repeat("x", n) + `"}` }
	shared, ann, bob := `"type": "note"`+text(1), recipient("ann", ""), recipient("bob", "")
	tooLarge := fields{"code": "request_too_large"}
	scenario := []struct {
		name string
		step step
		want fields
	}{
		{"too many recipients", send("all", shared, ann, strings.Repeat("{},", calls.MaxFanoutRecipients-1)+"{}"), tooLarge},
		{"too many bytes", send("all", shared, ann, recipient(strings.Repeat("x", calls.MaxFanoutBytes), "")), tooLarge},
		{"too much shared data", send("all", `"type": "note"`+text(calls.MaxBody), ann), tooLarge},
		{"unknown type", send("all", `"type": "nope"`, ann), fields{"code": "unknown_type"}},
		{"forbidden type", send("notes", `"type": "once"`+text(1), ann), fields{"code": "forbidden"}},
		{"missing scope", send("operate", shared, ann), fields{"code": "forbidden"}},
		{"unknown home", send("all", shared+`, "home": "mars"`, ann), fields{"field": "home"}},
		{"no valid recipient", send("all", `"type": "note"`, ann), fields{"id": "", "results[0].error.code": "data_missing"}},
		{"no fan-out was stored", get("all"), fields{"code": "not_found"}},
		{"no member was stored", step{as: "all", http: "GET /v1/notifications", rpc: "List", in: `{}`}, fields{"code": "", "id": ""}},

		{"create", send("notes", shared, "{}", ann, ann), fields{"id": id, "results[0].error.field": "recipient", "results[1].id": "ntf_…", "results[1].replayed": "", "results[2].replayed": "true"}},
		{"add", send("all", shared, recipient("ann", text(2)), bob), fields{"results[0].error.code": "key_reused", "results[1].id": "ntf_…"}},
		{"other shared data", send("all", `"type": "note"`+text(2), bob), fields{"code": "key_reused"}},
		{"progress", get("all"), fields{"progress.recipients": "2", "progress.counts.pending": "2"}},
		{"read without scope", get("notes"), fields{"code": "forbidden"}},
		{"read as another tenant", get("other"), fields{"code": "not_found"}},
		{"list as another tenant", list("other"), fields{"code": "", "fanouts[0].id": ""}},
		{"cancel as another tenant", cancel("other", "", ""), fields{"code": "not_found"}},
		{"dry run", cancel("all", "", `, "dry_run": true`), fields{"cancelled": "2"}},
		{"cancel one member", cancel("all", `, "recipient": "bob"`, ""), fields{"cancelled": "1"}},
		{"still open", send("all", shared, recipient("cy", "")), fields{"results[0].id": "ntf_…"}},
		{"cancel", cancel("notes", "", `, "why": "typo"`), fields{"cancelled": "2"}},
		{"add after cancel", send("all", shared, recipient("di", "")), fields{"code": "state_conflict"}},
		{"list", list("all"), fields{"fanouts[0].id": id, "fanouts[0].cancelled_by": "notes", "fanouts[0].cancelled_why": "typo"}},
	}
	for api, call := range map[string]func(*harness, *testing.T, step) response{"HTTP": (*harness).callHTTP, "gRPC": (*harness).callGRPC} {
		w := newHarness(t, newEngine(t))
		for _, s := range scenario {
			response, got := call(w, t, s.step).fields, fields{}
			for name := range s.want {
				got[name] = response[name] + response["fanout."+name]
			}
			if !cmp.Equal(got, s.want) {
				t.Errorf("%s, %s: got %v, want %v", api, s.name, response, s.want)
			}
		}
	}
}

// A SendFanout call can pass validation just before the fan-out is cancelled or stops accepting recipients.
func TestFanouts_LateMembers(t *testing.T) {
	t.Parallel()
	e, ctx := newEngine(t), t.Context()
	service := e.Fanouts
	req := notifier.Request{Tenant: "shop", Key: "k", Type: "note", Data: map[string]any{"text": "x"}}
	f, err := service.Open(ctx, &req, func() bool { return true })
	if err != nil {
		t.Fatal(err)
	}
	if err := service.Cancel(f, notifier.Cancellation{Reason: notifier.ReasonCaller}); err != nil {
		t.Fatal(err)
	}
	req.Key, req.Recipient, req.FanoutClosesAt = fanout.MemberKey(f.ID, "ann"), "ann", f.CreatedAt.Add(-time.Second)
	req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelWebhook: {{Value: "https://example.com/"}}}
	if _, err := e.Accept(ctx, req); calls.PublicError(err).Code != notifier.CodeStateConflict {
		t.Errorf("after closing: got %v, want a conflict", err)
	}
	req.FanoutClosesAt = f.ClosesAt
	accepted, err := e.Accept(ctx, req)
	if err != nil {
		t.Fatal(err)
	}
	if err := e.Wait(ctx, "shop", accepted.ID); err != nil {
		t.Fatal(err)
	}
	if n, err := e.Notification(ctx, "shop", accepted.ID); err != nil || n.State != notifier.StateCancelled || n.Deliveries[0].PossibleEffects != 0 {
		t.Errorf("after cancelling: got %+v, %v; want it cancelled and unsent", n, err)
	}
}
