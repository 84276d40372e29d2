package operators

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/engine/rates"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// TestFeatures_Random combines routes, await_receipt, recipient, address and tenant caps, suppressions, receipts, copies,
// versions and their cancellations, erased secrets, rate limits, pauses, failover, restarts and operator actions.
// It judges each notification by the provider's log.
// The seed fixes the notifications and actions, but not how they interleave with attempts.
func TestFeatures_Random(t *testing.T) {
	t.Parallel()
	deliverytest.OnBothLedgers(t, func(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
		m := &featureMix{World: &deliverytest.World{T: t}, rand: rand.New(rand.NewPCG(*deliverytest.FeaturesSeed, 0)),
			store: l, sole: sole, byKey: map[string]*mixCase{}}
		m.sharedCaps = caps.NewMemory()
		m.restart()
		defer func() { m.Stop() }()
		for i := range 110 {
			m.submit(m.randomCase(i))
		}
		for i := range 40 {
			m.submit(m.randomReceiptCase(i))
		}
		versioned := m.submitVersionedCases()
		// The faults last longer than two hop deadlines, so that every route tries all its channels.
		for step := range 40 {
			m.postReceipts()
			if p := m.plots[m.rand.IntN(len(m.plots))]; step%4 == 0 {
				m.cancel(p)
			}
			if step%2 == 0 {
				m.cancelVersion(versioned[m.rand.IntN(len(versioned))])
			}
			if step == 15 {
				m.restart()
			}
			m.Engine.ForceFailover(notifier.ChannelEmail, "shop", step%6 < 3)
			time.Sleep(mixDeadline / 8)
		}
		m.withLock(func() { m.recovered = time.Now() })
		if m.resumes == 0 { // the number of attempts so far depends on the machine's speed
			m.exceedRunawayCap()
		}
		m.postReceiptsUntilEnded()
		for _, p := range m.plots {
			m.checkDelivered(p)
		}
		m.awaitErasure()
		for _, p := range versioned {
			if m.notification(p.id).State == notifier.StateRejected {
				m.cancelVersion(p) // its redrive must not be sent
			}
		}
		m.redriveFailures()
		for _, p := range m.plots {
			m.checkNothingExtra(p)
		}
		m.Stop()
		if m.resumes == 0 {
			t.Error("no cap paused its type")
		}
		for _, problem := range l.Check(context.Background()) {
			t.Errorf("ledger invariant: %s", problem)
		}
	})
}

const mixDeadline, mixLease = time.Second, 30 * time.Second

// mixRunawayLimit is the limit of the tenant cap that pauses a type.
const mixRunawayLimit = 30

// In these types, the email hop awaits a receipt. mixCode has a secret, and expires before the faults stop.
const mixReceiptFirst, mixReceiptSecond, mixCode = "receipt_first", "receipt_second", "code"

// fate is how the provider treats the messages to an address.
type fate string

const (
	fateHealthy      fate = "healthy"
	fateOutage       fate = "outage"       // sends nothing until the faults stop
	fateErrors       fate = "errors"       // inconclusive until the faults stop, so retries use up the cap
	fateLostReply    fate = "lost reply"   // arrives, and only a receipt confirms it
	fateBounce       fate = "bounce"       // accepted, and then reported as failed
	fateConfirmed    fate = "confirmed"    // accepted, and then reported as delivered
	fateDropped      fate = "dropped"      // accepted, but never arrives and gets no receipt
	fateRejected     fate = "rejected"     // rejected until the operator redrives it
	fateStop         fate = "stop"         // suppressed
	fateUnsubscribed fate = "unsubscribed" // suppressed
)

var mixChannels = []notifier.Channel{notifier.ChannelAPNs, notifier.ChannelFCM, notifier.ChannelEmail}

// mixEmail is the index of email in mixChannels.
const mixEmail = 2

