package delivery

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/account/alarm"
	"github.com/notifier/notifier/internal/engine/account/breaker"
)

func TestAccountViews(t *testing.T) {
	t.Parallel()
	set := loadPolicy(t, "note", "order: claim_first\nchannels: [{channel: email, account: main}]\n")
	one := Account{MaxInFlight: 1}
	e, err := newEngineWithoutContent(Config{Policies: set, Accounts: map[notifier.Channel]map[string]Account{
		notifier.ChannelEmail: {"main": one, "bulk": one}, notifier.ChannelAPNs: {"shop": one},
	}})
	if err != nil {
		t.Fatal(err)
	}
	want := []alarm.AccountView{
		{Channel: notifier.ChannelAPNs, Name: "shop", State: alarm.AccountWorking, Untested: true, Limit: 1, MaxInFlight: 1, BelongsToSite: true, ProbeInterval: breaker.DefaultProbeEvery},
		{Channel: notifier.ChannelEmail, Name: "bulk", State: alarm.AccountWorking, Untested: true, Limit: 1, MaxInFlight: 1, BelongsToSite: true, ProbeInterval: breaker.DefaultProbeEvery},
		{Channel: notifier.ChannelEmail, Name: "main", State: alarm.AccountWorking, Untested: true, Limit: 1, MaxInFlight: 1, BelongsToSite: true, ProbeInterval: breaker.DefaultProbeEvery},
	}
	if diff := cmp.Diff(want, e.Operations().AccountViews()); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if e.Operations().Policies() != set {
		t.Error("Policies does not return the configured set")
	}
}
