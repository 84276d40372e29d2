package ledger

import (
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/reach"
)

// ConsentKind is what a recipient chose.
type ConsentKind string

// The kinds of consent. Their values are stored.
const (
	OptIn  ConsentKind = "opt_in"
	OptOut ConsentKind = "opt_out"
	// OptOutExceptCodes is an informal reply, which the provider did not recognize.
	OptOutExceptCodes ConsentKind = "opt_out_except_codes"
	// OptOutOfBackups is a reply that may not be an opt-out at all.
	OptOutOfBackups ConsentKind = "opt_out_of_backups"
)

// Consent is an opt-out or opt-in that a provider reported. It belongs to no tenant, and applies even if no message to the
// address is stored.
//
// Among those that differ only in Status and the times, the ledger keeps the latest choice. Consents never end: an opt-out
// is in effect unless an opt-in is later, so concurrent and late reports need no lock.
type Consent struct {
	Kind    ConsentKind
	Channel notifier.Channel
	Address string
	// Account reported the choice. Sender is the number or messaging service that received an opt-out, if it is known.
	Account, Sender string
	// List is the provider's stream, group or contact list, if the choice is limited to one.
	List string
	// Topic and Tenant limit an opt-in.
	Topic, Tenant string
	// Status is the provider's description of an opt-out.
	Status string
	// ChosenAt is when the recipient made the choice. The ledger sets StoredAt if it is zero.
	ChosenAt, StoredAt time.Time
}

// ConsentSubject returns the lookup key of an address's consents, which is the same for all of its spellings.
func ConsentSubject(address string) string {
	return notifier.Child("consent", reach.CanonicalAddress(address))
}

// ConsentColumns lists the columns of the table consent in the order of Consent's fields.
const ConsentColumns = `kind, channel, address, account, sender, list, topic, tenant, status, chosen_at, stored_at`

// OnConsentConflictSQL ends an insert into the table consent.
const OnConsentConflictSQL = ` ON CONFLICT (subject, channel, kind, account, sender, list, topic, tenant)
	DO UPDATE SET status = excluded.status, chosen_at = excluded.chosen_at, stored_at = excluded.stored_at
	WHERE excluded.chosen_at > consent.chosen_at`

// AccountSender is a number or messaging service that an account has had.
type AccountSender struct {
	Channel         notifier.Channel
	Account, Sender string
}
