package convert

import (
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// A choice that a provider reported was stored as a suppression of the empty tenant, its record. An opt-out was also
// listed as a suppression of each tenant and type that it blocked.
//
//	                  Type              Evidence
//	opt-out record    REPORTER          STATUS NOTES
//	opt-in record     REPORTER TOPIC    the tenant, if any
//	listed opt-out    the type          STATUS NOTES; DELIVERY REPORTER
const (
	recordAuthor    = "(choice)"
	accountPrefix   = ", via account "
	listPrefix      = ", list "
	deliveryPrefix  = "; "
	exceptCodesNote = " (codes exempt)"
	senderNote      = " (sender "
	topicNote       = " (topic "
	noteEnd         = ")"
)

// SuppressionsStep is the name of the step after which a ledger must call Suppressions.
const SuppressionsStep = "converting opt-outs and suppressions"

// PageSize is the number of suppressions to convert at a time.
const PageSize = 5000

// Row is a stored suppression with its lookup key.
type Row struct {
	notifier.Suppression
	StoredSubject string
}

// Suppressions converts rows. The ledger must store the Subject and Origin of each changed suppression, and add the
// consents. The migration's next step deletes their records.
func Suppressions(rows []Row) (changed []notifier.Suppression, consents []ledger.Consent) {
	for _, r := range rows {
		s := r.Suppression
		if s.Tenant == "" && s.By == recordAuthor {
			if s.EndedAt.IsZero() {
				consents = append(consents, parseRecord(&s))
			}
			continue
		}
		s.Origin = parseOrigin(&s)
		if s.Origin != (notifier.SuppressionOrigin{}) || s.Subject() != r.StoredSubject {
			changed = append(changed, s)
		}
	}
	return changed, consents
}

func parseRecord(s *notifier.Suppression) ledger.Consent {
	c := ledger.Consent{Kind: ledger.ConsentKind(s.Cause), Channel: s.Channel, Address: s.Address.Value, ChosenAt: s.Since, StoredAt: s.At}
	reporter := strings.TrimPrefix(s.Type, accountPrefix)
	if c.Kind == ledger.OptIn {
		c.Tenant = s.Evidence
		reporter, c.Topic = cutNote(reporter, topicNote)
	} else {
		var notes notifier.SuppressionOrigin
		c.Status, notes = cutNotes(s.Evidence)
		c.Sender = notes.Sender
		c.Topic = notes.Topic
		if notes.SparesCodes {
			c.Kind = ledger.OptOutExceptCodes
		}
	}
	c.Account, c.List, _ = strings.Cut(reporter, listPrefix)
	return c
}

// parseOrigin reads only evidence that notifier wrote. An operator's free text can look the same.
func parseOrigin(s *notifier.Suppression) (o notifier.SuppressionOrigin) {
	isOptOut := s.Cause == notifier.CauseStop || s.Cause == notifier.CauseUnsubscribe
	if s.By == notifier.ByProvider && isOptOut {
		o = parseListedOptOut(s.Evidence)
		o.Refusal = o.Refusal && s.Cause == notifier.CauseStop
	}
	if s.Address.Value != "" && (s.By == notifier.ByProvider || s.By == notifier.ByRecipient) {
		o.Delivery = findDelivery(s.Evidence)
	}
	return o
}

func parseListedOptOut(evidence string) notifier.SuppressionOrigin {
	status, reporter, _ := strings.CutLast(evidence, accountPrefix)
	before, id, _ := strings.CutLast(status, deliveryPrefix)
	_, err := notifier.ParseDeliveryID(id)
	isRefusal := err != nil // a refusal names its delivery within the status
	if !isRefusal {
		status = before
	}
	_, o := cutNotes(status)
	o.Refusal = isRefusal
	o.Account, o.List, _ = strings.Cut(reporter, listPrefix)
	return o
}

// cutNotes removes the notes from the end of an opt-out's status.
func cutNotes(text string) (status string, notes notifier.SuppressionOrigin) {
	status, notes.SparesCodes = strings.CutSuffix(text, exceptCodesNote)
	status, notes.Topic = cutNote(status, topicNote)
	status, notes.Sender = cutNote(status, senderNote)
	return status, notes
}

func cutNote(text, note string) (rest, value string) {
	rest, value, _ = strings.CutLast(text, note)
	return rest, strings.TrimSuffix(value, noteEnd)
}

var deliveryIDPattern = lazyregexp.New(notifier.DeliveryPrefix + `[0-9a-z]+`)

// findDelivery returns the delivery that caused an automatic suppression, or zero. Every release wrote its ID after any
// text from the provider.
func findDelivery(evidence string) notifier.DeliveryID {
	found := deliveryIDPattern.FindAllString(evidence, -1)
	if len(found) == 0 {
		return notifier.DeliveryID{}
	}
	id, err := notifier.ParseDeliveryID(found[len(found)-1])
	if err != nil {
		return notifier.DeliveryID{}
	}
	return id
}
