package notifier

import "time"

// Event reports that a delivery finished, or that its result changed afterwards. It never
// contains message content.
type Event struct {
	// ID is unique. It is also the cursor for the events that follow.
	ID string `json:"id"`
	// Sequence numbers a tenant's events from 1, without gaps.
	Sequence int64 `json:"sequence"`
	// At is when the ledger recorded the change.
	At           time.Time  `json:"at"`
	Notification ID         `json:"notification"`
	Delivery     DeliveryID `json:"delivery"`
	// Type is the notification's message type.
	Type    string  `json:"type"`
	Channel Channel `json:"channel"`
	Account string  `json:"account"`
	State   State   `json:"state"`
	Reason  Reason  `json:"reason,omitzero"`
	// Complaint is true if the recipient reported the message as spam.
	Complaint bool `json:"complaint,omitzero"`

	// Recipient and Address are empty if the notification was erased. Past retention, Key is
	// empty too. Address is not masked, and is set only if Reason is ReasonInvalidAddress.
	Key       string `json:"key,omitzero"`
	Recipient string `json:"recipient,omitzero"`
	Address   string `json:"address,omitzero"`
}

// EventPage is a part of a tenant's event feed, oldest first.
type EventPage struct {
	Events []Event `json:"events"`
	// NextCursor continues after this page. It is never empty.
	NextCursor string `json:"next_cursor"`
	// HasMore is false if the page reached the current end of the feed.
	HasMore bool `json:"has_more"`
}
