package route

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// The tests give every time as a duration since the notification was accepted, at noon. Unless a case changes them, the
// notification is send_first and expires after an hour, each hop but the last is given up after a minute, and a
// finished delivery ended after 10 seconds.
func at(d time.Duration) time.Time { return time.Date(2027, 1, 9, 12, 0, 0, 0, time.UTC).Add(d) }

func elapsed(t time.Time) time.Duration { return t.Sub(at(0)) }

// stored is a delivery as a ledger reads it.
type stored struct {
	Delivery
	evidence []ledger.EvidenceSummary
}

// A trait changes a stored delivery.
type trait func(*stored)

func combine(traits ...trait) trait {
	return func(s *stored) {
		for _, apply := range traits {
			apply(s)
		}
	}
}

// hop describes a delivery of the given hop. It is due if that is the first, and otherwise waits for its turn.
func hop(number int, traits ...trait) trait {
	return func(s *stored) {
		s.Terms.Hop = number
		if number > 1 {
			s.waitForEarlierHop()
		}
		combine(traits...)(s)
	}
}

// unrouted describes a delivery of a notification that has no route.
func unrouted(traits ...trait) trait { return hop(0, traits...) }

// The terms of a delivery.

func claimFirst(s *stored)   { s.Order = notifier.OrderClaimFirst }
func bulk(s *stored)         { s.Lane.Priority = notifier.PriorityBulk }
func sms(s *stored)          { s.Lane.Channel = notifier.ChannelSMS }
func cc(s *stored)           { s.Terms.Copy = true }
func awaitReceipt(s *stored) { s.Terms.AwaitReceipt = true }
func noContent(s *stored)    { s.NoContent = true }

func onUnknown(rule notifier.UnknownRule) trait { return func(s *stored) { s.Terms.Unknown = rule } }
func sendAt(d time.Duration) trait              { return func(s *stored) { s.SendAt = at(d) } }
func expiresAt(d time.Duration) trait           { return func(s *stored) { s.ExpiresAt = at(d) } }

func keyed(window time.Duration) trait {
	return func(s *stored) {
		s.Terms.Unknown = notifier.UnknownResendKeyed
		s.Terms.KeyWindow = window
	}
}

// quietUntil sets quiet hours that begin at acceptance.
func quietUntil(d time.Duration) trait {
	return func(s *stored) {
		s.Terms.Quiet = notifier.QuietHours{From: 12 * 60, To: 12*60 + int(d.Minutes()), Zone: "UTC"}
	}
}

// redriveOf makes the delivery a redrive that was created at the given time.
func redriveOf(ordinal uint16, created time.Duration) trait {
	return func(s *stored) {
		s.RedriveOf = notifier.DeliveryID{Notification: s.ID.Notification, Ordinal: ordinal}
		s.SendAt = at(created)
	}
}

// The states of an unfinished delivery.

func waits(reason notifier.Reason, until time.Duration) trait {
	return func(s *stored) {
		s.View.Reason = reason
		s.Due = at(until)
	}
}

func inFlight(s *stored) {
	s.Due = time.Time{}
	s.SetQueued(&ledger.Course{Order: s.Order}, 1, true, true)
}

func cancelRequested(reason notifier.Reason) trait { return func(s *stored) { s.Cancel = reason } }

// maybeArrived adds an attempt that may have reached the recipient.
func maybeArrived(s *stored) { s.View.PossibleEffects++ }

var (
	due      = waits(notifier.ReasonDue, 0)
	retrying = waits(notifier.ReasonBackoff, 30*time.Minute)
)

// The outcomes of a finished delivery, and its evidence.

func ended(state notifier.State, reason notifier.Reason) trait {
	return func(s *stored) {
		s.View.State = state
		s.View.Reason = reason
		s.View.EndedAt = at(10 * time.Second)
	}
}

func endedAt(d time.Duration) trait { return func(s *stored) { s.View.EndedAt = at(d) } }

func suppressed(reason notifier.Reason, cause notifier.SuppressionCause) trait {
	return combine(ended(notifier.StateSuppressed, reason), func(s *stored) { s.View.Cause = cause })
}

