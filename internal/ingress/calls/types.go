package calls

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

// MessageType holds the settings of a type that a sender may read.
type MessageType struct {
	Type     string            `json:"type"`
	Priority notifier.Priority `json:"priority"`
}

// Types returns the message types that the caller may send.
func (svc *Service) Types(who *Caller) ([]MessageType, error) {
	reader, ok := svc.Reader.(interface{ Policies() *policy.Set })
	if !ok {
		return nil, &notifier.Error{Code: notifier.CodeNotFound, Field: "path", Message: "this server does not list message types"}
	}
	policies, types := reader.Policies(), []MessageType{}
	for _, name := range policies.Types() {
		if who.RequireType(name) == nil {
			types = append(types, MessageType{name, policies.Policy(name).Priority})
		}
	}
	return types, nil
}
