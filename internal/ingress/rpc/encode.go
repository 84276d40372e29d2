package rpc

import (
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/phrase"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// encodeTime converts the zero time to nil.
func encodeTime(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}

func encodeList[T, M any](all []T, encode func(*T) *M) []*M {
	out := make([]*M, len(all))
	for i := range all {
		out[i] = encode(&all[i])
	}
	return out
}

func encodeOptionalTime(t *time.Time) *timestamppb.Timestamp {
	if t == nil {
		return nil
	}
	return timestamppb.New(*t)
}

func encodeNotification(n *notifier.Notification) *notifierv1.Notification {
	out := &notifierv1.Notification{
		Id:            n.ID.String(),
		Key:           n.Key,
		Type:          n.Type,
		Recipient:     n.Recipient,
		State:         string(n.State),
		Counts:        make(map[string]int32, len(n.Counts)),
		Order:         string(n.Order),
		PolicyVersion: n.PolicyVersion,
		AcceptedAt:    encodeTime(n.AcceptedAt),
		SendAt:        encodeTime(n.SendAt),
		ExpiresAt:     encodeTime(n.ExpiresAt),
		Repeats:       int32(n.Repeats),
		Cancel:        n.Cancel,
		Attachments:   encodeAttachments(n.Attachments),
		Deliveries:    encodeList(n.Deliveries, encodeDelivery),
	}
	if n.ResendOf != (notifier.DeliveryID{}) {
		out.ResendOf = n.ResendOf.String()
	}
	for state, of := range n.Counts {
		out.Counts[string(state)] = int32(of)
	}
	return out
}

func encodeDelivery(d *notifier.DeliveryState) *notifierv1.Delivery {
	out := &notifierv1.Delivery{
		Id:              d.ID.String(),
		Channel:         string(d.Channel),
		Account:         d.Account,
		Address:         validUTF8(d.Address),
		State:           string(d.State),
		Reason:          string(d.Reason),
		Cause:           string(d.Cause),
		Copy:            d.Copy,
		PossibleEffects: int32(d.PossibleEffects),
		Possibly:        phrase.Strings(d.Possibly),
		NextAttemptAt:   encodeOptionalTime(d.NextAttemptAt),
		CollapseId:      d.CollapseID,
		Hop:             int32(d.Hop),
		Paused:          d.Paused,
		AwaitReceipt:    d.AwaitReceipt,
		Segments:        int32(d.Segments),
		Attempts:        encodeList(d.Attempts, encodeAttempt),
		Receipts:        encodeList(d.Receipts, encodeReceipt),
	}
	if d.RedriveOf != (notifier.DeliveryID{}) {
		out.RedriveOf = d.RedriveOf.String()
	}
	for i := range d.Acts {
		a := &d.Acts[i]
		out.Acts = append(out.Acts, &notifierv1.Act{At: encodeTime(a.At), Act: string(a.Act), By: a.By, Why: a.Why})
	}
	for _, r := range d.Resends {
		out.Resends = append(out.Resends, &notifierv1.ResendLink{
			At: encodeTime(r.At), ResentAs: encodeOptionalID(r.ResentAs), ResendOf: encodeOptionalID(r.ResendOf), By: r.By, Why: r.Why,
		})
	}
	return out
}

func encodeOptionalID(id notifier.DeliveryID) string {
	if id == (notifier.DeliveryID{}) {
		return ""
	}
	return id.String()
}

func encodeAttempt(a *notifier.AttemptView) *notifierv1.Attempt {
	return &notifierv1.Attempt{
		Fence:          a.Fence,
		StartedAt:      encodeOptionalTime(a.StartedAt),
		FinishedAt:     encodeOptionalTime(a.FinishedAt),
		Outcome:        a.Outcome,
		Reason:         string(a.Reason),
		ProviderStatus: validUTF8(a.ProviderStatus),
		ProviderId:     validUTF8(a.ProviderID),
		Worker:         a.Worker,
		Late:           a.Late,
		Account:        a.Account,
	}
}

func encodeReceipt(r *notifier.ReceiptView) *notifierv1.Receipt {
	return &notifierv1.Receipt{
		At:             encodeTime(r.At),
		State:          string(r.State),
		Reason:         string(r.Reason),
		Complaint:      r.Complaint,
		ProviderStatus: validUTF8(r.ProviderStatus),
		ProviderId:     validUTF8(r.ProviderID),
		Overridden:     r.Overridden,
	}
}

func encodePause(p *notifier.Pause) *notifierv1.Pause {
	return &notifierv1.Pause{
		Id:          p.ID,
		Type:        p.Type,
		Channel:     string(p.Channel),
		Account:     p.Account,
		Tenant:      p.Tenant,
		Order:       string(p.Order),
		Cause:       string(p.Cause),
		Why:         p.Why,
		By:          p.By,
		Since:       encodeTime(p.Since),
		Until:       encodeTime(p.Until),
		FirstExpiry: encodeTime(p.FirstExpiry),
		Report:      p.Report,
		GapStart:    encodeTime(p.GapStart),
		EndedAt:     encodeTime(p.EndedAt),
		EndedBy:     p.EndedBy,
		EndedWhy:    p.EndedWhy,
	}
}

func encodeSuppression(s *notifier.Suppression) *notifierv1.Suppression {
	out := &notifierv1.Suppression{
		Id:        s.ID,
		Recipient: s.Recipient,
		Channel:   string(s.Channel),
		Type:      s.Type,
		Cause:     string(s.Cause),
		Evidence:  validUTF8(s.Evidence),
		By:        s.By,
		At:        encodeTime(s.At),
		Since:     encodeTime(s.Since),
		EndedAt:   encodeTime(s.EndedAt),
		EndedBy:   s.EndedBy,
		EndedWhy:  s.EndedWhy,
	}
	if s.Address.Value != "" {
		out.Address = s.Address.String()
	}
	if !s.Delivery.Notification.IsZero() {
		out.Delivery, out.DeliveryRecipient = s.Delivery.String(), s.DeliveryRecipient
	}
	return out
}
