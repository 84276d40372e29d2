package recipients

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

const firstHopNumber, secondHopNumber = "+15005550006", "+15005550008"

// restartWithRoute adds the types login, which has a code, and alert, which has none. Both try the SMS account main, and
// then second, which sends from the given number. The backups of those accounts are backup and second_backup.
func restartWithRoute(p *deliverytest.ProviderPair, secondNumber string) {
	p.Stop()
	p.World = deliverytest.OpenWorld(p.T, p.Path, p.Install, func(c *delivery.Config, policies map[string]string) {
		add := func(provider *deliverytest.PairProvider, from, backup string) {
			c.Accounts[notifier.ChannelSMS][provider.Name] = delivery.Account{
				Channel: numberedProvider{provider, smsAccount{from: from}}, Failover: channels.FailoverConfig{To: backup},
			}
		}
		add(p.Main, firstHopNumber, "backup")
		add(p.Backup, "+15005550007", "")
		add(&deliverytest.PairProvider{Pair: p, Name: "second", Behaves: deliverytest.Working}, secondNumber, "second_backup")
		add(&deliverytest.PairProvider{Pair: p, Name: "second_backup", Behaves: deliverytest.Working}, "+15005550009", "")
		const route = "route: first\nchannels: [{channel: sms, account: main, give_up_after: 5s}, {channel: sms, account: second}]"
		policies["alert"] = strings.Replace(policies["text"], "channels: [{channel: sms}]", route, 1)
		policies["login"] = strings.Replace(policies["alert"], "required: true", "required: true, code: true", 1)
	})
}

// wantRequests sends a message while the first hop behaves as given, and checks the accounts that it reaches.
func wantRequests(p *deliverytest.ProviderPair, typ, key string, firstHop deliverytest.Behavior, accounts ...string) notifier.ID {
	p.T.Helper()
	p.Main.Set(firstHop)
	id := p.Submit(deliverytest.PairMessage(typ, key))
	p.Sleep(2 * time.Second)
	for i := range accounts {
		accounts[i] = key + ":" + accounts[i]
	}
	p.WantLog(strings.Join(accounts, " "))
	return id
}

func TestOptOut_Route(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*deliverytest.ProviderPair){
		"a STOP to the fallback blocks only the fallback, until its START": func(p *deliverytest.ProviderPair) {
			restartWithRoute(p, secondHopNumber)
			wantRequests(p, "login", "before", deliverytest.Working, "main")
			wantRequests(p, "alert", "alert-before", deliverytest.Working, "main")
			p.PostReceipt("sms.second", stopReply("1"))
			wantBlocked(p, "default/alert:stop default/login:stop")
			wantRequests(p, "login", "stopped", deliverytest.Working, "main")
			wantRequests(p, "login", "stopped-rejected", deliverytest.Rejecting, "main")
			wantRequests(p, "alert", "no-code", deliverytest.Working)
			p.PostReceipt("sms.second", startReply("2"))
			wantRequests(p, "login", "started", deliverytest.Rejecting, "main", "second")
		},
		"a STOP to the first hop blocks both, whichever STOP came first": func(p *deliverytest.ProviderPair) {
			restartWithRoute(p, secondHopNumber)
			wantRequests(p, "login", "before", deliverytest.Working, "main")
			p.PostReceipt("sms.second", stopReply("1"))
			p.PostReceipt("sms.main", stopReply("2"))
			wantRequests(p, "login", "both", deliverytest.Working)
			p.PostReceipt("sms.second", startReply("3"))
			wantRequests(p, "login", "only-first", deliverytest.Working)
			p.PostReceipt("sms.second", stopReply("4"))
			wantRequests(p, "login", "both-again", deliverytest.Working)
			p.PostReceipt("sms.main", startReply("5"))
			wantRequests(p, "login", "only-second", deliverytest.Rejecting, "main")
			wantRequests(p, "login", "listed-again", deliverytest.Working, "main")
		},
		"a STOP to a shared number blocks both hops": func(p *deliverytest.ProviderPair) {
			restartWithRoute(p, firstHopNumber)
			wantRequests(p, "login", "before", deliverytest.Working, "main")
			p.PostReceipt("sms.second", stopReply("1"))
			wantRequests(p, "login", "stopped", deliverytest.Working)
		},
		"a STOP to a backup belongs to its primary's hop": func(p *deliverytest.ProviderPair) {
			restartWithRoute(p, secondHopNumber)
			p.Engine.ForceFailover(notifier.ChannelSMS, "second", true)
			wantRequests(p, "login", "before", deliverytest.Rejecting, "main", "second_backup")
			p.Engine.ForceFailover(notifier.ChannelSMS, "main", true)
			wantRequests(p, "login", "failed-over", deliverytest.Working, "backup")
			p.Engine.ForceFailover(notifier.ChannelSMS, "main", false)
			p.PostReceipt("sms.second_backup", stopReply("1"))
			wantRequests(p, "login", "second-stopped", deliverytest.Rejecting, "main")
			p.PostReceipt("sms.backup", stopReply("2"))
			wantRequests(p, "login", "first-stopped", deliverytest.Working)
		},
		"an operator's suppression blocks both hops, and a redrive skips the stopped one": func(p *deliverytest.ProviderPair) {
			restartWithRoute(p, secondHopNumber)
			wantRequests(p, "login", "before", deliverytest.Working, "main")
			p.PostReceipt("sms.second", stopReply("1"))
			added := p.Suppress(notifier.Suppression{Address: notifier.Address{Value: phone}, By: "ann"})
			id := wantRequests(p, "login", "blocked", deliverytest.Working)
			p.Unsuppress(added.ID)

			n, err := p.Engine.Notification(p.T.Context(), "default", id)
			if err != nil {
				p.T.Fatal(err)
			}
			for hop, want := range []notifier.SuppressionCause{"", notifier.CauseStop} {
				details, err := p.Engine.Inspect(p.T.Context(), "default", &n.Deliveries[hop])
				if err != nil || details.Cause != want {
					p.T.Errorf("hop %d: the dashboard gets the cause %q and %v, want %q", hop+1, details.Cause, err, want)
				}
			}
			p.Main.Set(deliverytest.Rejecting)
			if _, _, err := p.Engine.Redrive(p.T.Context(), "default", notifier.Redrive{ID: n.Deliveries[0].ID, By: "ann"}); err != nil {
				p.T.Fatal(err)
			}
			p.Sleep(3 * time.Second)
			p.WantLog("blocked:main")

			// An identical suppression takes over the one that lists the STOP.
			p.Suppress(notifier.Suppression{Address: notifier.Address{Value: phone}, Channel: notifier.ChannelSMS, Type: "login", Cause: notifier.CauseStop, By: "ann"})
			wantRequests(p, "login", "taken-over", deliverytest.Working)
		},
	} {
		deliverytest.RunPair(t, name, test)
	}
}
