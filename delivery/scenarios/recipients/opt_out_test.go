package recipients

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

const phone = "+15555550100"

var refusedAfterStop = deliverytest.Behavior{Result: channels.Result{Outcome: notifier.OutcomeInvalidAddress,
	Reason: notifier.ReasonInvalidAddress, Cause: notifier.CauseStop}}

func lateRefusal(id notifier.DeliveryID) notifier.Receipt {
	return notifier.Receipt{Delivery: id, State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress, Cause: notifier.CauseStop,
		ProviderStatus: "failed 21610", ProviderID: "m-1"}
}

func addTextTypes(policies map[string]string) {
	policies["text2"] = policies["text"]
	policies["text_code"] = strings.Replace(policies["text"], "required: true", "required: true, code: true", 1)
}

func withOptOutTypes(c *delivery.Config, policies map[string]string) {
	addTextTypes(policies)
	policies["backup_text"] = strings.Replace(policies["text"], "sms}", "sms, account: backup}", 1)
	policies["login"] = strings.Replace(policies["send_first"], "required: true", "required: true, code: true", 1)
	policies["code"] = policies["login"] + "sign_in: false\n"
	policies["reset"] = policies["send_first"] + "ignore_unsubscribes: true\n"
	policies["text_reset"] = policies["text"] + "ignore_unsubscribes: true\n"
	policies["digest"] = policies["send_first"] + "unsubscribe: true\n"
	c.PublicURL, c.LinkSecret = publicURL, c.Ledger.Database().(*deliverytest.FaultyLedger).LinkSecret()
}

func stopReply(sid string) notifier.Receipt {
	return notifier.Receipt{OptOut: true, Address: phone, ProviderID: sid}
}

func startReply(sid string) notifier.Receipt {
	return notifier.Receipt{OptIn: true, Address: phone, ProviderID: sid}
}

// wantBlocked checks the active suppressions of the tenants default and bank, such as "default/text:stop".
func wantBlocked(p *deliverytest.ProviderPair, want string) {
	p.T.Helper()
	var got []string
	for _, tenant := range []string{"bank", "default"} {
		list, err := p.Engine.Suppressions(p.T.Context(), notifier.SuppressionFilter{Tenant: tenant, Limit: 100})
		if err != nil {
			p.T.Fatal(err)
		}
		for _, s := range list {
			got = append(got, tenant+"/"+s.Type+":"+string(s.Cause))
		}
	}
	if slices.Sort(got); strings.Join(got, " ") != want {
		p.T.Errorf("got the suppressions %q, want %q", got, want)
	}
}

