package simulate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"slices"

	"github.com/notifier/notifier/internal/text/lazyregexp"
)

const (
	// maxExpoPayload is the most that Apple and Google accept. Expo reports a larger push only in its receipt.
	maxExpoPayload    = 4096
	maxExpoCollapseID = 64
)

var expoToken = lazyregexp.New(`^(Expo(nent)?PushToken\[.+\]|[0-9A-Za-z]{8}(-[0-9A-Za-z]{4}){3}-[0-9A-Za-z]{12})$`)

// expoMessage has the fields of a push to Expo.
// https://docs.expo.dev/push-notifications/sending-notifications/#message-request-format
type expoMessage struct {
	expoContent
	To, Priority    string
	TTL, Expiration float64

	// encoded is the message as received, and inList is true if it was the only item of a list.
	encoded json.RawMessage
	inList  bool
}

// expoContent has the fields that reach the device.
type expoContent struct {
	Title, Subtitle, Body, ChannelID, Icon, CategoryID, ThreadID        string                     `json:",omitzero"`
	CollapseID, Tag, InterruptionLevel, TargetContentID, FilterCriteria string                     `json:",omitzero"`
	Sound                                                               json.RawMessage            `json:",omitzero"`
	Data                                                                map[string]json.RawMessage `json:",omitzero"`
	RichContent                                                         struct{ Image string }     `json:",omitzero"`
	Badge                                                               uint                       `json:",omitzero"`
	RelevanceScore                                                      float64                    `json:",omitzero"`
	MutableContent, ContentAvailable                                    bool                       `json:",omitzero"`
}

// parseExpoMessage decodes and validates a request. After an error, the result has the fields that could be decoded.
func parseExpoMessage(body []byte) (*expoMessage, error) {
	m := &expoMessage{encoded: body}
	var list []json.RawMessage
	if json.Unmarshal(body, &list) == nil {
		if len(list) != 1 {
			return m, errors.New("the simulator accepts one message per request")
		}
		m.encoded = list[0]
		m.inList = true
	}
	d := json.NewDecoder(bytes.NewReader(m.encoded))
	d.DisallowUnknownFields()
	if err := d.Decode(m); err != nil {
		return m, err
	}
	return m, m.check()
}

func (m *expoMessage) check() error {
	switch {
	case m.To == "":
		return errors.New(`"to" is required`)
	case m.TTL < 0:
		return errors.New(`"ttl" must not be negative`)
	case !slices.Contains([]string{"", "default", "normal", "high"}, m.Priority):
		return errors.New(`"priority" must be default, normal or high`)
	case !slices.Contains([]string{"", "passive", "active", "time-sensitive", "critical"}, m.InterruptionLevel):
		return errors.New(`"interruptionLevel" must be passive, active, time-sensitive or critical`)
	case len(m.CollapseID) > maxExpoCollapseID:
		return errors.New(`"collapseId" must have at most 64 bytes`)
	}
	return nil
}

// content returns the encoded fields that reach the device, which are the same in every attempt.
func (m *expoMessage) content() []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)      // escaping would count toward the size limit
	_ = enc.Encode(m.expoContent) // it was decoded from JSON
	return b.Bytes()
}

func (m *expoMessage) effectKey() (key string) {
	_ = json.Unmarshal(m.Data["notifier_id"], &key) // other senders do not set it
	return key
}

// replacementID returns the ID by which the push replaces a displayed one: collapseId on iOS, and tag on Android.
func (m *expoMessage) replacementID() string { return cmp.Or(m.CollapseID, m.Tag) }
