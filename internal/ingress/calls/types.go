package calls

import (
	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

// policyReader is an optional capability of a Reader.
type policyReader interface{ Policies() *policy.Set }

// MessageType holds the settings of a type that a sender may read.
type MessageType struct {
	Type     string            `json:"type"`
	Priority notifier.Priority `json:"priority"`
}

// Types returns the message types that the caller may send.
func (svc *Service) Types(who *Caller) ([]MessageType, error) {
	if svc.policies == nil {
		return nil, &notifier.Error{Code: notifier.CodeNotFound, Field: "path", Message: "this server does not list message types"}
	}
	policies, types := svc.policies.Policies(), []MessageType{}
	for _, name := range policies.Types() {
		if who.RequireType(name) == nil {
			types = append(types, MessageType{name, policies.Policy(name).Priority})
		}
	}
	return types, nil
}
