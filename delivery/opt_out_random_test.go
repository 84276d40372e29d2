package delivery_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit"
)

// TestOptOut_Random interleaves replies, retried and late callbacks, operators' changes, erasure, failover and restarts.
// A model of the recipients' choices judges each SMS by the providers' log. The providers accept every request, so that
// they cannot hide a missed STOP.
func TestOptOut_Random(t *testing.T) {
	t.Parallel()
	onBothLedgers(t, func(t *testing.T, l checkedLedger, sole bool) {
		m := &replyModel{providerPair: newProviderPair(), rand: rand.New(rand.NewPCG(*featuresSeed, 0)), store: l, sole: sole,
			starts: map[replyLine]int{}, removals: map[smsScope]int{}, byPerson: map[smsScope]bool{}, verdicts: map[string]int{}}
		m.world = &world{t: t, stop: func() {}}
		m.restart()
		actions := slices.Concat(slices.Repeat([]func(){func() { m.sendAndJudge(m.randomScope()) }}, 10), []func(){
			m.replyStop, m.replyStop, m.replyStart, m.replyStart, m.replyStart, m.retryReply, m.refuseLate, m.refuseDuringStart, m.replyDuringSends,
			m.addByOperator, m.removeByOperator, m.removeByOperator, m.forget, m.toggleFailover,
		})
		for m.step = 1; m.step <= testkit.Size(300, 1000) && !t.Failed(); m.step++ {
			if m.step%100 == 0 {
				m.restart()
			}
			actions[m.rand.IntN(len(actions))]()
		}
		if t.Logf("seed %d: %v", *featuresSeed, m.verdicts); t.Failed() {
			t.Log(strings.Join(m.history, "\n"))
		}
	})
}

var (
	modelTenants = []string{"default", "bank", "clinic"}
	modelTypes   = []string{"text", "text2", "text_code"}
	// modelNumbers lists the spellings of each number.
	modelNumbers = [][]string{{"+447700900123", "+44 07700 900123"}, {"+525555550100", "+52 1 55 5555 0100"}}
)

// replyLine is a number's conversation with one account.
type replyLine struct {
	account string
	number  int
}

// smsScope is what a tenant's suppression covers.
type smsScope struct {
	tenant, typ string
	number      int
}

type modelReply struct {
	replyLine
	notifier.Receipt
	step int
}

type modelSMS struct {
	account string
	scope   smsScope
	id      notifier.DeliveryID
	step    int
}

type replyModel struct {
	*providerPair
	rand     *rand.Rand
	store    checkedLedger
	sole     bool
	failover bool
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
}

type modelProvider struct {
	*pairProvider
	model *replyModel
}

func (p modelProvider) Send(ctx context.Context, c *channels.Call) channels.Result {
	res := p.pairProvider.Send(ctx, c)
	p.model.mu.Lock()
	during := p.model.duringCall
	p.model.duringCall = nil
	p.model.mu.Unlock()
	if during == nil {
		return res
	}
	during(p.name)
	return refusedAfterStop.Result
}

func pickOne[T any](r *rand.Rand, from []T) T { return from[r.IntN(len(from))] }

func (m *replyModel) notef(format string, args ...any) {
	m.history = append(m.history, fmt.Sprintf("%d: ", m.step)+fmt.Sprintf(format, args...))
}

func (m *replyModel) check(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *replyModel) restart() {
	m.notef("restart")
	m.stop()
	m.world = m.startOn(m.t, m.store, m.sole, func(c *delivery.Config, policies map[string]string) {
		addTextTypes(policies)
		for name, a := range c.Accounts[notifier.ChannelSMS] {
			a.Channel, a.Failover.Force = modelProvider{a.Channel.(*pairProvider), m}, m.failover && name == "main"
			c.Accounts[notifier.ChannelSMS][name] = a
		}
	})
}

func (m *replyModel) toggleFailover() {
	m.failover = !m.failover
	m.notef("failover %t", m.failover)
	m.engine.ForceFailover(notifier.ChannelSMS, "main", m.failover)
}

func (m *replyModel) randomScope() smsScope {
	return smsScope{pickOne(m.rand, modelTenants), pickOne(m.rand, modelTypes), m.rand.IntN(len(modelNumbers))}
}

func (m *replyModel) randomLine() replyLine {
	return replyLine{pickOne(m.rand, []string{"main", "main", "backup"}), m.rand.IntN(len(modelNumbers))}
}

// reply posts a new reply and updates the model.
func (m *replyModel) reply(line replyLine, r notifier.Receipt) {
	r.Address, r.ProviderID = modelNumbers[line.number][0], fmt.Sprint("SM", len(m.replies))
	m.notef("reply to %v: STOP %t, spares codes %t, backups only %t", line, r.OptOut, r.SparesCodes, r.BackupsOnly)
	if m.replies = append(m.replies, modelReply{line, r, m.step}); r.OptIn {
		m.starts[line] = m.step
	}
	m.postReceipt("sms."+line.account, r)
}

func (m *replyModel) replyStop() {
	kind := m.rand.IntN(4)
	m.reply(m.randomLine(), notifier.Receipt{OptOut: true, SparesCodes: kind == 0, BackupsOnly: kind == 1})
}

func (m *replyModel) replyStart() { m.reply(m.randomLine(), notifier.Receipt{OptIn: true}) }

func (m *replyModel) retryReply() {
	if len(m.replies) > 0 {
		r := pickOne(m.rand, m.replies)
		m.notef("retry the reply of step %d", r.step)
		m.postReceipt("sms."+r.account, r.Receipt)
	}
}

