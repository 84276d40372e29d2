package calls

import "github.com/notifier/notifier/internal/request"

// maxAttachmentBody fits the largest attachments in base64, with line breaks and JSON escapes.
const maxAttachmentBody = 16 << 20

// SendLimit returns the size limit of a caller's send request. It does not vary with a policy's max_bytes, so a replay
// still succeeds after that setting is lowered.
func (svc *Service) SendLimit(who *Caller) int {
	if svc.policies != nil && svc.policies.Policies().AllowsAttachments(func(typ string) bool { return request.MatchType(who.Types, typ) }) {
		return maxAttachmentBody
	}
	return MaxBody
}

// CheckSize limits the encoded size of a notification without its attachments.
func CheckSize(size int) error {
	if size > MaxBody {
		return TooLarge("notification, not counting attachments,", MaxBody)
	}
	return nil
}
