package recipients

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// TestOptOut_Random interleaves replies, retried and late callbacks, operators' changes, erasure, failover and renames.
// A model of the recipients' choices judges each message by the providers' log. The providers accept every request, so that
// they cannot hide a missed STOP.
func TestOptOut_Random(t *testing.T) {
	t.Parallel()
	deliverytest.OnSampledLedgers(t, func(t *testing.T, l deliverytest.CheckedLedger, sole bool) {
		m := &replyModel{ProviderPair: deliverytest.NewProviderPair(), rand: rand.New(rand.NewPCG(*deliverytest.FeaturesSeed, 0)), store: l, sole: sole,
			starts: map[replyLine]int{}, removals: map[smsScope]int{}, byPerson: map[smsScope]bool{}, verdicts: map[string]int{},
			refused: map[smsScope]bool{}, lent: map[smsScope]bool{}, storedOnBackup: map[smsScope]bool{}}
		m.World = &deliverytest.World{T: t, Stop: func() {}}
		m.restart()
		topics := &topicModel{replyModel: m, left: map[string]bool{}, blocked: map[string]bool{}}
		actions := slices.Concat(slices.Repeat([]func(){func() { m.sendAndJudge(m.randomScope()) }}, 10), []func(){
			m.replyStop, m.replyStop, m.replyStart, m.replyStart, m.replyStart, m.retryReply, m.refuseLate, m.refuseDuringStart, m.replyDuringSends,
			m.addByOperator, m.removeByOperator, m.removeByOperator, m.forget, m.toggleFailover, m.refuseAtGateway, m.stopAfterFailover, topics.toggleTopic,
		})
		for m.step = 1; m.step <= testkit.Size(300, 1000) && !t.Failed(); m.step++ {
			if m.step%75 == 0 {
				m.restart()
			}
			actions[m.rand.IntN(len(actions))]()
		}
		if t.Logf("seed %d: %v", *deliverytest.FeaturesSeed, m.verdicts); t.Failed() {
			t.Log(strings.Join(m.history, "\n"))
		}
	})
}

var (
	modelTenants = []string{"default", "bank", "clinic"}
	// The types text and text_code belong to the primary, and twin_text to another account with the same number. All
	// three can fail over. The gateway has no backup, and reports no replies.
	modelTypes   = []string{"text", "twin_text", "text_code"}
	gatewayTypes = []string{"gateway_text", "gateway_code"}
	// modelNumbers lists the spellings of each number.
	modelNumbers = [][]string{{"+447700900123", "+44 07700 900123"}, {"+525555550100", "+52 1 55 5555 0100"}}
)

// replyLine is a number's conversation with one of our senders, main or backup.
type replyLine struct {
	sender string
	number int
}

// smsScope is what a tenant's suppression covers.
type smsScope struct {
	tenant, typ string
	number      int
}

func (s smsScope) isCode() bool { return strings.HasSuffix(s.typ, "_code") }

type modelReply struct {
	replyLine
	notifier.Receipt
	step    int
	account string
	// prompted holds the scopes that a STOP to the backup must block because the backup had sent them.
	prompted map[smsScope]bool
}

type modelSMS struct {
	account string
	scope   smsScope
	id      notifier.DeliveryID
	step    int
}

type replyModel struct {
	*deliverytest.ProviderPair
	rand     *rand.Rand
	store    deliverytest.CheckedLedger
	sole     bool
	failover bool
	gateway  *deliverytest.PairProvider
	// primary is the current name of the primary account.
	primary string
	// standby is true while no policy names the backup. standbyUntil is the last step at which that ended.
	standby      bool
	standbyUntil int
	// duringCall, if set, runs during the next request, which is then refused because of a STOP. mu protects it.
	duringCall func(account string)

	step, keys int
	history    []string
	verdicts   map[string]int
	replies    []modelReply
	sent       []modelSMS
	// starts and removals hold the step of the latest START, and of an operator's latest removal of a STOP.
	starts   map[replyLine]int
	removals map[smsScope]int
	byPerson map[smsScope]bool
	// refused holds what the gateway has refused, lent what was submitted during a failover, and storedOnBackup what the
	// backup has sent since the last erasure.
	refused, lent, storedOnBackup map[smsScope]bool
}

