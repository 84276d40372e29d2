package request

import (
	"time"

	"github.com/notifier/notifier"
)

// Record is one delivery in an export.
type Record struct {
	Delivery        notifier.DeliveryID `json:"delivery"`
	Notification    notifier.ID         `json:"notification"`
	Key             string              `json:"key"`
	Type            string              `json:"type"`
	Recipient       string              `json:"recipient"`
	AcceptedAt      time.Time           `json:"accepted_at"`
	PolicyVersion   string              `json:"policy_version"`
	TemplateVersion string              `json:"template_version,omitzero"`
	Channel         notifier.Channel    `json:"channel"`
	// Address is complete for email and SMS. Tokens and URLs are masked, because they let their holder send.
	Address  string                 `json:"address"`
	State    notifier.State         `json:"state"`
	Reason   notifier.Reason        `json:"reason"`
	Attempts []notifier.AttemptView `json:"attempts"`
	Receipts []notifier.ReceiptView `json:"receipts"`
	// EndedAt is the time of the outcome, and ChangedAt that of the outcome or the latest evidence. Both are zero until
	// the delivery has finished.
	EndedAt   time.Time `json:"ended_at,omitzero"`
	ChangedAt time.Time `json:"changed_at,omitzero"`
	// Either Content or ContentOmitted is set. Attachments accompany Content.
	Content        notifier.Content `json:"content,omitzero"`
	ContentOmitted Omission         `json:"content_omitted,omitzero"`
	Attachments    []RecordedFile   `json:"attachments,omitzero"`
}

// Omission is the reason why a Record has no content.
type Omission string

// The reasons for omitting content.
const (
	OmittedSecret       Omission = "secret"
	OmittedExpired      Omission = "expired"
	OmittedErased       Omission = "erased"
	OmittedDamaged      Omission = "damaged"
	OmittedCancellation Omission = "cancellation"
)

// RecordedFile identifies an attachment without its content.
type RecordedFile struct {
	notifier.AttachmentView
	SHA256 string `json:"sha256"`
}
