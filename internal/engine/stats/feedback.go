package stats

import (
	"slices"

	"github.com/notifier/notifier"
)

// Values of the "kind" label of notifier_email_feedback_total.
const (
	feedbackBounce    = "hard_bounce"
	feedbackComplaint = "complaint"
)

// RecordFeedback counts a receipt that harms an email account's reputation. earlier holds the delivery's
// other receipts, because a provider can report one bounce or complaint in several ways.
func (m *Metrics) RecordFeedback(r *notifier.Receipt, earlier []notifier.ReceiptView) {
	kind := feedbackKind(r.Complaint, r.Reason)
	isSame := func(v notifier.ReceiptView) bool { return feedbackKind(v.Complaint, v.Reason) == kind }
	if r.Channel == notifier.ChannelEmail && kind != "" && !slices.ContainsFunc(earlier, isSame) {
		m.feedback.WithLabelValues(r.Account, kind).Inc()
	}
}

func feedbackKind(complaint bool, reason notifier.Reason) string {
	switch {
	case complaint:
		return feedbackComplaint
	case reason == notifier.ReasonInvalidAddress:
		return feedbackBounce
	}
	return ""
}