type modelProvider struct {
	numberedProvider
	model *replyModel
}

func (p modelProvider) Send(ctx context.Context, c *channels.Call) channels.Result {
	res := p.PairProvider.Send(ctx, c)
	p.model.Mu.Lock()
	during := p.model.duringCall
	p.model.duringCall = nil
	p.model.Mu.Unlock()
	if during == nil {
		return res
	}
	during(p.Name)
	return refusedAfterStop.Result
}

func (m *replyModel) notef(format string, args ...any) {
	m.history = append(m.history, fmt.Sprintf("%d: ", m.step)+fmt.Sprintf(format, args...))
}

func (m *replyModel) check(err error) {
	m.T.Helper()
	if err != nil {
		m.T.Fatal(err)
	}
}

// senderOf returns the sender that an account uses.
func senderOf(account string) string {
	if account == "twin" || strings.HasPrefix(account, "main") {
		return "main"
	}
	return account
}

func (m *replyModel) isConfigured(account string) bool {
	return account == m.primary || !strings.HasPrefix(account, "main")
}

// restart renames the primary, and gives the backup a type of its own or takes it away.
func (m *replyModel) restart() {
	m.Stop()
	m.primary = fmt.Sprint("main", m.step)
	if m.standby {
		m.standbyUntil = m.step
	}
	m.standby = !m.standby
	m.notef("restart as %s, standby %t", m.primary, m.standby)
	m.World = m.StartOn(m.T, m.store, m.sole, m.installSMS, m.installEmail)
}

func (m *replyModel) installSMS(c *delivery.Config, policies map[string]string) {
	addTextTypes(policies)
	if !m.standby {
		pinType(policies, "backup_text", "text", "backup")
	}
	pinType(policies, "twin_text", "text", "twin")
	pinType(policies, "gateway_text", "text", "gateway")
	pinType(policies, "gateway_code", "text_code", "gateway")
	pinType(policies, "text", "text", m.primary)
	pinType(policies, "text_code", "text_code", m.primary)
	clear(c.Accounts[notifier.ChannelSMS])
	for _, name := range []string{m.primary, "twin", "backup", "gateway"} {
		provider := &deliverytest.PairProvider{Pair: m.ProviderPair, Name: name, Behaves: deliverytest.Working}
		settings := smsAccount{from: senderOf(name)}
		a := delivery.Account{Channel: modelProvider{numberedProvider{provider, settings}, m}}
		switch settings.from {
		case "main":
			a.Failover = channels.FailoverConfig{To: "backup", Force: m.failover}
		case "gateway":
			m.gateway = provider
		}
		c.Accounts[notifier.ChannelSMS][name] = a
	}
}

func (m *replyModel) toggleFailover() {
	m.failover = !m.failover
	m.notef("failover %t", m.failover)
	m.Engine.ForceFailover(notifier.ChannelSMS, m.primary, m.failover)
	m.Engine.ForceFailover(notifier.ChannelSMS, "twin", m.failover)
	m.Engine.ForceFailover(notifier.ChannelEmail, "main", m.failover)
}

func (m *replyModel) randomScope() smsScope {
	return smsScope{deliverytest.PickOne(m.rand, modelTenants), deliverytest.PickOne(m.rand, modelTypes), m.rand.IntN(len(modelNumbers))}
}

func (m *replyModel) randomLine() replyLine {
	return replyLine{deliverytest.PickOne(m.rand, []string{"main", "main", "backup"}), m.rand.IntN(len(modelNumbers))}
}