// mixCase is one test notification, with an address on each of mixChannels, and the requests the provider got for it.
type mixCase struct {
	key, typ   string
	fates      [3]fate
	hops       [3]int
	bcc, fixes bool
	// version is that of the entity mixEntity, or 0.
	version   int64
	id        notifier.ID
	cancelled bool
	submitted time.Time
	requests  []mixRequest
	// forbidden holds checks for later provider requests. Each returns why a request is forbidden, or "".
	forbidden []func(mixRequest) string
}

type mixRequest struct {
	id                notifier.DeliveryID
	account           string
	at                time.Time
	hop               int
	isCopy, arrived   bool
	redriven, reports bool
	fate              fate
}

func (p *mixCase) String() string {
	return fmt.Sprintf("%s (%s, %v, bcc %t)", p.key, p.typ, p.fates, p.bcc)
}

func (p *mixCase) awaitsReceipt() bool {
	return p.typ == mixReceiptFirst || p.typ == mixReceiptSecond || p.typ == mixCode
}

// lastAllowedHop returns the first hop with an unsubscribe, or else the last hop.
func (p *mixCase) lastAllowedHop() int {
	last := slices.Max(p.hops[:])
	for i, f := range p.fates {
		if f == fateUnsubscribed {
			last = min(last, p.hops[i])
		}
	}
	return last
}

// hopsReached returns the hops on which the main recipient got the message.
func (p *mixCase) hopsReached() (hops []int) {
	for _, r := range p.requests {
		if r.arrived && !r.isCopy && !slices.Contains(hops, r.hop) {
			hops = append(hops, r.hop)
		}
	}
	return hops
}

// featureMix drives the engine in TestFeatures_Random, and acts as the provider of every account.
type featureMix struct {
	*deliverytest.World
	deliverytest.ReceiptProvider
	rand    *rand.Rand
	store   deliverytest.CheckedLedger
	sole    bool
	plots   []*mixCase
	resumes int
	// sharedCaps outlives a restart, as Redis does. Only a sole owner loads its caps from the ledger.
	sharedCaps *caps.Memory

	mu                  sync.Mutex
	byKey               map[string]*mixCase
	recovered, redriven time.Time
}

func (m *featureMix) withLock(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *featureMix) Close() error { return nil }

func (m *featureMix) restart() {
	if m.Stop != nil {
		m.Stop()
	}
	m.Engine, _, m.Stop = deliverytest.StartEngine(m.T, m.store, m.sole, func(c *delivery.Config, policies map[string]string) {
		common := fmt.Sprintf("expires_after: 1h\nlease: %s\nroute: first\ndata: {n: {required: true}}\ncaps: [{name: few, limit: 2, window: 1h},\n"+
			"  {name: address, scope: address, limit: 2, window: 1h}, {name: all, scope: tenant, limit: 5000, window: 1h},\n"+
			"  {name: runaway, scope: tenant, limit: %d, window: 1h, then: pause}]\n"+
			"retry: {initial: 300ms, factor: 1, max_attempts: 50, max_unknown: 5}\nchannels:\n", mixLease, mixRunawayLimit)
		hop := func(channel, account string) string {
			return fmt.Sprintf("- {channel: %s, account: %s, give_up_after: %s}\n", channel, account, mixDeadline)
		}
		const email = "- {channel: email}\n"
		clear(policies)
		for _, order := range []string{"send_first", "claim_first"} {
			head := "order: " + order + "\n"
			policies[order] = head + common + hop("apns", "shop") + hop("fcm", "shop") + email
			policies[order+"_shared"] = head + common + hop("apns", "shop") + "- {channel: fcm, same_hop: true}\n" + email
			policies[order+"_bulk"] = head + "priority: bulk\n" + common + hop("apns", "slow") + hop("fcm", "shop") + email
		}
		awaiting := fmt.Sprintf("- {channel: email, give_up_after: %s, await_receipt: true}\n", mixDeadline)
		const fcm = "- {channel: fcm, account: shop}\n"
		policies[mixReceiptFirst] = "order: send_first\n" + common + awaiting + hop("apns", "shop") + fcm
		policies[mixReceiptSecond] = "order: send_first\n" + common + hop("apns", "shop") + awaiting + fcm
		asCode := strings.NewReplacer("expires_after: 1h", "expires_after: 4s", "required: true", "required: true, secret: true")
		policies[mixCode] = asCode.Replace(policies[mixReceiptFirst])
		for _, ch := range mixChannels {
			c.Kinds[ch], c.Accounts[ch] = deliverytest.FakeKind{Name: ch}, map[string]delivery.Account{"shop": {Channel: m}}
		}
		c.Accounts[notifier.ChannelAPNs]["slow"], c.Drain = delivery.Account{Channel: m, MaxPerSecond: 4}, time.Minute
		c.Accounts[notifier.ChannelEmail] = map[string]delivery.Account{"shop": {Channel: m, Failover: channels.FailoverConfig{To: "backup"}}, "backup": {Channel: m}}
		c.Rates = rates.NewMemory()
		if !m.sole {
			c.Caps = m.sharedCaps
		}
	})
}

