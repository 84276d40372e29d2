package request

import (
	"fmt"
	"mime"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/attachment"
	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/policy"
)

// MaxAttachments is the largest number of files in a request.
const MaxAttachments = 20

// maxFileField limits a file's name and type, so that each fits on a header line when encoded.
const maxFileField = 255

var contentID = lazyregexp.New(`^[A-Za-z0-9._@-]{0,128}$`)

// CheckAttachments validates files and checks them against their type's policy.
func CheckAttachments(p *policy.Policy, files []notifier.Attachment) error {
	switch size, limit := attachment.Size(files), p.Attachments.MaxBytes; {
	case len(files) > 0 && limit == 0:
		return invalidField("attachments", fmt.Sprintf("type %q does not allow attachments; set attachments.max_bytes in its policy", p.Type))
	case size > limit:
		return &notifier.Error{Code: notifier.CodePayloadTooLarge, Field: "attachments",
			Message: fmt.Sprintf("the files total %d bytes; type %q allows %d (attachments.max_bytes)", size, p.Type, limit),
			Details: map[string]any{"size": size, "limit": limit}}
	}
	return checkFiles(files)
}

// checkFiles applies the rules that do not depend on a policy.
func checkFiles(files []notifier.Attachment) error {
	if len(files) > MaxAttachments {
		return invalidField("attachments", fmt.Sprintf("must not have more than %d files", MaxAttachments))
	}
	for i, f := range files {
		if field, problem := fileProblem(f, files[:i]); problem != "" {
			return invalidField(fmt.Sprintf("attachments[%d].%s", i, field), problem)
		}
	}
	return nil
}

func fileProblem(f notifier.Attachment, earlier []notifier.Attachment) (field, problem string) {
	if problem := filenameProblem(f.Filename); problem != "" {
		return "filename", problem
	}
	if problem := contentTypeProblem(f.ContentType); problem != "" {
		return "content_type", problem
	}
	switch {
	case !contentID.MatchString(f.ContentID):
		return "content_id", "must be at most 128 ASCII letters, digits and the characters . _ - @, without angle brackets"
	case f.ContentID != "" && slices.ContainsFunc(earlier, func(e notifier.Attachment) bool { return e.ContentID == f.ContentID }):
		return "content_id", "is already used by another attachment"
	case len(f.Content) == 0:
		return "content", "is required and must not be empty"
	}
	return "", ""
}

func filenameProblem(name string) string {
	switch {
	case strings.Trim(name, ". ") == "":
		return "a file name is required, such as receipt.pdf"
	case strings.ContainsAny(name, `/\`):
		return "must not contain a slash or backslash; omit the directory"
	case strings.Contains(name, "=?"):
		// Email clients decode RFC 2047 words in file names, which would bypass these checks.
		return `must not contain "=?"; send the name as unencoded UTF-8`
	case strings.ContainsAny(name, "\u2028\u2029\u202d\u202e"):
		return "must not contain a line separator or a text direction override"
	}
	return TextProblem(name, maxFileField)
}

func contentTypeProblem(contentType string) string {
	if problem := TextProblem(contentType, maxFileField); problem != "" {
		return problem
	}
	media, _, err := mime.ParseMediaType(contentType)
	switch top, _, ok := strings.Cut(media, "/"); {
	case err != nil || !ok:
		return "must be a media type, such as application/pdf"
	case top == "multipart" || top == "message":
		// Email clients would parse the content of such a file as further MIME parts.
		return "must not be a multipart or message type; use application/octet-stream"
	}
	return ""
}
