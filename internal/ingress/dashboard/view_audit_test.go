package dashboard_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/ingress/dashboard"
	"github.com/notifier/notifier/internal/storage/fanout"
)

// RecordView keeps views out of the recorded actions. viewRecorder records them.
func (*fake) RecordView(_, _ string, _ []notifier.ID) {}

type viewRecorder struct {
	calls.Backend
	views [][]notifier.ID
}

func (r *viewRecorder) RecordView(tenant, by string, ids []notifier.ID) {
	if len(ids) > 0 && tenant == calls.DefaultTenant && by == "loopback" {
		r.views = append(r.views, ids)
	}
}

// contentInspector previews the fake's contents, and samples its first notification.
type contentInspector struct {
	dashboard.Inspector
	f *fake
}

func (i contentInspector) Preview(_ context.Context, _, _ string, id notifier.DeliveryID) (string, notifier.Content, error) {
	return "ann@example.com", i.f.contents[id], nil
}

func (i contentInspector) SampleMember(context.Context, *fanout.Fanout) (*notifier.Notification, bool, error) {
	return i.f.notifications[0], false, nil
}

// A page that shows content writes one audit record, which names each of those notifications once.
func TestViews_AreAudited(t *testing.T) {
	t.Parallel()
	const text = "Balance 17.50"
	f := newFake(t)
	add := func(typ, content string, channel notifier.Channel) notifier.ID {
		d := notifier.DeliveryState{Channel: channel, State: notifier.StateSent}
		n := f.addNotification(notifier.Notification{Type: typ, Recipient: "u_1", AcceptedAt: time.Now()}, d, d)
		if content != "" {
			f.contents[n.Deliveries[0].ID], f.contents[n.Deliveries[1].ID] = []byte(content), []byte(content)
		}
		return n.ID
	}
	email := add("order_shipped", `{"subject":"`+text+`","html":"<p>`+text+`</p>"}`, notifier.ChannelEmail)
	sms := add("order_shipped", `{"text":"`+text+`"}`, notifier.ChannelSMS)
	add("order_shipped", `{"note":"a list does not show a webhook's body"}`, notifier.ChannelWebhook)
	secret, removed := add("login_code", "", notifier.ChannelSMS), add("order_shipped", "", notifier.ChannelEmail)
	f.fanouts = []fanout.Fanout{{ID: fanout.ID(calls.DefaultTenant, "k"), Key: "k", Type: "order_shipped"}}
	cfg, recorder := f.config(), &viewRecorder{Backend: f}
	cfg.Calls.Backend, cfg.Inspector = recorder, contentInspector{cfg.Inspector, f}
	s := newSite(cfg)
	for path, want := range map[string][][]notifier.ID{
		"/notifications/" + email.String():             {{email}},
		"/notifications/" + email.String() + "/mail/0": {{email}},
		"/fanouts?id=" + f.fanouts[0].ID:               {{email}},
		"/notifications":                               {{sms, email}},
		"/notifications/" + secret.String():            nil,
		"/notifications/" + removed.String():           nil,
		"/fanouts":                                     nil,
	} {
		recorder.views = nil
		page := s.get(t, path)
		if shown := strings.Contains(page.Body.String(), text); page.Code != http.StatusOK || shown != (want != nil) {
			t.Errorf("%s: got %d, content shown: %t", path, page.Code, shown)
		}
		if diff := cmp.Diff(want, recorder.views); diff != "" {
			t.Errorf("%s: audit records (-want +got):\n%s", path, diff)
		}
	}
}