func (m *featureMix) randomCase(i int) *mixCase {
	p := &mixCase{key: deliverytest.NumberedKey(i), typ: "send_first", hops: [3]int{1, 2, 3}, bcc: m.rand.IntN(4) == 0, fixes: m.rand.IntN(8) == 0}
	if m.rand.IntN(3) == 0 {
		p.typ = "claim_first"
	}
	fates := []fate{fateHealthy, fateOutage, fateOutage, fateErrors, fateLostReply, fateBounce, fateRejected, fateRejected, fateStop, fateUnsubscribed}
	for j := range p.fates {
		p.fates[j] = fates[m.rand.IntN(len(fates))]
	}
	switch i % 11 { // combinations that chance would draw too rarely
	case 0:
		p.typ, p.fates = p.typ+"_bulk", [3]fate{fateHealthy, fateHealthy, fateHealthy}
	case 1:
		p.fates = [3]fate{fateRejected, fateRejected, fateRejected}
	case 2:
		p.fates[1], p.fates[2] = fateStop, fateStop
	case 3, 4:
		p.typ, p.hops = p.typ+"_shared", [3]int{1, 1, 2}
	}
	return p
}

// randomReceiptCase returns a notification whose email hop awaits a receipt.
func (m *featureMix) randomReceiptCase(i int) *mixCase {
	p := m.randomCase(len(m.plots))
	p.typ = []string{mixReceiptFirst, mixReceiptSecond, mixCode}[i%3]
	p.bcc = false // a type that falls back from email allows no copies
	p.hops = [3]int{2, 3, 1}
	if p.typ == mixReceiptSecond {
		p.hops = [3]int{1, 3, 2}
	}
	switch i % 4 {
	case 0:
		p.fates[mixEmail] = fateDropped
	case 1:
		p.fates[mixEmail] = fateConfirmed
	}
	if i%8 == 0 { // only a redrive can reach the recipient
		p.fates = [3]fate{fateRejected, fateRejected, fateDropped}
	}
	return p
}

// exceedRunawayCap submits more messages than the cap allows. They use the last hop, which has no deadline.
func (m *featureMix) exceedRunawayCap() {
	for range mixRunawayLimit + 1 {
		fates := [3]fate{fateRejected, fateRejected, fateHealthy}
		m.submit(&mixCase{key: deliverytest.NumberedKey(len(m.plots)), typ: "send_first", hops: [3]int{1, 2, 3}, fates: fates})
	}
}

