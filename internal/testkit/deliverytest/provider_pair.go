package deliverytest

import (
	"bytes"
	"context"
	"errors"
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

// ProviderPair is the providers of the accounts email.main and email.backup, with one log. main fails over to backup.
type ProviderPair struct {
	*World
	Main, Backup *PairProvider

	Mu  sync.Mutex
	Log []PairRequest
}

// PairRequest is one request in a ProviderPair's log.
type PairRequest struct {
	Key, Account string
	Arrived      bool
}

// Behavior is how a provider responds, and whether the message reaches the recipient.
type Behavior struct {
	channels.Result
	Arrives bool
}

// These are the usual behaviors of a PairProvider.
var (
	Working     = Behavior{channels.Result{Outcome: notifier.OutcomeSent, ProviderID: "m-1"}, true}
	Unreachable = Behavior{Result: channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonUnreachable}}
	Erroring    = Behavior{Result: channels.Result{Reason: notifier.ReasonProviderError}}
	LosingReply = Behavior{channels.Result{Reason: notifier.ReasonReplyLost}, true}
	Rejecting   = Behavior{Result: channels.Result{Outcome: notifier.OutcomeRejected, Reason: notifier.ReasonBadContent}}
)

// Throttling returns the behavior of a provider that rate limits the whole account for d.
func Throttling(d time.Duration) Behavior {
	return Behavior{Result: channels.Result{Outcome: notifier.OutcomeNotSent, Reason: notifier.ReasonThrottled, AccountWide: true, RetryAfter: d}}
}

// PairProvider is one provider of a ProviderPair. It supports lookups, receipts and idempotency keys.
type PairProvider struct {
	ReceiptProvider
	Pair    *ProviderPair
	Name    string
	Behaves Behavior
}

// NewProviderPair returns two working providers without a World.
func NewProviderPair() *ProviderPair {
	p := &ProviderPair{}
	p.Main, p.Backup = &PairProvider{Pair: p, Name: "main", Behaves: Working}, &PairProvider{Pair: p, Name: "backup", Behaves: Working}
	return p
}

// Set changes how the provider responds.
func (a *PairProvider) Set(b Behavior) {
	a.Pair.Mu.Lock()
	defer a.Pair.Mu.Unlock()
	a.Behaves = b
}

func (a *PairProvider) Send(_ context.Context, c *channels.Call) channels.Result {
	if c.Guard.Pass() != nil {
		return NewResult(notifier.OutcomeNotSent, notifier.ReasonGate)
	}
	a.Pair.Mu.Lock()
	defer a.Pair.Mu.Unlock()
	a.Pair.Log = append(a.Pair.Log, PairRequest{c.Delivery.Key, a.Name, a.Behaves.Arrives})
	return a.Behaves.Result
}

func (a *PairProvider) Lookup(_ context.Context, d *notifier.Delivery, _ time.Time) (channels.Found, error) {
	return channels.Found{Sent: slices.Contains(a.Pair.Requests(), PairRequest{d.Key, a.Name, true})}, nil
}

func (a *PairProvider) KeyWindow() (time.Duration, string) { return 24 * time.Hour, a.Name }

// CheckAddress and CheckCall make the backup less capable than the primary.
func (a *PairProvider) CheckAddress(address notifier.Address) error {
	if a.Name == "backup" && address.Role == notifier.RoleTo {
		return errors.New("unsupported role")
	}
	return nil
}

func (a *PairProvider) CheckCall(c *channels.Call) error {
	if a.Name == "backup" && c.Attachments != nil && len((*c.Attachments)[0].Content) > 3 {
		return errors.New("too large")
	}
	return nil
}

func (a *PairProvider) Close() error { return nil }

// Requests returns a copy of the log.
func (p *ProviderPair) Requests() []PairRequest {
	p.Mu.Lock()
	defer p.Mu.Unlock()
	return slices.Clone(p.Log)
}

// PairProbe is the probe interval of a ProviderPair's circuit breakers.
const PairProbe = time.Minute

// Install adds the accounts for email and SMS, and policies that name no account.
func (p *ProviderPair) Install(c *delivery.Config, policies map[string]string) {
	for _, ch := range []notifier.Channel{notifier.ChannelEmail, notifier.ChannelSMS} {
		c.Kinds[ch] = FakeKind{ch}
		c.Accounts[ch] = map[string]delivery.Account{
			"main":   {Channel: p.Main, Breaker: delivery.Breaker{After: 1, Probe: PairProbe}, Failover: channels.FailoverConfig{To: "backup"}},
			"backup": {Channel: p.Backup, Breaker: delivery.Breaker{After: 5, Probe: PairProbe}},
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

// WithEmailAccount changes an account that ProviderPair.install has added.
func WithEmailAccount(name string, change func(*delivery.Account)) Option {
	return func(c *delivery.Config, _ map[string]string) {
		a := c.Accounts[notifier.ChannelEmail][name]
		change(&a)
		c.Accounts[notifier.ChannelEmail][name] = a
	}
}

// Forced is an Option that forces the failover of email.main.
var Forced = WithEmailAccount("main", func(a *delivery.Account) { a.Failover.Force = true })

// RunPair runs a subtest on a fake clock.
func RunPair(t *testing.T, name string, test func(*ProviderPair), opts ...Option) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			p := NewProviderPair()
			p.World = NewWorld(t, append([]Option{p.Install}, opts...)...)
			test(p)
		})
	})
}

// StartOn runs an engine on l in real time.
func (p *ProviderPair) StartOn(t *testing.T, l CheckedLedger, sole bool, opts ...Option) *World {
	w := &World{T: t}
	w.Engine, _, w.Stop = StartEngine(t, l, sole, append([]Option{p.Install}, opts...)...)
	t.Cleanup(w.Stop)
	return w
}

// Submit accepts a request and lets one second pass.
func (p *ProviderPair) Submit(req notifier.Request) notifier.ID {
	p.T.Helper()
	defer p.Sleep(time.Second)
	return p.Accept(req).ID
}

// Sleep lets d pass, and waits until the engine is idle.
func (p *ProviderPair) Sleep(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// WantLog checks the requests since the previous check, such as "a:main a:backup".
func (p *ProviderPair) WantLog(want string) {
	p.T.Helper()
	p.Mu.Lock()
	defer p.Mu.Unlock()
	var got []string
	for _, r := range p.Log {
		got = append(got, r.Key+":"+r.Account)
	}
	if p.Log = nil; strings.Join(got, " ") != want {
		p.T.Errorf("got the requests %q, want %q", got, want)
	}
}

// UnsubscribeGroups returns the topics that the email's subject, which is its key, mentions.
func (*PairProvider) UnsubscribeGroups(c notifier.Content) []string {
	return slices.DeleteFunc(slices.Clone(ModelTopics), func(topic string) bool { return !bytes.Contains(c, []byte(topic)) })
}

// ModelTopics lists the unsubscribe groups of a PairProvider.
var ModelTopics = []string{"shipping", "offers"}

// OutageProbe is a probe interval for tests that wait for many probes.
const OutageProbe = 5 * time.Second