// refuseLate reports that an SMS from before the latest START was refused.
func (m *replyModel) refuseLate() {
	for i, s := range slices.Backward(m.sent) {
		if s.step < m.starts[replyLine{s.account, s.scope.number}] {
			m.sent = slices.Delete(m.sent, i, i+1)
			m.notef("late refusal of step %d", s.step)
			m.postReceipt("sms."+s.account, lateRefusal(s.id))
			m.sendAndJudge(s.scope)
			return
		}
	}
}

// refuseDuringStart lets a START overtake the provider's refusal, or race with its outcome.
func (m *replyModel) refuseDuringStart() {
	scope, race, done := m.randomScope(), m.rand.IntN(2) == 0, make(chan struct{})
	waiting := make(chan struct{}) // closed once the test's goroutine has stopped using the model
	m.mu.Lock()
	m.duringCall = func(account string) {
		<-waiting
		start := func() {
			defer close(done)
			m.reply(replyLine{account, scope.number}, notifier.Receipt{OptIn: true})
		}
		if race {
			go start()
		} else {
			start()
		}
	}
	m.mu.Unlock()
	key, sms := m.submit(scope)
	close(waiting)
	if m.awaitAccount(scope.tenant, key, sms) != "" {
		<-done
		m.sendAndJudge(scope)
	}
	m.mu.Lock()
	m.duringCall = nil
	m.mu.Unlock()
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

func (m *replyModel) addByOperator() {
	scope := m.randomScope()
	m.notef("add %v", scope)
	s := notifier.Suppression{Tenant: scope.tenant, Channel: notifier.ChannelSMS, Type: scope.typ, Cause: notifier.CauseStop, By: "ann"}
	var err error
	if s.Address.Value = pickOne(m.rand, modelNumbers[scope.number]); m.rand.IntN(2) == 0 {
		_, err = m.engine.Suppress(m.t.Context(), s)
	} else {
		_, err = m.engine.SuppressAll(m.t.Context(), s, []string{s.Address.Value})
	}
	m.check(err)
	m.byPerson[scope] = true
}

// removeByOperator removes one tenant's suppressions of a number.
func (m *replyModel) removeByOperator() {
	scope := m.randomScope()
	active, err := m.engine.Suppressions(m.t.Context(), notifier.SuppressionFilter{Tenant: scope.tenant, Address: modelNumbers[scope.number][0], Limit: 100})
	m.check(err)
	for _, s := range active {
		scope.typ = s.Type
		m.notef("remove %v", scope)
		_, err := m.engine.Unsuppress(m.t.Context(), s.Tenant, s.ID, "ann", "asked")
		m.check(err)
		m.removals[scope], m.byPerson[scope] = m.step, false
	}
}

func (m *replyModel) forget() {
	tenant := pickOne(m.rand, modelTenants)
	m.notef("forget in %s", tenant)
	_, err := m.engine.Forget(m.t.Context(), notifier.Selection{Tenant: tenant, Filter: notifier.Filter{Recipient: "u_1"}}, "ann")
	m.check(err)
}

func (m *replyModel) submit(scope smsScope) (key string, id notifier.DeliveryID) {
	m.keys++
	req := pairMessage(scope.typ, fmt.Sprint("k", m.keys))
	req.Tenant, req.To[notifier.ChannelSMS][0].Value = scope.tenant, pickOne(m.rand, modelNumbers[scope.number])
	m.notef("send %s to %v", req.Key, scope)
	return req.Key, notifier.DeliveryID{Notification: m.accept(req).ID}
}

// awaitAccount waits until an SMS has ended, and returns the account that got its request, or "". It cancels an SMS
// that the backup has left to the primary.
func (m *replyModel) awaitAccount(tenant, key string, id notifier.DeliveryID) string {
	waitUntil(m.t, key+" has ended", func() bool {
		_, d, err := m.store.Delivery(m.t.Context(), id)
		if err == nil && d.Reason == notifier.ReasonBreaker {
			_, _ = m.store.Cancel(m.t.Context(), tenant, []notifier.DeliveryID{id}, notifier.ReasonCaller) // retried until it ends
		}
		return err == nil && d.State.Finished()
	})
	for _, r := range m.requests() {
		if r.key == key {
			return r.account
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

func (m *replyModel) sendAndJudge(scope smsScope) {
	key, id := m.submit(scope)
	account := m.awaitAccount(scope.tenant, key, id)
	main, backup := replyLine{"main", scope.number}, replyLine{"backup", scope.number}
	covers := func(r modelReply) bool {
		return r.step > m.removals[scope] && (!r.BackupsOnly || account == "backup") && (!r.SparesCodes || scope.typ != "text_code")
	}
	anyStop := func(modelReply) bool { return true }
	// A STOP of any type can hold a backup, even one that an operator added.
	mayWait := m.failover && (m.isStopped(main, anyStop) || slices.ContainsFunc(modelTypes, func(typ string) bool {
		return m.byPerson[smsScope{scope.tenant, typ, scope.number}]
	}))
	verdict := "either"
	switch {
	case m.byPerson[scope], m.isStopped(main, covers), account == "backup" && m.isStopped(backup, covers):
		if verdict = "blocked"; account != "" {
			m.t.Errorf("step %d: %s was sent through %s after an opt-out", m.step, key, account)
		}
	case !mayWait && !m.isStopped(backup, anyStop):
		if verdict = "sent"; account == "" {
			m.t.Errorf("step %d: %s was blocked without an opt-out", m.step, key)
		}
	}
	if m.verdicts[verdict+" "+account]++; account != "" {
		m.sent = append(m.sent, modelSMS{account, scope, id, m.step})
	}
}
