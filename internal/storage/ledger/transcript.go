package ledger

import "github.com/notifier/notifier"

// Transcript is a notification together with everything that was stored for sending it, even if it is secret.
type Transcript struct {
	Notification *notifier.Notification
	// Records have their Content, unless it was removed.
	Records     Records
	Attachments []notifier.Attachment
	// Damaged is true if some of the content or attachments could not be decoded.
	Damaged bool
}

// Size returns the number of bytes of content and attachments in t.
func (t *Transcript) Size() (size int) {
	for i := range t.Records {
		size += len(t.Records[i].Delivery.Content)
	}
	for _, f := range t.Attachments {
		size += len(f.Content)
	}
	return size
}