// reply posts a new reply and updates the model.
func (m *replyModel) reply(line replyLine, r notifier.Receipt) {
	r.Address, r.ProviderID = modelNumbers[line.number][0], fmt.Sprint("SM", len(m.replies))
	reply := modelReply{replyLine: line, Receipt: r, step: m.step, account: line.sender}
	if line.sender == "main" {
		reply.account = []string{m.primary, "twin"}[len(m.replies)%2]
	}
	m.notef("reply to %v via %s: STOP %t, spares codes %t, backups only %t", line, reply.account, r.OptOut, r.SparesCodes, r.BackupsOnly)
	if r.OptIn {
		m.starts[line] = m.step
	}
	began := time.Now()
	m.PostReceipt("sms."+reply.account, r)
	// The search for the types has a time limit. A type that a STOP to the primary already suppresses ends with that STOP.
	if time.Since(began) < time.Second && !m.isStopped(replyLine{"main", line.number}, anyStop) {
		reply.prompted = maps.Clone(m.storedOnBackup)
	}
	m.replies = append(m.replies, reply)
}

func (m *replyModel) replyStop() {
	kind := m.rand.IntN(4)
	m.reply(m.randomLine(), notifier.Receipt{OptOut: true, SparesCodes: kind == 0, BackupsOnly: kind == 1})
}

func (m *replyModel) replyStart() { m.reply(m.randomLine(), notifier.Receipt{OptIn: true}) }

func (m *replyModel) retryReply() {
	if len(m.replies) == 0 {
		return
	}
	if r := deliverytest.PickOne(m.rand, m.replies); m.isConfigured(r.account) {
		m.notef("retry the reply of step %d", r.step)
		m.PostReceipt("sms."+r.account, r.Receipt)
	}
}

// refuseLate reports that an SMS from before the latest START was refused.
func (m *replyModel) refuseLate() {
	for i, s := range slices.Backward(m.sent) {
		if s.step < m.starts[replyLine{senderOf(s.account), s.scope.number}] && m.isConfigured(s.account) {
			m.sent = slices.Delete(m.sent, i, i+1)
			m.notef("late refusal of step %d", s.step)
			m.PostReceipt("sms."+s.account, lateRefusal(s.id))
			m.sendAndJudge(s.scope)
			return
		}
	}
}

// refuseDuringStart lets a START overtake the provider's refusal, or race with its outcome.
func (m *replyModel) refuseDuringStart() {
	scope, race, done := m.randomScope(), m.rand.IntN(2) == 0, make(chan struct{})
	waiting := make(chan struct{}) // closed once the test's goroutine has stopped using the model
	m.Mu.Lock()
	m.duringCall = func(account string) {
		<-waiting
		start := func() {
			defer close(done)
			m.reply(replyLine{senderOf(account), scope.number}, notifier.Receipt{OptIn: true})
		}
		if race {
			go start()
		} else {
			start()
		}
	}
	m.Mu.Unlock()
	key, sms := m.submit(scope)
	close(waiting)
	if m.awaitAccount(scope.tenant, key, sms) != "" {
		<-done
		m.sendAndJudge(scope)
	}
	m.Mu.Lock()
	m.duringCall = nil
	m.Mu.Unlock()
}

// replyDuringSends posts a reply while SMS are in flight. Only later SMS are judged.
func (m *replyModel) replyDuringSends() {
	line, stop := m.randomLine(), m.rand.IntN(2) == 0
	var sends sync.WaitGroup
	for range 4 {
		scope := m.randomScope()
		scope.number = line.number
		key, id := m.submit(scope)
		sends.Go(func() { m.awaitAccount(scope.tenant, key, id) })
	}
	m.reply(line, notifier.Receipt{OptOut: stop, OptIn: !stop})
	sends.Wait()
}

// stopAfterFailover answers an SMS from the backup with STOP, and then tries every type through the primary.
func (m *replyModel) stopAfterFailover() {
	scope := m.randomScope()
	if !m.failover {
		m.toggleFailover()
	}
	m.sendAndJudge(scope)
	m.reply(replyLine{"backup", scope.number}, notifier.Receipt{OptOut: true})
	m.toggleFailover()
	for _, scope.typ = range modelTypes {
		m.sendAndJudge(scope)
	}
	m.reply(replyLine{"backup", scope.number}, notifier.Receipt{OptIn: true})
}

