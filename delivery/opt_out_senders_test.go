package delivery_test

import (
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
)

// smsAccount describes an SMS account.
type smsAccount struct {
	name, from, backup string
}

type numberedProvider struct {
	*pairProvider
	account smsAccount
}

func (p numberedProvider) ReplySender() (string, bool) { return p.account.from, false }

// pinType adds a copy of an SMS type that names its account.
func pinType(policies map[string]string, name, like, account string) {
	policies[name] = strings.Replace(policies[like], "sms}", "sms, account: "+account+"}", 1)
}

// restartWith restarts the engine with other SMS accounts. The first sends the types of addTextTypes. Each further
// one, unless it is named backup, sends a type with its own name.
func (p *providerPair) restartWith(accounts ...smsAccount) {
	p.stop()
	p.world = openWorld(p.t, p.path, p.install, func(c *delivery.Config, policies map[string]string) {
		clear(c.Accounts[notifier.ChannelSMS])
		for i, a := range accounts {
			provider := p.main
			switch {
			case a.name == "backup":
				provider = p.backup
			case i > 0:
				provider = &pairProvider{pair: p, name: a.name, behaves: working}
				pinType(policies, a.name, "text", a.name)
			}
			c.Accounts[notifier.ChannelSMS][a.name] = delivery.Account{Channel: numberedProvider{provider, a}, Failover: channels.FailoverConfig{To: a.backup}}
		}
		pinType(policies, "text", "text", accounts[0].name)
		addTextTypes(policies)
		policies["text_link"] = secretPolicy("sms, account: "+accounts[0].name, "1h")
		policies["text_balance"] = secretPolicy("sms, account: "+accounts[0].name, "24h")
	})
}

// sendEach sends one message of each type. The keys are the prefix followed by the type.
func (p *providerPair) sendEach(prefix string, types ...string) {
	p.t.Helper()
	for _, typ := range types {
		p.send(pairMessage(typ, prefix+typ))
	}
}

