package mailevent

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"
)

// parseSES parses an SES event, with or without its SNS envelope.
func parseSES(data []byte) ([]Event, error) {
	var envelope struct{ Type, TopicArn, MessageID, Message string }
	if err := json.Unmarshal(data, &envelope); err != nil {
		return nil, err
	}
	if envelope.TopicArn != "" {
		// Subscription messages and the message with which SES validates a topic are plain text.
		if !strings.HasPrefix(strings.TrimSpace(envelope.Message), "{") {
			return []Event{{ID: envelope.MessageID, Status: envelope.Type}}, nil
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
		Delivery struct {
			Timestamp  time.Time
			Recipients []string
		}
		DeliveryDelay struct {
			Timestamp         time.Time
			DelayedRecipients []sesRecipient
		}
		Bounce struct {
			Timestamp                 time.Time
			BounceType, BounceSubType string
			BouncedRecipients         []sesRecipient
		}
		Complaint struct {
			Timestamp                               time.Time
			ComplaintFeedbackType, ComplaintSubType string
			ComplainedRecipients                    []sesRecipient
		}
		Subscription struct {
			Timestamp                                time.Time
			ContactList                              string
			NewTopicPreferences, OldTopicPreferences sesPreferences
		}
	}
	if err := json.Unmarshal(data, &v); err != nil {
		return nil, err
	}
	// An identity's notifications lack the tags, and have the headers only if they are configured to include them.
	e := Event{
		Delivery:  cmp.Or(firstOrEmpty(v.Mail.Tags.Delivery), v.Mail.Headers.deliveryID()),
		MessageID: v.Mail.MessageID,
		ID:        envelope.MessageID,
		At:        cmp.Or(v.Delivery.Timestamp, v.DeliveryDelay.Timestamp, v.Bounce.Timestamp, v.Complaint.Timestamp, v.Subscription.Timestamp, v.Mail.Timestamp),
		Status:    cmp.Or(v.EventType, v.NotificationType),
	}
	switch e.Status {
	case "":
		return nil, errors.New("eventType or notificationType is required")
	case "Send":
		e.Kind = Accepted
	case "DeliveryDelay":
		e.Kind = Deferred
	case "Delivery":
		e.Kind = Delivered
	case "Reject", "Rendering Failure":
		e.Kind = Dropped
	case "Subscription":
		e.List = v.Subscription.ContactList
		var events []Event
		for _, change := range splitSubscription(e, v.Subscription.OldTopicPreferences, v.Subscription.NewTopicPreferences) {
			events = append(events, change.copyPerRecipient(v.Mail.Destination)...)
		}
		return events, nil
	case "Complaint":
		feedback, subtype := v.Complaint.ComplaintFeedbackType, v.Complaint.ComplaintSubType
		e.Status += " " + cmp.Or(subtype, feedback)
		if strings.Contains(subtype, "Suppress") {
			e.Kind = Dropped
		} else if feedback != "not-spam" && feedback != "auth-failure" {
			e.Kind = Complaint
		}
	}
	recipients := slices.Concat(v.Bounce.BouncedRecipients, v.Complaint.ComplainedRecipients, v.DeliveryDelay.DelayedRecipients)
	for _, address := range v.Delivery.Recipients {
		recipients = append(recipients, sesRecipient{EmailAddress: address})
	}
	if len(recipients) == 0 {
		recipients = make([]sesRecipient, 1)
	}
	var events []Event
	for _, r := range recipients {
		one, addresses := e, v.Mail.Destination
		if r.EmailAddress != "" {
			addresses = []string{r.EmailAddress}
		}
		if e.Status == "Bounce" {
			one.classifySESBounce(v.Bounce.BounceType, v.Bounce.BounceSubType, r.Status+" "+r.DiagnosticCode)
			// Only the action "failed" is final (RFC 3464 section 2.3.3).
			switch strings.ToLower(r.Action) {
			case "delayed":
				one.Kind = Deferred
			case "delivered", "relayed", "expanded":
				one.Kind = Other
			}
		}
		events = append(events, one.copyPerRecipient(addresses)...)
	}
	return events, nil
}

// sesPreferences holds a contact's subscriptions to the topics of a contact list.
type sesPreferences struct {
	UnsubscribeAll          bool
	TopicSubscriptionStatus []struct{ TopicName, SubscriptionStatus string }
}

// allTopics stands for an opt-out from the whole contact list. It is not a valid topic name.
const allTopics = "*"

// optOuts returns the topics that the contact has opted out of.
func (p sesPreferences) optOuts() (topics []string) {
	if p.UnsubscribeAll {
		topics = append(topics, allTopics)
	}
	for _, t := range p.TopicSubscriptionStatus {
		if t.SubscriptionStatus == "OptOut" {
			topics = append(topics, t.TopicName)
		}
	}
	return topics
}

// excludes reports whether the contact has opted out of a topic, or of the whole list.
func (p sesPreferences) excludes(topic string) bool {
	return p.UnsubscribeAll || slices.Contains(p.optOuts(), topic)
}

// splitSubscription returns the events for a change of preferences, which can leave some topics and rejoin others.
func splitSubscription(e Event, before, after sesPreferences) []Event {
	if len(after.optOuts()) == 0 {
		e.OptIn = len(before.optOuts()) > 0
		return []Event{e}
	}
	var events []Event
	if left := slices.DeleteFunc(after.optOuts(), before.excludes); len(left) > 0 {
		out := e
		out.OptOut = true
		if !after.UnsubscribeAll {
			out.Groups = strings.Join(left, " ")
		}
		events = append(events, out)
	}
	var rejoined []string
	for _, t := range after.TopicSubscriptionStatus {
		if before.excludes(t.TopicName) && !after.excludes(t.TopicName) {
			rejoined = append(rejoined, t.TopicName)
		}
	}
	e.OptIn = len(rejoined) > 0
	e.Groups = strings.Join(rejoined, " ")
	if e.OptIn || len(events) == 0 {
		events = append(events, e)
	}
	return events
}

// sesRecipient is an address that an SES event names. Only bounces have the other fields.
type sesRecipient struct{ EmailAddress, Action, Status, DiagnosticCode string }

// classifySESBounce classifies a bounce by the SES bounce types, which Resend also uses.
func (e *Event) classifySESBounce(bounceType, subtype, diagnostic string) {
	e.Status += " " + bounceType + " " + subtype
	e.diagnostic = diagnostic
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