func TestOptOut_Stop(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(*deliverytest.ProviderPair){
		"covers the account's tenants and types until its START": func(p *deliverytest.ProviderPair) {
			other := deliverytest.PairMessage("text", "d")
			other.Tenant = "bank"
			for _, req := range []notifier.Request{deliverytest.PairMessage("text", "a"),
				deliverytest.PairMessage("text2", "b"), deliverytest.PairMessage("backup_text", "c"), other} {
				p.Submit(req)
			}
			p.Suppress(notifier.Suppression{Address: notifier.Address{Value: phone}, Channel: notifier.ChannelSMS, Type: "bulk_route", Cause: notifier.CauseStop, By: "ann"})
			p.PostReceipt("sms.main", stopReply("1"))
			p.PostReceipt("sms.backup", startReply("2"))
			wantBlocked(p, "bank/text:stop default/bulk_route:stop default/text2:stop default/text:stop")
			p.PostReceipt("sms.main", startReply("3"))
			wantBlocked(p, "default/bulk_route:stop")
		},
		"a retry does not undo a later reply": func(p *deliverytest.ProviderPair) {
			p.Main.Set(refusedAfterStop)
			p.Submit(deliverytest.PairMessage("text", "a"))
			p.PostReceipt("sms.main", stopReply("1"), startReply("2"), startReply("3"), stopReply("1"))
			wantBlocked(p, "")
			p.PostReceipt("sms.main", stopReply("4"), startReply("2"), startReply("3"))
			wantBlocked(p, "default/text:stop")
		},
		"belongs to the backup that sent the SMS": func(p *deliverytest.ProviderPair) {
			p.Engine.ForceFailover(notifier.ChannelSMS, "main", true)
			p.Submit(deliverytest.PairMessage("text", "a"))
			p.Backup.Set(refusedAfterStop)
			p.Submit(deliverytest.PairMessage("text2", "b"))
			p.PostReceipt("sms.backup", stopReply("1"))
			p.PostReceipt("sms.main", startReply("2"))
			wantBlocked(p, "default/text2:stop default/text:stop")
			p.PostReceipt("sms.backup", startReply("3"))
			wantBlocked(p, "")
		},
		"matches the other spelling of a number": func(p *deliverytest.ProviderPair) {
			req := deliverytest.PairMessage("text", "a")
			req.To[notifier.ChannelSMS][0].Value = "+525555550100"
			p.Submit(req)
			p.PostReceipt("sms.main", notifier.Receipt{OptOut: true, Address: "+5215555550100", ProviderID: "1"})
			wantBlocked(p, "default/text:stop")
			p.PostReceipt("sms.main", notifier.Receipt{OptIn: true, Address: "+5215555550100", ProviderID: "2"})
			wantBlocked(p, "")
		},
		"from a Brazilian mobile without its ninth digit blocks both forms until a START": func(p *deliverytest.ProviderPair) {
			const short, long = "+554188880142", "+5541988880142"
			sendTo := func(key, number string) notifier.ID {
				req := deliverytest.PairMessage("text", key)
				req.To[notifier.ChannelSMS][0].Value = number
				return p.Submit(req)
			}
			p.PostReceipt("sms.main", notifier.Receipt{OptOut: true, Address: short, ProviderID: "1"})
			p.WantTimeline(sendTo("a", long), "suppressed suppression:")
			p.WantTimeline(sendTo("b", short), "suppressed suppression:")
			p.PostReceipt("sms.main", notifier.Receipt{OptIn: true, Address: long, ProviderID: "2"})
			wantBlocked(p, "")
			sendTo("c", short)
			p.WantLog("c:main")
		},
		"an earlier release's suppression belongs to the account of its delivery": func(p *deliverytest.ProviderPair) {
			stored := notifier.DeliveryID{Notification: p.Submit(deliverytest.PairMessage("text", "a"))}
			for typ, id := range map[string]notifier.DeliveryID{"text": stored, "text2": {Notification: notifier.ID{1}}} {
				storeSuppression(p, notifier.Suppression{Address: notifier.Address{Value: phone}, Channel: notifier.ChannelSMS, Type: typ, Cause: notifier.CauseStop,
					By: notifier.ByProvider, Evidence: "400 21610; " + id.String() + ", attempt 1", Origin: notifier.SuppressionOrigin{Delivery: id, Refusal: true}})
			}
			p.PostReceipt("sms.backup", startReply("1"))
			wantBlocked(p, "default/text2:stop default/text:stop")
			p.PostReceipt("sms.main", startReply("2"))
			wantBlocked(p, "default/text2:stop")
		},
		"holds without a stored SMS, also on the backup": func(p *deliverytest.ProviderPair) {
			p.PostReceipt("sms.main", stopReply("1"))
			p.WantTimeline(p.Submit(deliverytest.PairMessage("text", "a")), "suppressed suppression:")
			p.Submit(deliverytest.PairMessage("backup_text", "b"))
			p.Engine.ForceFailover(notifier.ChannelSMS, "main", true)
			p.WantTimeline(p.Submit(deliverytest.PairMessage("text2", "c")), "suppressed suppression:")
			p.WantLog("b:backup")
			wantBlocked(p, "default/text2:stop default/text:stop")
		},
		"a reply that the provider did not recognize spares codes, also on the backup": func(p *deliverytest.ProviderPair) {
			p.Submit(deliverytest.PairMessage("text_code", "a"))
			p.PostReceipt("sms.main", notifier.Receipt{OptOut: true, SparesCodes: true, Address: phone, ProviderID: "1"})
			p.Submit(deliverytest.PairMessage("text", "b"))
			p.Engine.ForceFailover(notifier.ChannelSMS, "main", true)
			p.Submit(deliverytest.PairMessage("text_code", "c"))
			p.WantLog("a:main c:backup")
		},
		"even an informal one blocks a type that ignores unsubscribes": func(p *deliverytest.ProviderPair) {
			p.PostReceipt("sms.main", notifier.Receipt{OptOut: true, SparesCodes: true, Address: phone, ProviderID: "1"})
			p.WantTimeline(p.Submit(deliverytest.PairMessage("text_reset", "a")), "suppressed suppression:")
		},
		"a START ends a suppression that it missed": func(p *deliverytest.ProviderPair) {
			began := time.Now()
			p.Sleep(time.Second)
			p.PostReceipt("sms.main", startReply("1"))
			storeSuppression(p, notifier.Suppression{Address: notifier.Address{Value: phone}, Channel: notifier.ChannelSMS, Type: "text", Cause: notifier.CauseStop,
				By: notifier.ByProvider, Since: began, Origin: notifier.SuppressionOrigin{Account: "main", Refusal: true}})
			p.WantTimeline(p.Submit(deliverytest.PairMessage("text", "a")), "sent: sent@main")
			wantBlocked(p, "")
		},
		"a refusal after a START suppresses, but not one from before it": func(p *deliverytest.ProviderPair) {
			before := p.Submit(deliverytest.PairMessage("text", "a"))
			p.PostReceipt("sms.main", startReply("1"))
			after := p.Submit(deliverytest.PairMessage("text2", "b"))
			p.PostReceipt("sms.main", lateRefusal(notifier.DeliveryID{Notification: before}), lateRefusal(notifier.DeliveryID{Notification: after}))
			wantBlocked(p, "default/text2:stop")
		},
		"a failure receipt has the cause": func(p *deliverytest.ProviderPair) {
			id := p.Submit(deliverytest.PairMessage("text", "a"))
			p.PostReceipt("sms.main", lateRefusal(notifier.DeliveryID{Notification: id}))
			if d := p.ReadStored(id); d.Reason != notifier.ReasonInvalidAddress || d.Cause != notifier.CauseStop || d.Receipts[0].ProviderStatus != "failed 21610" {
				p.T.Errorf("got %+v, want invalid_address with the cause stop and the provider's status", d)
			}
			p.PostReceipt("sms.main", startReply("1"))
			wantBlocked(p, "")
		},
	} {
		deliverytest.RunPair(t, name, test, withOptOutTypes)
	}
}