func TestOptOut_Senders(t *testing.T) {
	t.Parallel()
	const usual, spare = "+15005550006", "+15005550007"
	primary := smsAccount{name: "main", from: usual, backup: "backup"}
	backup := smsAccount{name: "backup", from: spare}
	marketing := smsAccount{name: "marketing", from: spare}
	failOver := func(p *providerPair, on bool) { p.engine.ForceFailover(notifier.ChannelSMS, "main", on) }
	for name, test := range map[string]func(*providerPair){
		"a STOP to a standby blocks everything but codes": func(p *providerPair) {
			p.restartWith(primary, backup)
			p.postReceipt("sms.backup", stopReply("1"))
			p.postReceipt("sms.main", startReply("2"))
			p.sendEach("", "text", "text_code")
			p.wantLog("text_code:main")
			p.postReceipt("sms.backup", startReply("3"))
			p.sendEach("next-", "text")
			p.wantLog("next-text:main")
		},
		"a STOP to a backup with its own messages blocks only what it sent": func(p *providerPair) {
			p.restartWith(smsAccount{name: "main", from: usual, backup: "marketing"}, marketing)
			failOver(p, true)
			p.sendEach("first-", "text")
			failOver(p, false)
			p.postReceipt("sms.marketing", stopReply("1"))
			p.sendEach("", "text", "text2", "marketing")
			p.wantLog("first-text:marketing text2:main")
		},
		"a backup that shares another account's number is no standby": func(p *providerPair) {
			p.restartWith(primary, backup, marketing)
			failOver(p, true)
			p.sendEach("first-", "text")
			failOver(p, false)
			p.postReceipt("sms.marketing", stopReply("1"))
			p.sendEach("", "text", "text2")
			p.wantLog("first-text:backup text2:main")
		},
		"accounts with one number share replies": func(p *providerPair) {
			p.restartWith(smsAccount{name: "main", from: spare}, marketing)
			p.postReceipt("sms.marketing", stopReply("1"))
			code := pairMessage("text_code", "code")
			code.Tenant = "bank"
			p.send(code)
			p.sendEach("", "marketing")
			p.wantBlocked("bank/text_code:stop default/marketing:stop")
			p.postReceipt("sms.main", startReply("2"))
			p.sendEach("next-", "text_code", "marketing")
			p.wantLog("next-text_code:main next-marketing:marketing")
		},
		"replies survive renames": func(p *providerPair) {
			p.restartWith(primary, backup)
			p.postReceipt("sms.main", stopReply("1"))
			p.sendEach("", "text_code")
			p.restartWith(smsAccount{name: "twilio", from: usual})
			p.sendEach("", "text")
			p.postReceipt("sms.twilio", startReply("2"))
			p.restartWith(smsAccount{name: "us", from: usual})
			p.sendEach("next-", "text", "text_code")
			p.wantLog("next-text:main next-text_code:main")
		},
		"a STOP follows its account to a new number": func(p *providerPair) {
			p.restartWith(smsAccount{name: "main", from: usual})
			p.postReceipt("sms.main", stopReply("1"))
			p.restartWith(smsAccount{name: "main", from: spare})
			p.sendEach("", "text")
			p.postReceipt("sms.main", startReply("2"))
			p.sendEach("next-", "text")
			p.wantLog("next-text:main")
		},
		"a STOP outlasts a new name and number, except for short-lived secrets": func(p *providerPair) {
			p.restartWith(smsAccount{name: "main", from: usual})
			p.sendEach("first-", "text")
			p.postReceipt("sms.main", stopReply("1"))
			p.restartWith(smsAccount{name: "shop", from: spare})
			p.sendEach("", "text", "text2", "text_code", "text_link", "text_balance")
			p.wantLog("first-text:main text_code:main text_link:main")
			p.wantBlocked("default/text2:stop default/text:stop default/text_balance:stop")
			p.postReceipt("sms.shop", startReply("2"))
			p.wantBlocked("")
			p.sendEach("next-", "text", "text2")
			p.wantLog("next-text:main next-text2:main")
		},
		"a STOP to a removed account blocks no other tenant": func(p *providerPair) {
			p.restartWith(smsAccount{name: "main", from: usual}, marketing)
			offer := pairMessage("marketing", "offer")
			offer.Tenant = "bank"
			p.send(offer)
			p.postReceipt("sms.marketing", stopReply("1"))
			p.restartWith(smsAccount{name: "main", from: usual})
			p.sendEach("", "text")
			p.wantLog("offer:marketing text:main")
			p.wantBlocked("bank/marketing:stop")
		},
		"a STOP to a renamed account blocks no other number": func(p *providerPair) {
			p.restartWith(smsAccount{name: "main", from: usual}, marketing)
			p.sendEach("first-", "marketing")
			p.postReceipt("sms.marketing", stopReply("1"))
			p.restartWith(smsAccount{name: "main", from: usual}, smsAccount{name: "offers", from: spare})
			p.sendEach("", "text", "offers")
			p.wantLog("first-marketing:marketing text:main")
		},
		"a START to another number does not end a STOP to a former one": func(p *providerPair) {
			p.restartWith(smsAccount{name: "main", from: usual}, marketing)
			p.sendEach("first-", "text")
			p.postReceipt("sms.main", stopReply("1"))
			p.restartWith(smsAccount{name: "shop", from: "+15005550008"}, marketing)
			p.postReceipt("sms.marketing", startReply("2"))
			p.sendEach("", "text", "text2", "marketing")
			p.wantLog("first-text:main marketing:marketing")
		},
		"an operator can lift a STOP to a former number for one type": func(p *providerPair) {
			p.restartWith(smsAccount{name: "main", from: usual})
			p.sendEach("first-", "text")
			p.postReceipt("sms.main", stopReply("1"))
			p.restartWith(smsAccount{name: "shop", from: spare})
			p.sendEach("", "text2")
			p.unsuppressType("text2")
			p.sendEach("next-", "text", "text2")
			p.wantLog("first-text:main next-text2:main")
		},
		"a START does not follow its account to a stopped number": func(p *providerPair) {
			p.restartWith(smsAccount{name: "main", from: usual}, marketing)
			p.postReceipt("sms.marketing", stopReply("1"))
			p.postReceipt("sms.main", startReply("2"))
			p.restartWith(smsAccount{name: "main", from: spare}, marketing)
			p.sendEach("", "text", "marketing")
			p.wantLog("")
		},
		"a STOP that was stored without a number has its account's": func(p *providerPair) {
			p.postReceipt("sms.main", stopReply("1"))
			p.restartWith(smsAccount{name: "main", from: spare}, marketing)
			p.sendEach("", "marketing")
			p.wantLog("")
		},
		"a provider is offered codes after a refusal, and its backup is not": func(p *providerPair) {
			p.restartWith(primary, backup)
			p.main.set(refusedAfterStop)
			p.sendEach("", "text", "text_code")
			p.main.set(working)
			p.sendEach("next-", "text", "text_code")
			p.wantLog("text:main text_code:main next-text_code:main")
			failOver(p, true)
			p.sendEach("held-", "text_code")
			p.wantLog("")
			failOver(p, false)
			p.sleep(time.Minute)
			p.wantLog("held-text_code:main")
		},
		"a backup is offered codes after its own refusal": func(p *providerPair) {
			p.restartWith(primary, backup)
			failOver(p, true)
			p.backup.set(refusedAfterStop)
			p.sendEach("", "text_code")
			p.sendEach("next-", "text_code")
			p.wantLog("text_code:backup next-text_code:backup")
		},
		"a STOP that arrives after a refusal blocks codes": func(p *providerPair) {
			p.restartWith(primary, backup)
			p.main.set(refusedAfterStop)
			p.sendEach("", "text_code")
			p.main.set(working)
			p.postReceipt("sms.main", stopReply("1"))
			p.sendEach("stopped-", "text_code")
			p.postReceipt("sms.main", startReply("2"))
			p.sendEach("started-", "text_code")
			p.wantLog("text_code:main started-text_code:main")
		},
		"a refusal does not hide a STOP to the backup that sent a code": func(p *providerPair) {
			p.restartWith(primary, backup)
			failOver(p, true)
			p.sendEach("first-", "text_code")
			failOver(p, false)
			p.main.set(refusedAfterStop)
			p.sendEach("refused-", "text_code")
			p.main.set(working)
			p.postReceipt("sms.backup", stopReply("1"))
			p.sendEach("stopped-", "text_code")
			p.postReceipt("sms.backup", startReply("2"))
			p.sendEach("started-", "text_code")
			p.wantLog("first-text_code:backup refused-text_code:main started-text_code:main")
		},
		"a refusal that a START missed does not hide a STOP to the backup": func(p *providerPair) {
			p.restartWith(smsAccount{name: "main", from: usual, backup: "marketing"}, marketing)
			failOver(p, true)
			p.sendEach("first-", "text")
			failOver(p, false)
			p.main.set(refusedAfterStop)
			p.sendEach("refused-", "text")
			p.main.set(working)
			refusals, err := p.engine.Suppressions(p.t.Context(), notifier.SuppressionFilter{Tenant: "default", Limit: 2})
			if err != nil || len(refusals) != 1 {
				p.t.Fatalf("got %v, %v, want one suppression", refusals, err)
			}
			p.sleep(time.Second)
			p.postReceipt("sms.main", startReply("1"))
			// Store the refusal again, as if it had been committed just after the START.
			if _, err := p.ledger.Suppress(p.t.Context(), refusals[0]); err != nil {
				p.t.Fatal(err)
			}
			p.postReceipt("sms.marketing", stopReply("2"))
			p.sendEach("stopped-", "text")
			p.sleep(time.Minute)
			p.wantLog("first-text:marketing refused-text:main")
		},
		"a START to the backup does not end the primary's refusal": func(p *providerPair) {
			p.restartWith(primary, backup)
			failOver(p, true)
			p.sendEach("first-", "text")
			failOver(p, false)
			p.main.set(refusedAfterStop)
			p.sendEach("refused-", "text")
			p.postReceipt("sms.backup", stopReply("1"))
			p.postReceipt("sms.backup", startReply("2"))
			p.sendEach("next-", "text")
			p.wantLog("first-text:backup refused-text:main")
		},
		"a refusal neither hides another suppression nor prevents a redrive": func(p *providerPair) {
			p.restartWith(primary, backup)
			p.main.set(refusedAfterStop)
			p.sendEach("", "text_code")
			p.wantLog("text_code:main")
			for _, cause := range []notifier.SuppressionCause{notifier.CauseOperator, notifier.CauseStop} {
				s := p.suppress(notifier.Suppression{Recipient: "u_1", Cause: cause, By: "ann"})
				id := p.send(pairMessage("text_code", string(cause)))
				p.wantTimeline(id, "suppressed suppression:")
				if _, err := p.engine.Unsuppress("default", s.ID, "ann", "asked"); err != nil {
					p.t.Fatal(err)
				}
				redrive := notifier.Redrive{ID: notifier.DeliveryID{Notification: id}, By: "ann", Why: "asked"}
				if _, _, err := p.engine.Redrive(p.t.Context(), "default", redrive); err != nil {
					p.t.Fatal(err)
				}
				p.sleep(time.Second)
				p.wantLog(string(cause) + ":main")
			}
		},
	} {
		runPair(t, name, test)
	}
}