func withEvidence(e ledger.EvidenceSummary) trait {
	return func(s *stored) { s.evidence = append(s.evidence, e) }
}

func newReceipt(state notifier.State, reason notifier.Reason, reported time.Duration) ledger.EvidenceSummary {
	r := notifier.Receipt{State: state}
	return ledger.EvidenceSummary{Kind: ledger.ReceiptKind(&r), Reason: reason, At: at(reported)}
}

func receipt(state notifier.State, reason notifier.Reason) trait {
	return withEvidence(newReceipt(state, reason, 20*time.Second))
}

func bouncedAt(reported time.Duration) trait {
	return combine(sent, withEvidence(newReceipt(notifier.StateRejected, notifier.ReasonRefused, reported)))
}

func resolvedAs(outcome notifier.Outcome) trait {
	return withEvidence(ledger.EvidenceSummary{Kind: ledger.EvidencePerson, Outcome: outcome})
}

var (
	sent             = combine(ended(notifier.StateSent, ""), maybeArrived)
	delivered        = combine(sent, receipt(notifier.StateDelivered, ""))
	bounced          = bouncedAt(20 * time.Second)
	unknown          = combine(ended(notifier.StateUnknown, notifier.ReasonReplyLost), maybeArrived, func(s *stored) { s.HasUnknown = true })
	invalid          = ended(notifier.StateRejected, notifier.ReasonInvalidAddress)
	refused          = ended(notifier.StateRejected, notifier.ReasonRefused)
	expired          = ended(notifier.StateExpired, notifier.ReasonTooLate)
	cancelled        = ended(notifier.StateCancelled, notifier.ReasonCaller)
	gaveUp           = suppressed(notifier.ReasonGaveUp, "")
	capped           = suppressed(notifier.ReasonCapped, "")
	stale            = suppressed(notifier.ReasonStale, "")
	unsubscribed     = suppressed(notifier.ReasonSuppression, notifier.CauseUnsubscribe)
	cancelledTooLate = withEvidence(ledger.EvidenceSummary{Kind: ledger.EvidenceCancel})
)

// deliveries describes a notification's deliveries, by ordinal.
type deliveries []trait

// with adds a trait to every delivery.
func (all deliveries) with(shared trait) (changed deliveries) {
	for _, d := range all {
		changed = append(changed, combine(shared, d))
	}
	return changed
}

// load builds the notification as a ledger does.
func (all deliveries) load() *Notification {
	n := &Notification{ID: notifier.NewID(at(0), 0, [8]byte{}), ExpiresAt: at(time.Hour)}
	rows := make([]stored, len(all))
	lastHop := 0
	for i, describe := range all {
		s := &rows[i]
		s.Delivery.Delivery = notifier.Delivery{
			ID: notifier.DeliveryID{Notification: n.ID, Ordinal: uint16(i)}, Tenant: "shop", Order: notifier.OrderSendFirst,
			Lane:  notifier.Lane{Channel: notifier.ChannelEmail, Account: "main", Priority: notifier.PriorityNormal},
			Terms: notifier.Terms{Unknown: notifier.UnknownResend}, SendAt: at(0), ExpiresAt: n.ExpiresAt,
		}
		s.View.State = notifier.StatePending
		s.View.Reason = notifier.ReasonDue
		describe(s)
		lastHop = max(lastHop, s.Terms.Hop)
		if s.RedriveOf != (notifier.DeliveryID{}) {
			withEvidence(ledger.EvidenceSummary{Kind: ledger.EvidenceRedrive, At: s.SendAt, ExpiresAt: s.RouteExpiry()})(&rows[s.RedriveOf.Ordinal])
		}
	}
	for i := range rows {
		s := &rows[i]
		if s.Terms.Hop > 0 && s.Terms.Hop < lastHop {
			s.Terms.GiveUpAfter = time.Minute
		}
		if s.View.State.Finished() {
			s.ExpiresAt = time.Time{}
		}
		n.Add(&s.Delivery, "", s.evidence)
	}
	return n
}

