package delivery_test

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

const firstHopNumber, secondHopNumber = "+15005550006", "+15005550008"

// restartWithRoute adds the types login, which has a code, and alert, which has none. Both try the SMS account main, and
// then second, which sends from the given number. The backups of those accounts are backup and second_backup.
func (p *providerPair) restartWithRoute(secondNumber string) {
	p.stop()
	p.world = openWorld(p.t, p.path, p.install, func(c *delivery.Config, policies map[string]string) {
		add := func(provider *pairProvider, from, backup string) {
			c.Accounts[notifier.ChannelSMS][provider.name] = delivery.Account{
				Channel: numberedProvider{provider, smsAccount{from: from}}, Failover: channels.FailoverConfig{To: backup},
			}
		}
		add(p.main, firstHopNumber, "backup")
		add(p.backup, "+15005550007", "")
		add(&pairProvider{pair: p, name: "second", behaves: working}, secondNumber, "second_backup")
		add(&pairProvider{pair: p, name: "second_backup", behaves: working}, "+15005550009", "")
		const route = "route: first\nchannels: [{channel: sms, account: main, give_up_after: 5s}, {channel: sms, account: second}]"
		policies["alert"] = strings.Replace(policies["text"], "channels: [{channel: sms}]", route, 1)
		policies["login"] = strings.Replace(policies["alert"], "required: true", "required: true, code: true", 1)
	})
}

// wantRequests sends a message while the first hop behaves as given, and checks the accounts that it reaches.
func (p *providerPair) wantRequests(typ, key string, firstHop behavior, accounts ...string) notifier.ID {
	p.t.Helper()
	p.main.set(firstHop)
	id := p.send(pairMessage(typ, key))
	p.sleep(2 * time.Second)
	for i := range accounts {
		accounts[i] = key + ":" + accounts[i]
	}
	p.wantLog(strings.Join(accounts, " "))
	return id
}

func TestOptOut_Route(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*providerPair){
		"a STOP to the fallback blocks only the fallback, until its START": func(p *providerPair) {
			p.restartWithRoute(secondHopNumber)
			p.wantRequests("login", "before", working, "main")
			p.wantRequests("alert", "alert-before", working, "main")
			p.postReceipt("sms.second", stopReply("1"))
			p.wantBlocked("default/alert:stop default/login:stop")
			p.wantRequests("login", "stopped", working, "main")
			p.wantRequests("login", "stopped-rejected", rejecting, "main")
			p.wantRequests("alert", "no-code", working)
			p.postReceipt("sms.second", startReply("2"))
			p.wantRequests("login", "started", rejecting, "main", "second")
		},
		"a STOP to the first hop blocks both, whichever STOP came first": func(p *providerPair) {
			p.restartWithRoute(secondHopNumber)
			p.wantRequests("login", "before", working, "main")
			p.postReceipt("sms.second", stopReply("1"))
			p.postReceipt("sms.main", stopReply("2"))
			p.wantRequests("login", "both", working)
			p.postReceipt("sms.second", startReply("3"))
			p.wantRequests("login", "only-first", working)
			p.postReceipt("sms.second", stopReply("4"))
			p.wantRequests("login", "both-again", working)
			p.postReceipt("sms.main", startReply("5"))
			p.wantRequests("login", "only-second", rejecting, "main")
			p.wantRequests("login", "listed-again", working, "main")
		},
		"a STOP to a shared number blocks both hops": func(p *providerPair) {
			p.restartWithRoute(firstHopNumber)
			p.wantRequests("login", "before", working, "main")
			p.postReceipt("sms.second", stopReply("1"))
			p.wantRequests("login", "stopped", working)
		},
		"a STOP to a backup belongs to its primary's hop": func(p *providerPair) {
			p.restartWithRoute(secondHopNumber)
			p.engine.ForceFailover(notifier.ChannelSMS, "second", true)
			p.wantRequests("login", "before", rejecting, "main", "second_backup")
			p.engine.ForceFailover(notifier.ChannelSMS, "main", true)
			p.wantRequests("login", "failed-over", working, "backup")
			p.engine.ForceFailover(notifier.ChannelSMS, "main", false)
			p.postReceipt("sms.second_backup", stopReply("1"))
			p.wantRequests("login", "second-stopped", rejecting, "main")
			p.postReceipt("sms.backup", stopReply("2"))
			p.wantRequests("login", "first-stopped", working)
		},
		"an operator's suppression blocks both hops, and a redrive skips the stopped one": func(p *providerPair) {
			p.restartWithRoute(secondHopNumber)
			p.wantRequests("login", "before", working, "main")
			p.postReceipt("sms.second", stopReply("1"))
			added := p.suppress(notifier.Suppression{Address: notifier.Address{Value: phone}, By: "ann"})
			id := p.wantRequests("login", "blocked", working)
			p.unsuppress(added.ID)

			n, err := p.engine.Notification(p.t.Context(), "default", id)
			if err != nil {
				p.t.Fatal(err)
			}
			for hop, want := range []notifier.SuppressionCause{"", notifier.CauseStop} {
				details, err := p.engine.Inspect(p.t.Context(), "default", &n.Deliveries[hop])
				if err != nil || details.Cause != want {
					p.t.Errorf("hop %d: the dashboard gets the cause %q and %v, want %q", hop+1, details.Cause, err, want)
				}
			}
			p.main.set(rejecting)
			if _, _, err := p.engine.Redrive(p.t.Context(), "default", notifier.Redrive{ID: n.Deliveries[0].ID, By: "ann"}); err != nil {
				p.t.Fatal(err)
			}
			p.sleep(3 * time.Second)
			p.wantLog("blocked:main")

			// An identical suppression takes over the one that lists the STOP.
			p.suppress(notifier.Suppression{Address: notifier.Address{Value: phone}, Channel: notifier.ChannelSMS, Type: "login", Cause: notifier.CauseStop, By: "ann"})
			p.wantRequests("login", "taken-over", working)
		},
	} {
		runPair(t, name, test)
	}
}