func (m *featureMix) submit(p *mixCase) {
	req := deliverytest.NewRequest(p.typ, p.key)
	req.Recipient = p.key
	for i, ch := range mixChannels {
		address := notifier.Address{Value: fmt.Sprintf("%s.%s@example.com", p.key, ch)}
		req.To[ch] = []notifier.Address{address}
		if cause, ok := map[fate]notifier.SuppressionCause{fateStop: "stop", fateUnsubscribed: "unsubscribe"}[p.fates[i]]; ok {
			if _, err := m.store.Suppress(m.T.Context(), notifier.Suppression{Tenant: "default", Address: address, Cause: cause}); err != nil {
				m.T.Fatal(err)
			}
		}
	}
	if p.bcc {
		req.To[notifier.ChannelEmail] = append(req.To[notifier.ChannelEmail], notifier.Address{Value: "archive@example.com", Role: notifier.RoleBcc})
	}
	if p.version > 0 {
		req.Entity, req.Version = mixEntity, p.version
	}
	if p.fixes { // the notification corrects a cancelled one with the same version
		req.Entity, req.Version = "order", 1
		wrong := req
		wrong.Key, wrong.SendAt = "wrong-"+p.key, time.Now().Add(time.Minute)
		m.cancel(&mixCase{id: m.Accept(wrong).ID})
	}
	m.withLock(func() { m.byKey[p.key], m.plots = p, append(m.plots, p) })
	p.submitted = time.Now()
	p.id = m.Accept(req).ID
}

func (m *featureMix) Send(_ context.Context, c *channels.Call) (res channels.Result) {
	if c.Guard.Pass() != nil {
		return deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonGate)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	d, p := c.Delivery, m.byKey[c.Delivery.Key]
	i := slices.Index(mixChannels, d.Lane.Channel)
	r := mixRequest{id: d.ID, account: d.Lane.Account, at: time.Now(), hop: p.hops[i], fate: p.fates[i], isCopy: d.Address.Value == "archive@example.com", redriven: !m.redriven.IsZero()}
	res = channels.Result{Outcome: notifier.OutcomeSent, ProviderID: "m-1"}
	switch faulty := m.recovered.IsZero(); {
	case r.isCopy || r.redriven:
		r.arrived = true
	case r.fate == fateOutage && faulty:
		res = deliverytest.NewResult(notifier.OutcomeNotSent, notifier.ReasonUnreachable)
	case r.fate == fateErrors && faulty:
		res = deliverytest.LostReply
	case r.fate == fateLostReply:
		res, r.arrived, r.reports = channels.Result{Reason: notifier.ReasonReplyLost, RetryAfter: time.Minute}, true, true
	case r.fate == fateBounce:
		r.reports = true
	case r.fate == fateConfirmed:
		r.arrived = true
		r.reports = true
	case r.fate == fateDropped:
	case r.fate == fateRejected:
		res = deliverytest.NewResult(notifier.OutcomeRejected, notifier.ReasonBadContent)
	default:
		r.arrived = true
	}
	if len(d.Content) == 0 {
		m.T.Errorf("%v: hop %d was attempted without its content", p, r.hop)
	}
	for _, check := range p.forbidden {
		if cause := check(r); cause != "" {
			m.T.Errorf("%v: hop %d was attempted after %s", p, r.hop, cause)
		}
	}
	p.requests = append(p.requests, r)
	return res
}

func (m *featureMix) notification(id notifier.ID) *notifier.Notification {
	n, err := m.Engine.Notification(m.T.Context(), "default", id)
	if err != nil {
		m.T.Fatal(err)
	}
	return n
}

// forbidRequests fails the test on any later provider request for p, unless allowed returns true or the delivery is
// already in flight.
func (m *featureMix) forbidRequests(p *mixCase, cause string, allowed func(mixRequest) bool) {
	n := m.notification(p.id)
	m.withLock(func() {
		p.forbidden = append(p.forbidden, func(r mixRequest) string {
			if i := int(r.id.Ordinal); allowed(r) || i < len(n.Deliveries) && n.Deliveries[i].State == notifier.StateSending {
				return ""
			}
			return cause
		})
	})
}

