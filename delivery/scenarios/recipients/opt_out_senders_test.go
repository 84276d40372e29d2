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

// smsAccount describes an SMS account.
type smsAccount struct {
	name, from, backup string
}

type numberedProvider struct {
	*deliverytest.PairProvider
	account smsAccount
}

func (p numberedProvider) ReplySender() (string, bool) { return p.account.from, false }

// pinType adds a copy of an SMS type that names its account.
func pinType(policies map[string]string, name, like, account string) {
	policies[name] = strings.Replace(policies[like], "sms}", "sms, account: "+account+"}", 1)
}

// restartWith restarts the engine with other SMS accounts. The first sends the types of addTextTypes. Each further
// one, unless it is named backup, sends a type with its own name.
func restartWith(p *deliverytest.ProviderPair, accounts ...smsAccount) {
	p.Stop()
	p.World = deliverytest.OpenWorld(p.T, p.Path, p.Install, func(c *delivery.Config, policies map[string]string) {
		clear(c.Accounts[notifier.ChannelSMS])
		for i, a := range accounts {
			provider := p.Main
			switch {
			case a.name == "backup":
				provider = p.Backup
			case i > 0:
				provider = &deliverytest.PairProvider{Pair: p, Name: a.name, Behaves: deliverytest.Working}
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
func sendEach(p *deliverytest.ProviderPair, prefix string, types ...string) {
	p.T.Helper()
	for _, typ := range types {
		p.Submit(deliverytest.PairMessage(typ, prefix+typ))
	}
}

// sentTo returns a reply that a number other than the account's received.
func sentTo(number string, reply notifier.Receipt) notifier.Receipt {
	reply.OtherNumber = number
	return reply
}

func TestOptOut_Senders(t *testing.T) {
	t.Parallel()
	const usual, spare = "+15005550006", "+15005550007"
	primary := smsAccount{name: "main", from: usual, backup: "backup"}
	backup := smsAccount{name: "backup", from: spare}
	marketing := smsAccount{name: "marketing", from: spare}
	failOver := func(p *deliverytest.ProviderPair, on bool) { p.Engine.ForceFailover(notifier.ChannelSMS, "main", on) }
	for name, test := range map[string]func(*deliverytest.ProviderPair){
		"a STOP to a standby blocks everything but codes": func(p *deliverytest.ProviderPair) {
			restartWith(p, primary, backup)
			p.PostReceipt("sms.backup", stopReply("1"))
			p.PostReceipt("sms.main", startReply("2"))
			sendEach(p, "", "text", "text_code")
			p.WantLog("text_code:main")
			p.PostReceipt("sms.backup", startReply("3"))
			sendEach(p, "next-", "text")
			p.WantLog("next-text:main")
		},
		"a STOP to a backup with its own messages blocks only what it sent": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: usual, backup: "marketing"}, marketing)
			failOver(p, true)
			sendEach(p, "first-", "text")
			failOver(p, false)
			p.PostReceipt("sms.marketing", stopReply("1"))
			sendEach(p, "", "text", "text2", "marketing")
			p.WantLog("first-text:marketing text2:main")
		},
		"a backup that shares another account's number is no standby": func(p *deliverytest.ProviderPair) {
			restartWith(p, primary, backup, marketing)
			failOver(p, true)
			sendEach(p, "first-", "text")
			failOver(p, false)
			p.PostReceipt("sms.marketing", stopReply("1"))
			sendEach(p, "", "text", "text2")
			p.WantLog("first-text:backup text2:main")
		},
		"accounts with one number share replies": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: spare}, marketing)
			p.PostReceipt("sms.marketing", stopReply("1"))
			code := deliverytest.PairMessage("text_code", "code")
			code.Tenant = "bank"
			p.Submit(code)
			sendEach(p, "", "marketing")
			wantBlocked(p, "bank/text_code:stop default/marketing:stop")
			p.PostReceipt("sms.main", startReply("2"))
			sendEach(p, "next-", "text_code", "marketing")
			p.WantLog("next-text_code:main next-marketing:marketing")
		},
		"replies survive renames": func(p *deliverytest.ProviderPair) {
			restartWith(p, primary, backup)
			p.PostReceipt("sms.main", stopReply("1"))
			sendEach(p, "", "text_code")
			restartWith(p, smsAccount{name: "twilio", from: usual})
			sendEach(p, "", "text")
			p.PostReceipt("sms.twilio", startReply("2"))
			restartWith(p, smsAccount{name: "us", from: usual})
			sendEach(p, "next-", "text", "text_code")
			p.WantLog("next-text:main next-text_code:main")
		},
		"a STOP follows its account to a new number": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: usual})
			p.PostReceipt("sms.main", stopReply("1"))
			restartWith(p, smsAccount{name: "main", from: spare})
			sendEach(p, "", "text")
			p.PostReceipt("sms.main", startReply("2"))
			sendEach(p, "next-", "text")
			p.WantLog("next-text:main")
		},
		"a STOP to an account's former number applies to the account": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: usual})
			restartWith(p, smsAccount{name: "main", from: spare})
			p.PostReceipt("sms.main", sentTo(usual, stopReply("1")))
			sendEach(p, "", "text")
			p.WantLog("")
			p.PostReceipt("sms.main", sentTo(usual, startReply("2")))
			sendEach(p, "next-", "text")
			p.WantLog("next-text:main")
		},
		"a START to a former number does not end a STOP to the current one": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: usual})
			restartWith(p, smsAccount{name: "main", from: spare})
			p.PostReceipt("sms.main", stopReply("1"))
			p.PostReceipt("sms.main", sentTo(usual, startReply("2")))
			sendEach(p, "", "text")
			p.WantLog("")
		},
		"a START to a former number applies if the STOP to the current one has ended": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: usual})
			restartWith(p, smsAccount{name: "main", from: spare})
			p.PostReceipt("sms.main", stopReply("1"))
			p.PostReceipt("sms.main", startReply("2"))
			p.PostReceipt("sms.main", sentTo(usual, stopReply("3")))
			p.PostReceipt("sms.main", sentTo(usual, startReply("4")))
			sendEach(p, "", "text")
			p.WantLog("text:main")
		},
		"a STOP to an account's former messaging service applies to the account": func(p *deliverytest.ProviderPair) {
			const service = "MG0000000000000000000000000000000A"
			restartWith(p, smsAccount{name: "main", from: service})
			restartWith(p, smsAccount{name: "main", from: spare})
			reply := sentTo(usual, stopReply("1"))
			reply.OtherService = "MG0000000000000000000000000000000a"
			p.PostReceipt("sms.main", reply)
			sendEach(p, "", "text")
			p.WantLog("")
		},
		"a STOP to a number that the account never had is ignored": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: usual})
			p.PostReceipt("sms.main", sentTo(spare, stopReply("1")))
			sendEach(p, "", "text")
			p.WantLog("text:main")
		},
		"a former number belongs to the account that has it now": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: spare})
			restartWith(p, smsAccount{name: "main", from: usual}, marketing)
			p.PostReceipt("sms.main", sentTo(spare, stopReply("1")))
			sendEach(p, "", "text")
			p.WantLog("text:main")
		},
		"a STOP outlasts a new name and number, except for short-lived secrets": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: usual})
			sendEach(p, "first-", "text")
			p.PostReceipt("sms.main", stopReply("1"))
			restartWith(p, smsAccount{name: "shop", from: spare})
			sendEach(p, "", "text", "text2", "text_code", "text_link", "text_balance")
			p.WantLog("first-text:main text_code:main text_link:main")
			wantBlocked(p, "default/text2:stop default/text:stop default/text_balance:stop")
			p.PostReceipt("sms.shop", startReply("2"))
			wantBlocked(p, "")
			sendEach(p, "next-", "text", "text2")
			p.WantLog("next-text:main next-text2:main")
		},
		"a STOP to a removed account blocks no other tenant": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: usual}, marketing)
			offer := deliverytest.PairMessage("marketing", "offer")
			offer.Tenant = "bank"
			p.Submit(offer)
			p.PostReceipt("sms.marketing", stopReply("1"))
			restartWith(p, smsAccount{name: "main", from: usual})
			sendEach(p, "", "text")
			p.WantLog("offer:marketing text:main")
			wantBlocked(p, "bank/marketing:stop")
		},
		"a STOP to a renamed account blocks no other number": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: usual}, marketing)
			sendEach(p, "first-", "marketing")
			p.PostReceipt("sms.marketing", stopReply("1"))
			restartWith(p, smsAccount{name: "main", from: usual}, smsAccount{name: "offers", from: spare})
			sendEach(p, "", "text", "offers")
			p.WantLog("first-marketing:marketing text:main")
		},
		"a START to another number does not end a STOP to a former one": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: usual}, marketing)
			sendEach(p, "first-", "text")
			p.PostReceipt("sms.main", stopReply("1"))
			restartWith(p, smsAccount{name: "shop", from: "+15005550008"}, marketing)
			p.PostReceipt("sms.marketing", startReply("2"))
			sendEach(p, "", "text", "text2", "marketing")
			p.WantLog("first-text:main marketing:marketing")
		},
		"an operator can lift a STOP to a former number for one type": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: usual})
			sendEach(p, "first-", "text")
			p.PostReceipt("sms.main", stopReply("1"))
			restartWith(p, smsAccount{name: "shop", from: spare})
			sendEach(p, "", "text2")
			unsuppressType(p.World, "text2")
			sendEach(p, "next-", "text", "text2")
			p.WantLog("first-text:main next-text2:main")
		},
		"a START does not follow its account to a stopped number": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: usual}, marketing)
			p.PostReceipt("sms.marketing", stopReply("1"))
			p.PostReceipt("sms.main", startReply("2"))
			restartWith(p, smsAccount{name: "main", from: spare}, marketing)
			sendEach(p, "", "text", "marketing")
			p.WantLog("")
		},
		"a STOP that was stored without a number has its account's": func(p *deliverytest.ProviderPair) {
			p.PostReceipt("sms.main", stopReply("1"))
			restartWith(p, smsAccount{name: "main", from: spare}, marketing)
			sendEach(p, "", "marketing")
			p.WantLog("")
		},
		"a provider is offered codes after a refusal, and its backup is not": func(p *deliverytest.ProviderPair) {
			restartWith(p, primary, backup)
			p.Main.Set(refusedAfterStop)
			sendEach(p, "", "text", "text_code")
			p.Main.Set(deliverytest.Working)
			sendEach(p, "next-", "text", "text_code")
			p.WantLog("text:main text_code:main next-text_code:main")
			failOver(p, true)
			sendEach(p, "held-", "text_code")
			p.WantLog("")
			failOver(p, false)
			p.Sleep(time.Minute)
			p.WantLog("held-text_code:main")
		},
		"a backup is offered codes after its own refusal": func(p *deliverytest.ProviderPair) {
			restartWith(p, primary, backup)
			failOver(p, true)
			p.Backup.Set(refusedAfterStop)
			sendEach(p, "", "text_code")
			sendEach(p, "next-", "text_code")
			p.WantLog("text_code:backup next-text_code:backup")
		},
		"a STOP that arrives after a refusal blocks codes": func(p *deliverytest.ProviderPair) {
			restartWith(p, primary, backup)
			p.Main.Set(refusedAfterStop)
			sendEach(p, "", "text_code")
			p.Main.Set(deliverytest.Working)
			p.PostReceipt("sms.main", stopReply("1"))
			sendEach(p, "stopped-", "text_code")
			p.PostReceipt("sms.main", startReply("2"))
			sendEach(p, "started-", "text_code")
			p.WantLog("text_code:main started-text_code:main")
		},
		"a refusal does not hide a STOP to the backup that sent a code": func(p *deliverytest.ProviderPair) {
			restartWith(p, primary, backup)
			failOver(p, true)
			sendEach(p, "first-", "text_code")
			failOver(p, false)
			p.Main.Set(refusedAfterStop)
			sendEach(p, "refused-", "text_code")
			p.Main.Set(deliverytest.Working)
			p.PostReceipt("sms.backup", stopReply("1"))
			sendEach(p, "stopped-", "text_code")
			p.PostReceipt("sms.backup", startReply("2"))
			sendEach(p, "started-", "text_code")
			p.WantLog("first-text_code:backup refused-text_code:main started-text_code:main")
		},
		"a refusal that a START missed does not hide a STOP to the backup": func(p *deliverytest.ProviderPair) {
			restartWith(p, smsAccount{name: "main", from: usual, backup: "marketing"}, marketing)
			failOver(p, true)
			sendEach(p, "first-", "text")
			failOver(p, false)
			p.Main.Set(refusedAfterStop)
			sendEach(p, "refused-", "text")
			p.Main.Set(deliverytest.Working)
			refusals, err := p.Engine.Suppressions(p.T.Context(), notifier.SuppressionFilter{Tenant: "default", Limit: 2})
			if err != nil || len(refusals) != 1 {
				p.T.Fatalf("got %v, %v, want one suppression", refusals, err)
			}
			p.Sleep(time.Second)
			p.PostReceipt("sms.main", startReply("1"))
			// Store the refusal again, as if it had been committed just after the START.
			if _, err := p.Ledger.Suppress(p.T.Context(), refusals[0]); err != nil {
				p.T.Fatal(err)
			}
			p.PostReceipt("sms.marketing", stopReply("2"))
			sendEach(p, "stopped-", "text")
			p.Sleep(time.Minute)
			p.WantLog("first-text:marketing refused-text:main")
		},
		"a START to the backup does not end the primary's refusal": func(p *deliverytest.ProviderPair) {
			restartWith(p, primary, backup)
			failOver(p, true)
			sendEach(p, "first-", "text")
			failOver(p, false)
			p.Main.Set(refusedAfterStop)
			sendEach(p, "refused-", "text")
			p.PostReceipt("sms.backup", stopReply("1"))
			p.PostReceipt("sms.backup", startReply("2"))
			sendEach(p, "next-", "text")
			p.WantLog("first-text:backup refused-text:main")
		},
		"a refusal neither hides another suppression nor prevents a redrive": func(p *deliverytest.ProviderPair) {
			restartWith(p, primary, backup)
			p.Main.Set(refusedAfterStop)
			sendEach(p, "", "text_code")
			p.WantLog("text_code:main")
			for _, cause := range []notifier.SuppressionCause{notifier.CauseOperator, notifier.CauseStop} {
				s := p.Suppress(notifier.Suppression{Recipient: "u_1", Cause: cause, By: "ann"})
				id := p.Submit(deliverytest.PairMessage("text_code", string(cause)))
				p.WantTimeline(id, "suppressed suppression:")
				if _, err := p.Engine.Unsuppress("default", s.ID, "ann", "asked"); err != nil {
					p.T.Fatal(err)
				}
				redrive := notifier.Redrive{ID: notifier.DeliveryID{Notification: id}, By: "ann", Why: "asked"}
				if _, _, err := p.Engine.Redrive(p.T.Context(), "default", redrive); err != nil {
					p.T.Fatal(err)
				}
				p.Sleep(time.Second)
				p.WantLog(string(cause) + ":main")
			}
		},
	} {
		deliverytest.RunPair(t, name, test)
	}
}