// refuseAtGateway lets the gateway refuse an SMS, and accept the next one as if the recipient had replied START.
func (m *replyModel) refuseAtGateway() {
	scope := m.randomScope()
	scope.typ = deliverytest.PickOne(m.rand, gatewayTypes)
	for _, response := range []deliverytest.Behavior{refusedAfterStop, deliverytest.Working} {
		m.gateway.Set(response)
		key, id := m.submit(scope)
		offered := m.awaitAccount(scope.tenant, key, id) != ""
		want := !m.byPerson[scope] && (scope.isCode() || !m.refused[scope])
		if offered != want {
			m.T.Errorf("step %d: %s offered to the gateway: got %t, want %t", m.step, key, offered, want)
		}
		m.refused[scope] = m.refused[scope] || offered
		m.verdicts[fmt.Sprint(scope.typ, " offered ", want)]++
	}
}

func (m *replyModel) addByOperator() {
	scope := m.randomScope()
	scope.typ = deliverytest.PickOne(m.rand, slices.Concat(modelTypes, gatewayTypes))
	m.notef("add %v", scope)
	s := notifier.Suppression{Tenant: scope.tenant, Channel: notifier.ChannelSMS, Type: scope.typ, Cause: notifier.CauseStop, By: "ann"}
	var err error
	if s.Address.Value = deliverytest.PickOne(m.rand, modelNumbers[scope.number]); m.rand.IntN(2) == 0 {
		_, err = m.Engine.Suppress(s)
	} else {
		_, err = m.Engine.SuppressAll(s, []string{s.Address.Value})
	}
	m.check(err)
	m.byPerson[scope] = true
	m.sendAndJudge(scope)
}

// removeByOperator removes one tenant's suppressions of a number.
func (m *replyModel) removeByOperator() {
	scope := m.randomScope()
	active, err := m.Engine.Suppressions(m.T.Context(), notifier.SuppressionFilter{Tenant: scope.tenant, Address: modelNumbers[scope.number][0], Limit: 100})
	m.check(err)
	for _, s := range active {
		scope.typ = s.Type
		m.notef("remove %v", scope)
		_, err := m.Engine.Unsuppress(s.Tenant, s.ID, "ann", "asked")
		m.check(err)
		m.removals[scope], m.byPerson[scope] = m.step, false
		m.refused[scope] = false
	}
}

func (m *replyModel) forget() {
	tenant := deliverytest.PickOne(m.rand, modelTenants)
	m.notef("forget in %s", tenant)
	maps.DeleteFunc(m.storedOnBackup, func(s smsScope, _ bool) bool { return s.tenant == tenant })
	_, err := m.Engine.Forget(m.T.Context(), notifier.Selection{Tenant: tenant, Filter: notifier.Filter{Recipient: "u_1"}}, "ann")
	m.check(err)
}

func (m *replyModel) submit(scope smsScope) (key string, id notifier.DeliveryID) {
	m.keys++
	m.lent[scope] = m.lent[scope] || m.failover
	req := deliverytest.PairMessage(scope.typ, fmt.Sprint("k", m.keys))
	req.Tenant, req.To[notifier.ChannelSMS][0].Value = scope.tenant, deliverytest.PickOne(m.rand, modelNumbers[scope.number])
	m.notef("send %s to %v", req.Key, scope)
	return req.Key, notifier.DeliveryID{Notification: m.Accept(req).ID}
}