// withoutFreeOrdinals appends so many failed deliveries that a redrive of each would overflow the ordinals.
func (all deliveries) withoutFreeOrdinals() deliveries {
	return append(all, slices.Repeat(deliveries{unrouted(invalid)}, 1<<15-len(all))...)
}

// describePlan lists a plan's writes, such as "give up 0, start 1". The numbers are ordinals: for a redrive, the original's.
func describePlan(p *Plan) string {
	var writes []string
	add := func(format string, args ...any) { writes = append(writes, fmt.Sprintf(format, args...)) }
	for _, lost := range p.LostSends {
		add("add a lost attempt to %d", lost.ID.Ordinal)
	}
	for _, id := range p.Resolve {
		add("resolve %d", id.Ordinal)
	}
	for _, e := range p.End {
		if e.State == notifier.StateSuppressed && e.Reason == notifier.ReasonGaveUp {
			add("give up %d", e.ID.Ordinal)
		} else {
			add("end %d as %s", e.ID.Ordinal, e.State)
		}
	}
	for _, d := range p.Flag {
		add("flag %d", d.ID.Ordinal)
	}
	for _, d := range p.Start {
		add("start %d%s", d.ID.Ordinal, describeSchedule(d))
	}
	for _, d := range p.Create {
		add("redrive %d%s", d.RedriveOf.Ordinal, describeSchedule(d))
	}
	return strings.Join(writes, ", ")
}

// describeSchedule is empty for a delivery that is due and expires with its notification.
func describeSchedule(d *Delivery) (text string) {
	if d.View.Reason != notifier.ReasonDue {
		text = fmt.Sprintf(" (%s until %v)", d.View.Reason, elapsed(d.Due))
	}
	if elapsed(d.ExpiresAt) != time.Hour {
		text += fmt.Sprintf(" expiring at %v", elapsed(d.ExpiresAt))
	}
	return text
}

// describePosition returns a text such as "hop 1 until 1m0s". It includes the time of the next check unless that is the
// hop's deadline.
func describePosition(p Position) string {
	if p == (Position{}) {
		return "closed"
	}
	text := fmt.Sprint("hop ", p.Hop)
	if !p.Deadline.IsZero() {
		text += fmt.Sprint(" until ", elapsed(p.Deadline))
	}
	if !p.Due.Equal(p.Deadline) {
		text += fmt.Sprint(", check at ", elapsed(p.Due))
	}
	if p.QueuedFor != "" {
		text += ", queued for " + p.QueuedFor
	}
	return text
}

// The stored positions that a case can start from.
var (
	closed     = Position{}
	firstHop   = Position{Hop: 1, Deadline: at(time.Minute), Due: at(time.Minute)}
	secondHop  = Position{Hop: 2, Deadline: at(2 * time.Minute), Due: at(2 * time.Minute)}
	noDeadline = Position{Hop: 1, Due: at(time.Second)}
)

// advanceCase is one call of Advance, and the plan and position that it must produce.
type advanceCase struct {
	name           string
	deliveries     deliveries
	from           Position
	now            time.Duration
	plan, position string
}

func noSuppression(*Delivery) (notifier.SuppressionCause, error) { return "", nil }

func (c advanceCase) run(t *testing.T, o Options, find FindSuppression) {
	t.Helper()
	t.Run(c.name, func(t *testing.T) {
		n := c.deliveries.load()
		n.Position = c.from
		if err := n.Advance(at(c.now), o, find); err != nil {
			t.Fatal(err)
		}
		wantPlan(t, n, c.plan, c.position)
	})
}

func runAdvanceCases(t *testing.T, o Options, cases []advanceCase) {
	t.Helper()
	for _, c := range cases {
		c.run(t, o, noSuppression)
	}
}

func wantPlan(t *testing.T, n *Notification, plan, position string) {
	t.Helper()
	if got := describePlan(&n.Plan); got != plan {
		t.Errorf("got the plan %q, want %q", got, plan)
	}
	if got := describePosition(n.Position); got != position {
		t.Errorf("got the position %q, want %q", got, position)
	}
}