func (m *featureMix) cancel(p *mixCase) {
	if _, err := m.Engine.Cancel(m.T.Context(), "default", p.id, notifier.Cancellation{Reason: notifier.ReasonCaller}); err != nil {
		m.T.Fatal(err)
	}
	p.cancelled = true
	m.forbidRequests(p, "a cancel", func(mixRequest) bool { return false })
}

// postReceipts posts each receipt twice, once its attempt is recorded. It reports whether any
// receipt was outstanding.
func (m *featureMix) postReceipts() (outstanding bool) {
	m.resumeCapPauses()
	for _, p := range m.plots {
		var requests []mixRequest
		m.withLock(func() { requests = slices.Clone(p.requests) })
		for i, r := range requests {
			if outstanding = outstanding || r.reports; !r.reports {
				continue
			}
			d := m.notification(p.id).Deliveries[r.id.Ordinal]
			if d.State == notifier.StateSending {
				continue
			}
			receipt := notifier.Receipt{Delivery: r.id, State: notifier.StateDelivered, ProviderID: "m-1", At: r.at}
			if !r.arrived {
				receipt.State, receipt.Reason = notifier.StateRejected, notifier.ReasonRefused
			}
			m.PostReceipt(string(d.Channel)+"."+r.account, receipt, receipt)
			m.withLock(func() { p.requests[i].reports = false })
			if r.arrived {
				m.forbidRequests(p, "a delivered receipt", func(later mixRequest) bool { return slices.Contains(p.hopsReached(), later.hop) })
			}
		}
	}
	return outstanding
}

// resumeCapPauses releases the types that the tenant cap has paused.
func (m *featureMix) resumeCapPauses() {
	pauses, err := m.Engine.Pauses(m.T.Context())
	for i := 0; i < len(pauses) && err == nil; i++ {
		_, err = m.Engine.Resume(pauses[i].ID, "operator", "")
		m.resumes++
	}
	if err != nil {
		m.T.Fatal(err)
	}
}

// postReceiptsUntilEnded posts receipts until every notification has ended. No wait lasts longer than a hop's deadline, so the test
// fails if a notification is still pending after two lease periods.
func (m *featureMix) postReceiptsUntilEnded() {
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		m.postReceipts()
		i := slices.IndexFunc(m.plots, func(p *mixCase) bool { return m.notification(p.id).State == notifier.StatePending })
		switch {
		case i < 0 && !m.postReceipts():
			return
		case i >= 0 && time.Since(began) > 2*mixLease:
			m.T.Fatalf("%v is stuck: %s", m.plots[i], deliverytest.DescribeStates(m.notification(m.plots[i].id)))
		}
	}
}

// checkDelivered checks that a send_first message arrived if any of its channels works and no earlier channel was
// unsubscribed. It also checks that a bulk message used its first channel.
func (m *featureMix) checkDelivered(p *mixCase) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.notification(p.id)
	if n.Deliveries[0].Account == "slow" && !p.cancelled && !slices.Equal(p.hopsReached(), []int{1}) {
		m.T.Errorf("%v: the bulk message arrived on hops %v", p, p.hopsReached())
	}
	if p.typ == mixCode && slices.ContainsFunc(n.Deliveries, func(d notifier.DeliveryState) bool { return d.Reason == notifier.ReasonTooLate }) {
		return // it may have expired before its working channel's turn or recovery
	}
	for i, f := range p.fates {
		works := p.hops[i] <= p.lastAllowedHop() && slices.Contains([]fate{fateHealthy, fateConfirmed, fateOutage, fateLostReply}, f)
		if works && n.Order == notifier.OrderSendFirst && !p.cancelled && len(p.hopsReached()) == 0 {
			m.T.Errorf("%v is lost: %s", p, deliverytest.DescribeStates(n))
		}
	}
}

