package notifier

// MaxAttachmentBytes is the largest total size of a notification's attachments that a policy
// can allow.
const MaxAttachmentBytes = 10 << 20

// Attachment is a file that is sent with every email of a notification.
type Attachment struct {
	Filename string `json:"filename"`
	// ContentType is the media type, such as "application/pdf".
	ContentType string `json:"content_type"`
	// ContentID, if set, lets the HTML show the file inline: "logo" matches src="cid:logo".
	ContentID string `json:"content_id,omitempty"`
	Content   []byte `json:"content"`
}

// AttachmentView is the API representation of a stored Attachment.
type AttachmentView struct {
	Filename    string `json:"filename"`
	ContentType string `json:"content_type"`
	ContentID   string `json:"content_id,omitempty"`
	// Size is the length of the content in bytes.
	Size int `json:"size"`
}
