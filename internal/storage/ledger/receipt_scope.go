package ledger

import (
	"slices"
	"strings"

	"github.com/notifier/notifier"
)

// ApplicableEvidence returns the evidence from which the state of a delivery on channel ch follows. It omits two
// kinds of receipts:
//
//   - A delivered part of an SMS after another part has failed, because the recipient cannot read the message.
//   - The receipts of an account whose copy failed, if another account's copy has not.
//
// state and message are the stored outcome's state and provider ID. caller is the lease owner of the provider call
// that ended the delivery, or "" if none did.
func ApplicableEvidence(ch notifier.Channel, state notifier.State, message string, caller Owner, evidence []EvidenceSummary) []EvidenceSummary {
	if slices.ContainsFunc(evidence, func(w EvidenceSummary) bool { return w.followsFailedPart(ch, evidence) }) {
		all := evidence
		evidence = slices.DeleteFunc(slices.Clone(all), func(w EvidenceSummary) bool { return w.followsFailedPart(ch, all) })
	}
	if !slices.ContainsFunc(evidence, EvidenceSummary.isFailure) {
		return evidence
	}
	// After a failover, each account that was called may have sent a copy.
	_, sender := caller.Split()
	byAccount := map[string][]EvidenceSummary{}
	if state == notifier.StateSent && caller != "" {
		byAccount[sender] = nil
	}
	for _, w := range evidence {
		if account, known := w.reporter(); known {
			byAccount[account] = append(byAccount[account], w)
		} else if w.isReceipt() {
			return evidence // it may be about any copy
		}
	}
	var failed []string
	for account, receipts := range byAccount {
		own := ""
		if account == sender {
			own = message
		}
		if result, _ := Shown(notifier.StateSent, notifier.ReasonNone, own, receipts); result == notifier.StateRejected {
			failed = append(failed, account)
		}
	}
	if len(failed) == len(byAccount) {
		return evidence
	}
	return slices.DeleteFunc(slices.Clone(evidence), func(w EvidenceSummary) bool {
		account, known := w.reporter()
		return known && slices.Contains(failed, account)
	})
}

func (w EvidenceSummary) isReceipt() bool {
	_, ok := w.Kind.Receipt()
	return ok
}

func (w EvidenceSummary) isFailure() bool {
	state, ok := w.Kind.Receipt()
	return ok && state == notifier.StateRejected
}

// reporter returns the backup account that sent a receipt, or "" for the delivery's own account. The account is not
// known if the channel had only one, or if an earlier release stored the receipt.
func (w EvidenceSummary) reporter() (backup string, known bool) {
	_, backup, known = strings.Cut(strings.TrimPrefix(string(w.Owner), w.Message), "@")
	return backup, known && w.isReceipt()
}

// followsFailedPart reports whether w confirms a part of an SMS after another part has failed. The receipts of
// separate parts have no message ID.
func (w EvidenceSummary) followsFailedPart(ch notifier.Channel, evidence []EvidenceSummary) bool {
	if state, ok := w.Kind.Receipt(); ch != notifier.ChannelSMS || !ok || state != notifier.StateDelivered || w.Message != "" {
		return false
	}
	account, _ := w.reporter()
	return slices.ContainsFunc(evidence, func(other EvidenceSummary) bool {
		otherAccount, _ := other.reporter()
		return other.isFailure() && other.Message == "" && otherAccount == account && other.At.Before(w.At)
	})
}
