package api

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/notifier/notifier"
)

// Notifications are encoded without reflection, which would cost as much as decoding the send
// request. A test compares the output with that of package json.

// objectWriter appends members to a JSON object.
type objectWriter struct {
	b        []byte
	nonEmpty bool
}

func (o *objectWriter) addName(name string) {
	if o.nonEmpty {
		o.b = append(o.b, ',')
	}
	o.nonEmpty = true
	o.b = append(o.b, '"')
	o.b = append(o.b, name...)
	o.b = append(o.b, '"', ':')
}

func (o *objectWriter) addString(name, s string) {
	o.addName(name)
	o.b = appendQuoted(o.b, s)
}

func (o *objectWriter) addInt(name string, n int64) {
	o.addName(name)
	o.b = strconv.AppendInt(o.b, n, 10)
}

func (o *objectWriter) addBool(name string, v bool) {
	o.addName(name)
	o.b = strconv.AppendBool(o.b, v)
}

func (o *objectWriter) addTime(name string, t time.Time) {
	o.addName(name)
	o.b = append(t.AppendFormat(append(o.b, '"'), time.RFC3339Nano), '"')
}

func (o *objectWriter) addNullableTime(name string, t *time.Time) {
	if t == nil {
		o.addName(name)
		o.b = append(o.b, "null"...)
		return
	}
	o.addTime(name, *t)
}

// appendQuoted appends a JSON string, replacing invalid UTF-8.
func appendQuoted(b []byte, s string) []byte {
	b, _ = jsontext.AppendQuote(b, s)
	return b
}

func appendList[T any](b []byte, all []T, one func([]byte, *T) []byte) []byte {
	b = append(b, '[')
	for i := range all {
		if i > 0 {
			b = append(b, ',')
		}
		b = one(b, &all[i])
	}
	return append(b, ']')
}

func appendNotification(b []byte, n *notifier.Notification) []byte {
	o := objectWriter{b: append(b, '{')}
	o.addString("id", n.ID.String())
	o.addString("key", n.Key)
	o.addString("type", n.Type)
	o.addString("recipient", n.Recipient)
	o.addString("state", string(n.State))
	o.addName("counts")
	o.b = appendCounts(o.b, n.Counts)
	o.addString("order", string(n.Order))
	o.addString("policy_version", n.PolicyVersion)
	o.addTime("accepted_at", n.AcceptedAt)
	if !n.SendAt.IsZero() {
		o.addTime("send_at", n.SendAt)
	}
	o.addTime("expires_at", n.ExpiresAt)
	o.addInt("repeats", int64(n.Repeats))
	o.addName("deliveries")
	o.b = appendList(o.b, n.Deliveries, appendDelivery)
	if n.ResendOf != (notifier.DeliveryID{}) {
		o.addString("resend_of", n.ResendOf.String())
	}
	if len(n.Attachments) > 0 {
		o.addName("attachments")
		o.b = appendList(o.b, n.Attachments, appendAttachment)
	}
	if len(n.Ignored) > 0 {
		o.addName("ignored")
		o.b = appendList(o.b, n.Ignored, func(b []byte, s *string) []byte { return appendQuoted(b, *s) })
	}
	return append(o.b, '}')
}

func appendCounts(b []byte, counts map[notifier.State]int) []byte {
	o := objectWriter{b: append(b, '{')}
	if len(counts) == 1 { // the usual case for a new notification; no need to sort
		for state, n := range counts {
			o.addInt(string(state), int64(n))
		}
		return append(o.b, '}')
	}
	for _, state := range slices.Sorted(maps.Keys(counts)) {
		o.addInt(string(state), int64(counts[state]))
	}
	return append(o.b, '}')
}

func appendDelivery(b []byte, d *notifier.DeliveryState) []byte {
	o := objectWriter{b: append(b, '{')}
	o.addString("id", d.ID.String())
	o.addString("channel", string(d.Channel))
	o.addString("account", d.Account)
	o.addString("address", d.Address)
	o.addString("state", string(d.State))
	o.addString("reason", string(d.Reason))
	if d.Cause != "" {
		o.addString("cause", string(d.Cause))
	}
	if d.Copy {
		o.addBool("copy", true)
	}
	if d.Hop != 0 {
		o.addInt("hop", int64(d.Hop))
	}
	if d.RedriveOf != (notifier.DeliveryID{}) {
		o.addString("redrive_of", d.RedriveOf.String())
	}
	o.addInt("possible_effects", int64(d.PossibleEffects))
	o.addNullableTime("next_attempt_at", d.NextAttemptAt)
	o.addString("collapse_id", d.CollapseID)
	if d.Segments != 0 {
		o.addInt("segments", int64(d.Segments))
	}
	o.addName("attempts")
	o.b = appendList(o.b, d.Attempts, appendAttempt)
	if len(d.Receipts) > 0 {
		o.addName("receipts")
		o.b = appendList(o.b, d.Receipts, appendReceipt)
	}
	if len(d.Acts) > 0 {
		o.addName("acts")
		o.b = appendList(o.b, d.Acts, appendAct)
	}
	if len(d.Resends) > 0 {
		o.addName("resends")
		o.b = appendList(o.b, d.Resends, appendResend)
	}
	return append(o.b, '}')
}

func appendAct(b []byte, a *notifier.ActView) []byte {
	o := objectWriter{b: append(b, '{')}
	o.addTime("at", a.At)
	o.addString("act", string(a.Act))
	o.addString("by", a.By)
	o.addString("why", a.Why)
	return append(o.b, '}')
}

func appendResend(b []byte, r *notifier.ResendView) []byte {
	o := objectWriter{b: append(b, '{')}
	o.addTime("at", r.At)
	if r.ResentAs != (notifier.DeliveryID{}) {
		o.addString("resent_as", r.ResentAs.String())
	}
	if r.ResendOf != (notifier.DeliveryID{}) {
		o.addString("resend_of", r.ResendOf.String())
	}
	o.addString("by", r.By)
	o.addString("why", r.Why)
	return append(o.b, '}')
}

func appendReceipt(b []byte, r *notifier.ReceiptView) []byte {
	o := objectWriter{b: append(b, '{')}
	o.addTime("at", r.At)
	o.addString("state", string(r.State))
	o.addString("reason", string(r.Reason))
	if r.Complaint {
		o.addBool("complaint", true)
	}
	o.addString("provider_status", r.ProviderStatus)
	o.addString("provider_id", r.ProviderID)
	return append(o.b, '}')
}

func appendAttempt(b []byte, a *notifier.AttemptView) []byte {
	o := objectWriter{b: append(b, '{')}
	o.addInt("fence", a.Fence)
	o.addNullableTime("started_at", a.StartedAt)
	o.addNullableTime("finished_at", a.FinishedAt)
	o.addString("outcome", a.Outcome)
	o.addString("reason", string(a.Reason))
	o.addString("provider_status", a.ProviderStatus)
	o.addString("provider_id", a.ProviderID)
	o.addString("worker", a.Worker)
	o.addString("account", a.Account)
	o.addBool("late", a.Late)
	return append(o.b, '}')
}