func TestOptOut_Unsubscribe(t *testing.T) {
	t.Parallel()
	const ann = "ann@example.com"
	send := func(p *deliverytest.ProviderPair, typ, key string) notifier.DeliveryID {
		req := deliverytest.PairMessage(typ, key)
		req.To[notifier.ChannelEmail][0].Value = ann
		return notifier.DeliveryID{Notification: p.Submit(req)}
	}
	unsubscribe := func(id notifier.DeliveryID) notifier.Receipt {
		return notifier.Receipt{OptOut: true, Delivery: id, Address: ann, List: "news", At: time.Now()}
	}
	for name, test := range map[string]func(*deliverytest.ProviderPair){
		"keeps other types from the backup, except codes": func(p *deliverytest.ProviderPair) {
			p.PostReceipt("email.main", unsubscribe(send(p, "claim_first", "a")))
			p.Engine.ForceFailover(notifier.ChannelEmail, "main", true)
			p.WantTimeline(send(p, "claim_first", "b").Notification, "suppressed suppression:")
			send(p, "send_first", "c")
			send(p, "code", "d")
			p.WantLog("a:main d:backup")
			p.Engine.ForceFailover(notifier.ChannelEmail, "main", false)
			p.Sleep(time.Minute)
			p.WantLog("c:main")
		},
		"an import blocks even codes, unless they ignore unsubscribes": func(p *deliverytest.ProviderPair) {
			p.Suppress(notifier.Suppression{Address: notifier.Address{Value: ann}, Cause: notifier.CauseUnsubscribe, By: "import"})
			send(p, "code", "a")
			send(p, "reset", "b")
			p.WantLog("b:main")
		},
		"an import does not block a sign-in type": func(p *deliverytest.ProviderPair) {
			p.Suppress(notifier.Suppression{Address: notifier.Address{Value: ann}, Cause: notifier.CauseUnsubscribe, By: "import"})
			send(p, "login", "a")
			p.WantLog("a:main")
		},
		"a type that ignores unsubscribes counts as a code": func(p *deliverytest.ProviderPair) {
			p.PostReceipt("email.main", unsubscribe(send(p, "reset", "a")), unsubscribe(send(p, "digest", "b")))
			p.Engine.ForceFailover(notifier.ChannelEmail, "main", true)
			send(p, "reset", "c")
			p.WantLog("a:main b:main c:backup")
		},
		"our own link does not keep other types from the backup": func(p *deliverytest.ProviderPair) {
			p.Suppress(notifier.Suppression{Address: notifier.Address{Value: ann}, Type: "digest", Cause: notifier.CauseUnsubscribe, By: notifier.ByRecipient})
			p.Engine.ForceFailover(notifier.ChannelEmail, "main", true)
			send(p, "send_first", "a")
			p.WantLog("a:backup")
		},
		"spares a code, another account's email and a forwarded copy": func(p *deliverytest.ProviderPair) {
			p.PostReceipt("email.main", unsubscribe(send(p, "code", "a")))
			r := unsubscribe(send(p, "claim_first", "b"))
			p.PostReceipt("email.backup", r)
			r.Address = "bob@example.com"
			p.PostReceipt("email.main", r)
			wantBlocked(p, "")
		},
		"ends with a later resubscribe to the same list": func(p *deliverytest.ProviderPair) {
			r := unsubscribe(send(p, "claim_first", "a"))
			p.PostReceipt("email.main", r)
			p.PostReceipt("email.main", notifier.Receipt{OptIn: true, Address: ann, List: "news", At: r.At.Add(-time.Second)},
				notifier.Receipt{OptIn: true, Address: ann, List: "offers", At: r.At}, notifier.Receipt{OptIn: true, List: "news", At: r.At})
			wantBlocked(p, "default/claim_first:unsubscribe")
			p.PostReceipt("email.main", notifier.Receipt{OptIn: true, Address: ann, List: "news", At: r.At.Add(time.Second)})
			p.PostReceipt("email.main", r)
			wantBlocked(p, "")
		},
		"a late event does not undo a later one": func(p *deliverytest.ProviderPair) {
			r := unsubscribe(send(p, "claim_first", "a"))
			resubscribe := notifier.Receipt{OptIn: true, Address: ann, List: "news", At: r.At.Add(time.Second)}
			p.PostReceipt("email.main", resubscribe)
			p.PostReceipt("email.main", r)
			wantBlocked(p, "")
			for _, r.At = range []time.Time{r.At.Add(2 * time.Second), r.At.Add(4 * time.Second)} {
				p.PostReceipt("email.main", r)
			}
			resubscribe.At = r.At.Add(-time.Second)
			p.PostReceipt("email.main", resubscribe)
			wantBlocked(p, "default/claim_first:unsubscribe")
		},
		"belongs to one tenant": func(p *deliverytest.ProviderPair) {
			req := deliverytest.PairMessage("digest", "b")
			req.Tenant, req.To[notifier.ChannelEmail][0].Value = "bank", ann
			own, other := send(p, "digest", "a"), notifier.DeliveryID{Notification: p.Submit(req)}
			p.PostReceipt("email.main", unsubscribe(notifier.DeliveryID{}))
			wantBlocked(p, "")
			for _, id := range []notifier.DeliveryID{own, other} {
				p.Sleep(time.Second)
				p.PostReceipt("email.main", unsubscribe(id))
			}
			p.PostReceipt("email.main", notifier.Receipt{OptIn: true, Address: ann, List: "news", At: time.Now().Add(time.Second)})
			wantBlocked(p, "bank/digest:unsubscribe default/digest:unsubscribe")
			p.PostReceipt("email.main", notifier.Receipt{OptIn: true, Delivery: own, Address: ann, List: "news", At: time.Now().Add(2 * time.Second)})
			wantBlocked(p, "bank/digest:unsubscribe")
		},
		"without a stored email, keeps only the types with links from the backup": func(p *deliverytest.ProviderPair) {
			p.PostReceipt("email.main", unsubscribe(notifier.DeliveryID{}))
			p.Engine.ForceFailover(notifier.ChannelEmail, "main", true)
			send(p, "digest", "a")
			send(p, "send_first", "b")
			p.WantLog("b:backup")
		},
		"ignores another group than the email's own": func(p *deliverytest.ProviderPair) {
			r := unsubscribe(send(p, "claim_first", "shipping"))
			r.Groups = "offers"
			p.PostReceipt("email.main", r)
			wantBlocked(p, "")
			r.Groups, r.At = "offers shipping", r.At.Add(time.Second)
			p.PostReceipt("email.main", r)
			wantBlocked(p, "default/claim_first:unsubscribe")
		},
		"a group that was left from another email does not fail over": func(p *deliverytest.ProviderPair) {
			r := unsubscribe(send(p, "claim_first", "shipping"))
			p.Engine.ForceFailover(notifier.ChannelEmail, "main", true)
			send(p, "send_first", "offers-1")
			r.Groups = "offers"
			p.PostReceipt("email.main", r)
			send(p, "send_first", "offers-2")
			send(p, "send_first", "receipt")
			p.WantLog("shipping:main offers-1:backup receipt:backup")
		},
		"ends topic by topic, even after erasure": func(p *deliverytest.ProviderPair) {
			p.PostReceipt("email.main", unsubscribe(send(p, "claim_first", "shipping")), unsubscribe(send(p, "send_first", "offers")))
			if _, err := p.Engine.Forget(p.T.Context(), notifier.Selection{Tenant: "default", Filter: notifier.Filter{Recipient: "u_1"}}, "ann"); err != nil {
				p.T.Fatal(err)
			}
			p.PostReceipt("email.main", notifier.Receipt{OptIn: true, Address: ann, List: "news", Groups: "tips shipping", At: time.Now().Add(time.Second)})
			wantBlocked(p, "default/send_first:unsubscribe")
		},
		"an earlier release's suppression has the topic of its email": func(p *deliverytest.ProviderPair) {
			for typ, topic := range map[string]string{"claim_first": "shipping", "send_first": "offers"} {
				storeSuppression(p, notifier.Suppression{Address: notifier.Address{Value: ann}, Channel: notifier.ChannelEmail, Type: typ, Cause: notifier.CauseUnsubscribe,
					By: notifier.ByProvider, Origin: notifier.SuppressionOrigin{Delivery: send(p, typ, topic), Account: "main", List: "news"}})
			}
			p.PostReceipt("email.main", notifier.Receipt{OptIn: true, Address: ann, List: "news", Groups: "shipping", At: time.Now().Add(time.Second)})
			wantBlocked(p, "default/send_first:unsubscribe")
		},
		"a hard bounce without IDs belongs to the account's last email before it": func(p *deliverytest.ProviderPair) {
			first, last := send(p, "claim_first", "a"), send(p, "claim_first", "b")
			bounce := notifier.Receipt{Address: ann, State: notifier.StateRejected, Reason: notifier.ReasonInvalidAddress, At: time.Now()}
			p.Sleep(time.Minute)
			later := send(p, "claim_first", "c")
			p.PostReceipt("email.backup", bounce)
			wantBlocked(p, "")
			p.PostReceipt("email.main", bounce, bounce)
			wantBlocked(p, "default/:invalid_address")
			for id, want := range map[notifier.DeliveryID]notifier.State{first: notifier.StateSent, last: notifier.StateRejected, later: notifier.StateSent} {
				if got := p.ReadStored(id.Notification).State; got != want {
					p.T.Errorf("%v: got %s, want %s", id, got, want)
				}
			}
		},
		"finds its email by the provider's ID, or else covers the types with links": func(p *deliverytest.ProviderPair) {
			send(p, "digest", "a")
			send(p, "claim_first", "b")
			p.PostReceipt("email.main", unsubscribe(notifier.DeliveryID{Notification: notifier.ID{1}}))
			wantBlocked(p, "default/digest:unsubscribe")
			p.PostReceipt("email.main", notifier.Receipt{OptOut: true, Address: ann, ProviderID: "m-1"})
			wantBlocked(p, "default/claim_first:unsubscribe default/digest:unsubscribe")
		},
	} {
		deliverytest.RunPair(t, name, test, withOptOutTypes)
	}
}

