package request

import (
	"fmt"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

// checkRequirements returns an error if a request lacks the entity or the attachment that its policy requires.
func checkRequirements(p *policy.Policy, req *notifier.Request) error {
	isFile := func(f notifier.Attachment) bool { return f.ContentID == "" }
	isEmail := func(ch policy.Channel) bool {
		return ch.Channel == notifier.ChannelEmail && len(req.To[ch.Channel]) > 0
	}
	switch {
	case p.RequireEntity && req.Entity == "":
		return invalidField("entity", fmt.Sprintf("message type %s requires entity and version", p.Type))
	case p.Attachments.Required && slices.ContainsFunc(p.Channels, isEmail) && !slices.ContainsFunc(req.Attachments, isFile):
		return invalidField("attachments", fmt.Sprintf("message type %s requires an attachment in its emails; inline images do not count", p.Type))
	}
	return nil
}