// awaitAccount waits until an SMS has ended, and returns the account that got its request, or "". It cancels an SMS
// that the backup has left to the primary.
func (m *replyModel) awaitAccount(tenant, key string, id notifier.DeliveryID) string {
	deliverytest.WaitUntil(m.T, key+" has ended", func() bool {
		_, d, err := m.store.Delivery(m.T.Context(), id)
		if err == nil && d.Reason == notifier.ReasonBreaker {
			_, _ = m.store.CancelMany(m.T.Context(), tenant, []notifier.DeliveryID{id}, notifier.Cancellation{Reason: notifier.ReasonCaller}) // retried until it ends
		}
		return err == nil && d.State.Finished()
	})
	for _, r := range m.Requests() {
		if r.Key == key {
			return r.Account
		}
	}
	return ""
}

// isStopped reports whether a STOP is in effect on a line and satisfies applies.
func (m *replyModel) isStopped(line replyLine, applies func(modelReply) bool) bool {
	return slices.ContainsFunc(m.replies, func(r modelReply) bool {
		return r.replyLine == line && r.OptOut && r.step > m.starts[line] && applies(r)
	})
}

func anyStop(modelReply) bool { return true }

// findProhibition returns the reason why a sender must not send an SMS, or "".
func (m *replyModel) findProhibition(scope smsScope, sender string) string {
	main := replyLine{"main", scope.number}
	backup := replyLine{"backup", scope.number}
	mayCover := func(r modelReply) bool { return r.step > m.removals[scope] && (!r.SparesCodes || !scope.isCode()) }
	covers := func(r modelReply) bool { return mayCover(r) && !r.BackupsOnly }
	switch {
	case m.byPerson[scope]:
		return "a person's suppression"
	case m.isStopped(main, covers):
		return "a STOP to its number"
	case m.isStopped(backup, func(r modelReply) bool { return covers(r) && r.prompted[scope] }):
		return "a STOP to the backup that sent it"
	case m.standby && !scope.isCode() && m.isStopped(backup, covers):
		return "a STOP to the standby"
	case sender == "backup" && (m.isStopped(main, mayCover) || m.isStopped(backup, mayCover)):
		return "a reply that may cover it"
	case sender == "backup" && m.hasManualStop(scope):
		return "a suppression of another type"
	}
	return ""
}

// hasManualStop reports whether the scope's tenant and number have a STOP of any type that only a person can remove.
func (m *replyModel) hasManualStop(scope smsScope) bool {
	return slices.ContainsFunc(slices.Concat(modelTypes, gatewayTypes), func(typ string) bool {
		scope.typ = typ
		return m.byPerson[scope] || m.refused[scope]
	})
}

// mayWithhold reports whether an SMS without a prohibition may still be held or blocked.
func (m *replyModel) mayWithhold(scope smsScope) bool {
	backup := replyLine{"backup", scope.number}
	if m.failover {
		return m.isStopped(replyLine{"main", scope.number}, anyStop) || m.isStopped(backup, anyStop) || m.hasManualStop(scope)
	}
	return m.isStopped(backup, func(r modelReply) bool {
		wasStandby := r.step < m.standbyUntil && !scope.isCode()
		return !r.BackupsOnly && (m.lent[scope] || wasStandby)
	})
}

func (m *replyModel) sendAndJudge(scope smsScope) {
	key, id := m.submit(scope)
	account := m.awaitAccount(scope.tenant, key, id)
	switch prohibition := m.findProhibition(scope, senderOf(account)); {
	case prohibition != "" && account != "":
		m.T.Errorf("step %d: %s was sent through %s despite %s", m.step, key, account, prohibition)
	case prohibition != "":
		m.verdicts["blocked by "+prohibition]++
	case account != "":
		m.verdicts["sent by "+senderOf(account)]++
		m.sent = append(m.sent, modelSMS{account, scope, id, m.step})
		m.storedOnBackup[scope] = m.storedOnBackup[scope] || account == "backup"
	case m.mayWithhold(scope):
		m.verdicts["withheld"]++
	default:
		_, d, err := m.store.Delivery(m.T.Context(), id)
		m.check(err)
		m.T.Errorf("step %d: %s ended as %s (%s) without an opt-out", m.step, key, d.State, d.Reason)
	}
}
