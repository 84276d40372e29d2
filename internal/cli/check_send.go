package cli

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/ingress/calls"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/text/phrase"
)

// testSendTimeout limits one test message.
const testSendTimeout = time.Minute

// livePlan is what "check -live" does.
type livePlan struct {
	// account limits the check to the accounts with this name, which may include the channel. It is "" for all accounts.
	account string
	// to holds the addresses of the test messages.
	to map[notifier.Channel][]notifier.Address
}

func (l *livePlan) includes(of config.Channel, name string) bool {
	return l.account == "" || l.account == name || l.account == string(of.Kind.Channel())+"."+name
}

// sendsThrough reports whether an account gets the test messages of its channel. A customer's own account does only if it
// is named.
func (l *livePlan) sendsThrough(of config.Channel, name string) bool {
	return l.includes(of, name) && (l.account != "" || of.Allows(calls.DefaultTenant, name))
}

// newLivePlan validates the flags against the project, so that a typo sends nothing.
func newLivePlan(pr *config.Project, account string, to *toFlag) (*livePlan, error) {
	l := &livePlan{account: account, to: map[notifier.Channel][]notifier.Address{}}
	hasAccount := account == ""
	for _, of := range pr.Channels.All() {
		ch, names := of.Kind.Channel(), of.AccountNames()
		hasAccount = hasAccount || slices.ContainsFunc(names, func(name string) bool { return l.includes(of, name) })
		for _, given := range to.to[string(ch)] {
			a, err := decodeAddress(ch, given)
			if err == nil {
				err = of.Kind.CheckAddress(a)
			}
			switch {
			case err != nil:
				return nil, usageErrorf("check: -to %s: %v", ch, err)
			case !slices.ContainsFunc(names, func(name string) bool { return l.sendsThrough(of, name) }):
				return nil, usageErrorf("check: -to %s: no %[1]s account matches -account or serves the tenant default; accounts: [%s]", ch, phrase.List(names))
			case !pr.Allowlist.Allows(ch, a):
				return nil, &checkFailedError{fmt.Sprintf("check: -to %s: the allowlist blocks %s, so nothing was sent; add the address to \"only\" in %s", ch, a, pr.Source)}
			}
			if !slices.Contains(l.to[ch], a) {
				l.to[ch] = append(l.to[ch], a)
			}
		}
	}
	if !hasAccount {
		return nil, usageErrorf("check: -account: %s has no account %q; name one such as email.main", pr.Source, account)
	}
	return l, nil
}

// decodeAddress converts a value of toFlag.
func decodeAddress(ch notifier.Channel, given any) (a notifier.Address, err error) {
	text, err := json.Marshal(given)
	if err != nil {
		return a, err
	}
	var fields map[string]any
	if err := json.Unmarshal(text, &fields); err != nil {
		return a, err
	}
	a.Value, _ = fields[channeltable.Rows[ch].Address.Value].(string)
	err = json.Unmarshal(text, &a)
	return a, err
}

// testFields returns the fixed test message for a channel. It names the account, so that the reader can tell which arrived.
func testFields(ch notifier.Channel, account string) map[string]any {
	const title = "Test from notifier"
	text := "This is a test message from notifier, sent through the account " + account + "."
	switch ch {
	case notifier.ChannelEmail:
		return map[string]any{"subject": title + " (" + account + ")", "text": text}
	case notifier.ChannelSMS:
		return map[string]any{"text": text}
	case notifier.ChannelWebhook:
		return map[string]any{"body": map[string]any{"type": "notifier.test", "text": text}}
	case notifier.ChannelAPNs, notifier.ChannelFCM, notifier.ChannelWebPush, notifier.ChannelExpo:
	}
	return map[string]any{"title": title, "body": text}
}

// sendTestMessage makes one attempt, outside the ledger.
func sendTestMessage(ctx context.Context, of config.Channel, name string, to notifier.Address) accountResult {
	channel, now, key := of.Kind.Channel(), time.Now(), rand.Text()
	d := &notifier.Delivery{
		Tenant: calls.DefaultTenant, Key: key, Type: "notifier_test", Recipient: "test", Order: notifier.OrderClaimFirst, Address: to,
		Lane:       notifier.Lane{Channel: channel, Account: name, Priority: notifier.PriorityNormal},
		EffectKey:  notifier.EffectKey(calls.DefaultTenant, key, channel, to.Value),
		AcceptedAt: now, SendAt: now, ExpiresAt: now.Add(time.Hour), Terms: notifier.Terms{SendTimeout: testSendTimeout},
	}
	d.CollapseID = d.EffectKey
	d.ID.Notification = notifier.NewID(now, 0, [8]byte([]byte(key)))
	ch, err := of.Accounts[name].Open()
	if err != nil {
		return accountResult{Message: err.Error()}
	}
	defer ch.Close()
	if checker, ok := ch.(channels.AddressChecker); ok {
		err = checker.CheckAddress(to)
	}
	if err == nil {
		d.Content, err = of.Kind.Prepare(testFields(channel, string(channel)+"."+name))
	}
	if err != nil {
		return accountResult{Message: fmt.Sprintf("test message to %s: %v", to, err)}
	}
	ctx, cancel := context.WithTimeout(ctx, testSendTimeout)
	defer cancel()
	res := ch.Send(ctx, &channels.Call{Delivery: d, Fence: 1, Guard: new(channels.Guard)})

	message := fmt.Sprintf("test message to %s: %s", to, res.Outcome)
	for _, detail := range [][2]string{{"reason", string(res.Reason)}, {"response", res.ProviderStatus}, {"message ID", res.ProviderID}} {
		if detail[1] != "" {
			message += "; " + detail[0] + ": " + phrase.Printable(detail[1])
		}
	}
	return accountResult{OK: res.Outcome == notifier.OutcomeSent, Message: message, ProviderID: res.ProviderID}
}
