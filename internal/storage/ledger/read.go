package ledger

import "github.com/notifier/notifier"

// NoSuch returns the error for a resource that does not exist or belongs to another
// tenant.
func NoSuch(what string) error {
	return &notifier.Error{Code: notifier.CodeNotFound, Message: "there is no such " + what}
}