// awaitErasure waits until the secret of some code has been erased, and forbids all requests for the erased codes.
func (m *featureMix) awaitErasure() {
	deliverytest.WaitUntil(m.T, "an expired code is erased", func() (found bool) {
		for _, p := range m.plots {
			if p.typ != mixCode {
				continue
			}
			stored, err := m.store.StoredDelivery(m.T.Context(), "default", notifier.DeliveryID{Notification: p.id})
			if err != nil {
				m.T.Fatal(err)
			}
			if stored.Content == nil {
				found = true
				m.forbidRequests(p, "its erasure", func(mixRequest) bool { return false })
			}
		}
		return found
	})
}

// isConfirmed reports whether a main recipient's delivery has arrived, with a receipt if its hop awaits one.
func (p *mixCase) isConfirmed(n *notifier.Notification) bool {
	if !p.awaitsReceipt() {
		return n.State == notifier.StateSent || n.State == notifier.StateDelivered
	}
	return slices.ContainsFunc(n.Deliveries, func(d notifier.DeliveryState) bool {
		return !d.Copy && (d.State == notifier.StateDelivered || d.State == notifier.StateSent && d.Channel != notifier.ChannelEmail)
	})
}

// redriveFailures redrives all failed and unused hops in bulk. It does so twice, as a retrying client would.
func (m *featureMix) redriveFailures() {
	for _, p := range m.plots {
		if p.isConfirmed(m.notification(p.id)) {
			m.forbidRequests(p, "the notification arrived", func(r mixRequest) bool { return slices.Contains(p.hopsReached(), r.hop) })
		}
	}
	m.withLock(func() { m.redriven = time.Now() })
	for range 2 {
		for _, f := range []notifier.Filter{{State: notifier.StateRejected}, {Reason: notifier.ReasonGaveUp}} {
			for s, more := deliverytest.NewSelection(f), true; more; more = s.Cursor != "" {
				acted, err := m.Engine.RedriveAll(m.T.Context(), s, notifier.Redrive{By: "operator"})
				if s.Cursor = acted.Next; err != nil {
					m.T.Fatal(err)
				}
			}
		}
		m.postReceiptsUntilEnded()
	}
}

// checkNothingExtra checks that the provider received no request that should have been prevented.
func (m *featureMix) checkNothingExtra(p *mixCase) {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.notification(p.id)
	if n.Order == notifier.OrderClaimFirst && len(p.hopsReached()) > 1 {
		m.T.Errorf("%v arrived on hops %v", p, p.hopsReached())
	}
	var restart []mixRequest
	emailAccepted := slices.Contains([]fate{fateHealthy, fateConfirmed, fateDropped}, p.fates[mixEmail])
	for _, r := range p.requests {
		if r.hop > p.lastAllowedHop() && !r.redriven {
			m.T.Errorf("%v: hop %d was attempted despite the unsubscribe", p, r.hop)
		}
		if emailAccepted && r.hop > p.hops[mixEmail] && r.at.Sub(p.submitted) < mixDeadline {
			m.T.Errorf("%v: hop %d did not wait for the email's receipt", p, r.hop)
		}
		if r.redriven && !r.isCopy {
			restart = append(restart, r)
		}
	}
	for _, r := range restart { // a second hop may start only at the first one's deadline
		if r.hop != restart[0].hop && r.at.Sub(m.redriven) < mixDeadline {
			m.T.Errorf("%v: the redrive was sent on hops %d and %d", p, restart[0].hop, r.hop)
		}
	}
	needsRedrive := p.fates == [3]fate{fateRejected, fateRejected, fateRejected} || p.fates == [3]fate{fateRejected, fateRejected, fateDropped}
	if needsRedrive && p.typ != mixCode && !p.cancelled && len(p.hopsReached()) == 0 {
		m.T.Errorf("%v: the redrive did not arrive: %s", p, deliverytest.DescribeStates(n))
	}
}
