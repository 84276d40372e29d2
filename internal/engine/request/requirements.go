package request

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/cell"
	"github.com/notifier/notifier/policy"
)

// checkData validates a request's data. A table cell has the variable's type if templates can read it as that type.
func checkData(p *policy.Policy, req *notifier.Request) error {
	data := req.Data
	if len(req.Cells) > 0 {
		data = maps.Clone(data)
	}
	for _, name := range req.Cells {
		text, ok := data[name].(string)
		if !ok {
			continue
		}
		switch p.Data[name].Type {
		case policy.TypeNumber:
			digits, err := cell.Number(text, req.CellLocale)
			if err != nil {
				return invalidField("data."+name, fmt.Sprintf("message type %s requires a number: %v", p.Type, err))
			}
			data[name] = json.Number(digits)
		case policy.TypeBoolean:
			if value, ok := cell.Bool(text); ok {
				data[name] = value
			}
		case policy.TypeList:
			if items, ok := cell.List(text); ok {
				data[name] = items
			}
		case policy.TypeString, policy.TypeObject: // a cell is a string already, and is never an object
		}
	}
	return p.CheckData(data)
}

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
