package delivery_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/rates"
)

// providerPair is the providers of the accounts email.main and email.backup, with one log. main fails over to backup.
type providerPair struct {
	*world
	main, backup *pairProvider

	mu  sync.Mutex
	log []pairRequest
}

type pairRequest struct {
	key, account string
	arrived      bool
}

// behavior is how a provider responds, and whether the message reaches the recipient.
type behavior struct {
	channels.Result
	arrives bool
}

var (
	working     = behavior{channels.Result{Outcome: notifier.OutcomeSent, ProviderID: "m-1"}, true}
	unreachable = behavior{Result: channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonUnreachable}}
	erroring    = behavior{Result: channels.Result{Reason: notifier.ReasonProviderError}}
	losingReply = behavior{channels.Result{Reason: notifier.ReasonReplyLost}, true}
	rejecting   = behavior{Result: channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonBadContent}}
)

func throttling(d time.Duration) behavior {
	return behavior{Result: channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AccountWide: true, RetryAfter: d}}
}

type pairProvider struct {
	receiptProvider
	pair    *providerPair
	name    string
	behaves behavior
}

func newProviderPair() *providerPair {
	p := &providerPair{}
	p.main, p.backup = &pairProvider{pair: p, name: "main", behaves: working}, &pairProvider{pair: p, name: "backup", behaves: working}
	return p
}

func (a *pairProvider) set(b behavior) {
	a.pair.mu.Lock()
	defer a.pair.mu.Unlock()
	a.behaves = b
}

func (a *pairProvider) Send(_ context.Context, c *channels.Call) channels.Result {
	if c.Guard.Pass() != nil {
		return newResult(notifier.OutcomeNotSent, notifier.ReasonGate)
	}
	a.pair.mu.Lock()
	defer a.pair.mu.Unlock()
	a.pair.log = append(a.pair.log, pairRequest{c.Delivery.Key, a.name, a.behaves.arrives})
	return a.behaves.Result
}

func (a *pairProvider) Lookup(_ context.Context, d *notifier.Delivery, _ time.Time) (channels.Found, error) {
	return channels.Found{Sent: slices.Contains(a.pair.requests(), pairRequest{d.Key, a.name, true})}, nil
}

func (a *pairProvider) KeyWindow() (time.Duration, string) { return 24 * time.Hour, a.name }

// CheckAddress and CheckCall make the backup less capable than the primary.
func (a *pairProvider) CheckAddress(address notifier.Address) error {
	if a.name == "backup" && address.Role == notifier.RoleTo {
		return errors.New("unsupported role")
	}
	return nil
}

func (a *pairProvider) CheckCall(c *channels.Call) error {
	if a.name == "backup" && c.Attachments != nil && len((*c.Attachments)[0].Content) > 3 {
		return errors.New("too large")
	}
	return nil
}

func (a *pairProvider) Close() error { return nil }

func (p *providerPair) requests() []pairRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.log)
}

const pairProbe = time.Minute

// install adds the accounts for email and SMS, and policies that name no account.
func (p *providerPair) install(c *delivery.Config, policies map[string]string) {
	for _, ch := range []notifier.Channel{notifier.ChannelEmail, notifier.ChannelSMS} {
		c.Kinds[ch] = fakeKind{ch}
		c.Accounts[ch] = map[string]delivery.Account{
			"main":   {Channel: p.main, Breaker: delivery.Breaker{After: 1, Probe: pairProbe}, Failover: channels.FailoverConfig{To: "backup"}},
			"backup": {Channel: p.backup, Breaker: delivery.Breaker{After: 5, Probe: pairProbe}},
		}
	}
	c.Rates = rates.NewMemory()
	const common = "expires_after: 1h\ndata: {n: {required: true}}\nretry: {initial: 20s, factor: 1, max: 20s, max_unknown: 2}\n"
	const email = common + "channels: [{channel: email}]\n"
	for _, order := range []string{"claim_first", "send_first"} {
		policies[order] = "order: " + order + "\n" + email
		policies[order+"_lookup"] = "order: " + order + "\nunknown: lookup\n" + email
	}
	policies["keyed"] = "order: send_first\nunknown: resend_keyed\n" + email
	policies["files"] = "order: send_first\nattachments: {max_bytes: 1000}\n" + email
	policies["direct"] = "order: send_first\n" + common + "channels: [{channel: email, account: backup}]\n"
	policies["text"] = "order: send_first\n" + common + "channels: [{channel: sms}]\n"
	policies["bulk_route"] = "order: send_first\npriority: bulk\nroute: first\n" + common + "channels: [{channel: email, give_up_after: 2s}, {channel: sms}]\n"
}

// withEmailAccount changes an account that providerPair.install has added.
func withEmailAccount(name string, change func(*delivery.Account)) option {
	return func(c *delivery.Config, _ map[string]string) {
		a := c.Accounts[notifier.ChannelEmail][name]
		change(&a)
		c.Accounts[notifier.ChannelEmail][name] = a
	}
}

var forced = withEmailAccount("main", func(a *delivery.Account) { a.Failover.Force = true })

// runPair runs a subtest on a fake clock.
func runPair(t *testing.T, name string, test func(*providerPair), opts ...option) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			p := newProviderPair()
			p.world = newWorld(t, append([]option{p.install}, opts...)...)
			test(p)
		})
	})
}

// startOn runs an engine on l in real time.
func (p *providerPair) startOn(t *testing.T, l checkedLedger, sole bool, opts ...option) *world {
	w := &world{t: t}
	w.engine, _, w.stop = startEngine(t, l, sole, append([]option{p.install}, opts...)...)
	t.Cleanup(w.stop)
	return w
}

func pairMessage(typ, key string) notifier.Request {
	req := newRequest(typ, key)
	req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelEmail: {{Value: key + "@example.com"}}, notifier.ChannelSMS: {{Value: "+15555550100"}}}
	return req
}

// send accepts a request and lets one second pass.
func (p *providerPair) send(req notifier.Request) notifier.ID {
	p.t.Helper()
	defer p.sleep(time.Second)
	return p.accept(req).ID
}

func (p *providerPair) sleep(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// wantLog checks the requests since the previous check, such as "a:main a:backup".
func (p *providerPair) wantLog(want string) {
	p.t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	var got []string
	for _, r := range p.log {
		got = append(got, r.key+":"+r.account)
	}
	if p.log = nil; strings.Join(got, " ") != want {
		p.t.Errorf("got the requests %q, want %q", got, want)
	}
}

// timeline describes a notification's first delivery, such as "sent: not_sent@main sent@backup".
func (w *world) timeline(id notifier.ID) string {
	w.t.Helper()
	n, err := w.engine.Notification(w.t.Context(), "default", id)
	if err != nil {
		w.t.Fatal(err)
	}
	d := n.Deliveries[0]
	text := strings.TrimSpace(fmt.Sprint(d.State, " ", d.Reason)) + ":"
	for _, a := range d.Attempts {
		text += " " + a.Outcome + "@" + a.Account
	}
	return text
}

func (w *world) wantTimeline(id notifier.ID, want string) {
	w.t.Helper()
	if got := w.timeline(id); got != want {
		w.t.Errorf("got %q, want %q", got, want)
	}
}