func TestAuditLog(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	deliverytest.RunPair(t, "one format without addresses", func(p *deliverytest.ProviderPair) {
		// The name has a letter that IDs lack, so that no random ID in the log contains it.
		const why = "asked by yuki@example.com"
		ctx, must := p.T.Context(), func(err error) {
			p.T.Helper()
			if err != nil {
				p.T.Fatal(err)
			}
		}
		p.Main.Set(deliverytest.LosingReply)
		id := notifier.DeliveryID{Notification: p.Submit(deliverytest.PairMessage("claim_first", "a"))}
		pause := p.Pause(notifier.Pause{Tenant: "default", By: "ann", Why: why})
		_, _, err := p.Engine.Resolve(ctx, "default", notifier.Resolution{ID: id, Force: true, By: "ann", Why: why})
		must(err)
		_, _, err = p.Engine.Redrive(ctx, "default", notifier.Redrive{ID: id, By: "ann", Why: why})
		must(err)
		_, err = p.Engine.CancelAll(ctx, notifier.Selection{Tenant: "default"}, notifier.Cancellation{Reason: notifier.ReasonOperator, By: "ann", Why: why})
		must(err)
		_, err = p.Engine.Resume(pause.ID, "ann", why)
		must(err)
		s := p.Suppress(notifier.Suppression{Recipient: "yuki@example.com", By: "ann", Evidence: why})
		_, err = p.Engine.Unsuppress("default", s.ID, "ann", why)
		must(err)
		_, err = p.Engine.SuppressAll(notifier.Suppression{Tenant: "default", By: "ann", Evidence: why}, []string{"yuki@example.com"})
		must(err)
		_, err = p.Engine.Forget(ctx, notifier.Selection{Tenant: "default", Filter: notifier.Filter{Recipient: "yuki@example.com"}}, "ann")
		must(err)
		p.Stop()

		var actions []string
		for line := range bytes.Lines(log.Bytes()) {
			var r struct{ Msg, Action, Tenant, Target, By, Why string }
			if must(json.Unmarshal(line, &r)); r.Msg != "audit" {
				continue
			}
			actions = append(actions, r.Action)
			if r.Tenant != "default" || r.By != "ann" || r.Action != "forget" && (r.Why != "asked by …" || r.Target == "" && r.Action != "import") {
				p.T.Errorf("got the incomplete record %s", line)
			}
		}
		if d := cmp.Diff(strings.Fields("pause resolve redrive cancel resume suppress unsuppress import forget"), actions); d != "" {
			p.T.Errorf("actions (-want +got):\n%s", d)
		}
		if strings.Contains(log.String(), "yuki") {
			p.T.Errorf("the log contains an address:\n%s", &log)
		}
	}, func(c *delivery.Config, _ map[string]string) { c.Log = slog.New(slog.NewJSONHandler(&log, nil)) })
}

// storeSuppression writes to the ledger, because the engine does not let its callers set an origin.
func storeSuppression(p *deliverytest.ProviderPair, s notifier.Suppression) {
	p.T.Helper()
	s.Tenant = "default"
	if _, err := p.Ledger.Suppress(p.T.Context(), s); err != nil {
		p.T.Fatal(err)
	}
}
