package rpc

import (
	"cmp"
	"fmt"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/ingress/strictjson"
	"github.com/notifier/notifier/internal/provider/channeltable"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// parseTemplateData parses template data exactly as the HTTP API does, so that a request has the
// same fingerprint over both APIs.
func parseTemplateData(text string) (map[string]any, error) {
	if text == "" {
		return nil, nil
	}
	return strictjson.ObjectAt("data", text)
}

// fieldReader converts the fields of a request and keeps the first error.
type fieldReader struct{ err error }

func (r *fieldReader) time(field string, t *timestamppb.Timestamp) time.Time {
	at, err := readTime(field, t)
	r.err = cmp.Or(r.err, err)
	return at
}

// nonEmpty converts an optional field of a filter. problem is the error if the field is set but empty.
func (r *fieldReader) nonEmpty(field string, value *string, problem string) string {
	if value == nil {
		return ""
	}
	if *value == "" && r.err == nil {
		r.err = &notifier.Error{Code: notifier.CodeInvalid, Field: field, Message: problem}
	}
	return *value
}

// readTime converts an optional timestamp. It validates the year here because the
// start of year 1 is the zero time.Time and would look unset.
func readTime(field string, t *timestamppb.Timestamp) (time.Time, error) {
	if t == nil {
		return time.Time{}, nil
	}
	problem := "must be a valid timestamp"
	if t.IsValid() {
		problem = request.TimeProblem(t.AsTime())
	}
	if problem != "" {
		return time.Time{}, &notifier.Error{Code: notifier.CodeInvalid, Field: field, Message: problem}
	}
	return t.AsTime(), nil
}

// readAddresses groups addresses by channel. As over HTTP, the map is nil if there are
// none.
func readAddresses(in *notifierv1.Addresses) (map[notifier.Channel][]notifier.Address, error) {
	to := map[notifier.Channel][]notifier.Address{}
	var wrong error
	m := in.ProtoReflect()
	for i := range m.Descriptor().Fields().Len() {
		channel := m.Descriptor().Fields().Get(i)
		ch, list := notifier.Channel(channel.Name()), m.Get(channel).List()
		for j := range list.Len() {
			a, err := readAddress(fmt.Sprintf("to.%s[%d]", ch, j), channeltable.Rows[ch].Address.Value, list.Get(j).Message())
			wrong = cmp.Or(wrong, err)
			to[ch] = append(to[ch], a)
		}
	}
	if len(to) == 0 {
		return nil, wrong
	}
	return to, wrong
}

// readAddress converts one address message. at is its path in the request, for errors, and value names the field that
// holds the address itself, such as "token". The other fields mean the same on every channel.
func readAddress(at, value string, m protoreflect.Message) (notifier.Address, error) {
	a := notifier.Address{Value: m.Get(m.Descriptor().Fields().ByName(protoreflect.Name(value))).String()}
	if of, ok := m.Interface().(interface{ GetAccount() string }); ok {
		a.Account = of.GetAccount()
	}
	if of, ok := m.Interface().(interface{ GetName() string }); ok {
		a.Name = of.GetName()
	}
	if of, ok := m.Interface().(interface{ GetRole() string }); ok {
		a.Role = notifier.Role(of.GetRole())
	}
	if of, ok := m.Interface().(interface{ GetSecret() string }); ok {
		a.Secret = of.GetSecret()
	}
	if of, ok := m.Interface().(interface {
		GetKeys() *notifierv1.WebPushKeys
	}); ok {
		a.Keys = notifier.PushKeys{P256dh: of.GetKeys().GetP256Dh(), Auth: of.GetKeys().GetAuth()}
	}
	var err error
	if of, ok := m.Interface().(interface{ GetRegisteredAt() *timestamppb.Timestamp }); ok {
		a.RegisteredAt, err = readTime(at+".registered_at", of.GetRegisteredAt())
	}
	return a, err
}
