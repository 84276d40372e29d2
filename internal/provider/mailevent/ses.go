package mailevent

import (
	"cmp"
	"encoding/json"
	"errors"
	"strings"
	"time"
)

// parseSES parses an SES event, with or without its SNS envelope.
func parseSES(data []byte) (Event, error) {
	var envelope struct{ Type, TopicArn, MessageID, Message string }
	if err := json.Unmarshal(data, &envelope); err != nil {
		return Event{}, err
	}
	if envelope.TopicArn != "" {
		// Subscription messages and the message with which SES validates a topic are plain text.
		if !strings.HasPrefix(strings.TrimSpace(envelope.Message), "{") {
			return Event{ID: envelope.MessageID, Status: envelope.Type}, nil
		}
		data = []byte(envelope.Message)
	}
	var v struct {
		EventType, NotificationType string
		Mail                        struct {
			Timestamp   time.Time
			MessageID   string
			Destination []string
			Headers     headers
			Tags        struct{ Delivery []string }
		}
		Delivery, DeliveryDelay struct{ Timestamp time.Time }
		Bounce                  struct {
			Timestamp                 time.Time
			BounceType, BounceSubType string
			BouncedRecipients         []struct{ Status, DiagnosticCode string }
		}
		Complaint struct {
			Timestamp                               time.Time
			ComplaintFeedbackType, ComplaintSubType string
		}
	}
	if err := json.Unmarshal(data, &v); err != nil {
		return Event{}, err
	}
	e := Event{
		Delivery:  cmp.Or(first(v.Mail.Tags.Delivery), v.Mail.Headers.delivery()),
		MessageID: v.Mail.MessageID,
		ID:        envelope.MessageID,
		At:        cmp.Or(v.Delivery.Timestamp, v.DeliveryDelay.Timestamp, v.Bounce.Timestamp, v.Complaint.Timestamp, v.Mail.Timestamp),
		Recipient: first(v.Mail.Destination),
		Status:    cmp.Or(v.EventType, v.NotificationType),
	}
	switch e.Status {
	case "":
		return Event{}, errors.New("eventType or notificationType is required")
	case "Send":
		e.Kind = Accepted
	case "DeliveryDelay":
		e.Kind = Deferred
	case "Delivery":
		e.Kind = Delivered
	case "Reject", "Rendering Failure":
		e.Kind = Dropped
	case "Bounce":
		var diagnostic string
		if r := v.Bounce.BouncedRecipients; len(r) > 0 {
			diagnostic = r[0].Status + " " + r[0].DiagnosticCode
		}
		e.setSESBounce(v.Bounce.BounceType, v.Bounce.BounceSubType, diagnostic)
	case "Complaint":
		feedback, subtype := v.Complaint.ComplaintFeedbackType, v.Complaint.ComplaintSubType
		e.Status += " " + cmp.Or(subtype, feedback)
		if strings.Contains(subtype, "Suppress") {
			e.Kind = Dropped
		} else if feedback != "not-spam" && feedback != "auth-failure" {
			e.Kind = Complaint
		}
	}
	return e, nil
}

// setSESBounce classifies a bounce by the SES bounce types, which Resend also uses.
func (e *Event) setSESBounce(bounceType, subtype, diagnostic string) {
	e.Status += " " + bounceType + " " + subtype
	e.code = findCode(diagnostic)
	switch {
	case strings.Contains(subtype, "Suppress"), subtype == "UnsubscribedRecipient":
		e.Kind = Dropped
	case bounceType == "Permanent":
		e.Kind = HardBounce
	case strings.TrimSpace(diagnostic) == "" && (subtype == "General" || bounceType == "Undetermined"):
		// No server reported a failure. This is how SES reports an out-of-office reply.
		e.Kind = Other
	default:
		e.Kind = SoftBounce
	}
}
