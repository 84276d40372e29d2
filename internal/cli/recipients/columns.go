package recipients

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/cli/addresslist"
	"github.com/notifier/notifier/internal/provider/channeltable"
)

var (
	// variableName matches headers that are used as written, such as firstName.
	variableName = regexp.MustCompile(`^[a-z_]\w*$`)
	nonWord      = regexp.MustCompile(`[^\pL\pN]+`)
	// roundedNumber matches a long number after a spreadsheet has dropped its last digits.
	roundedNumber = regexp.MustCompile(`^\d([.,]\d+)?[Ee]\+\d+$`)
)

// Columns assigns the columns of a recipient file to fields. A field is recipient,
// locale, time_zone, a channel or data.NAME.
type Columns struct {
	// assigned maps a header in snake case to the fields that -column gave it.
	assigned map[string][]string
	ignored  []string
}

// Assign parses a value of -column.
func (m *Columns) Assign(s string) error {
	field, header, _ := strings.Cut(s, "=")
	if header = snakeCase(header); snakeCase(field) == "" || header == "" {
		return errors.New(`expected field=header, such as "recipient=User ID"`)
	}
	if m.assigned == nil {
		m.assigned = map[string][]string{}
	}
	m.assigned[header] = append(m.assigned[header], defaultField(field))
	return nil
}

// Ignore parses a value of -ignore.
func (m *Columns) Ignore(s string) error {
	for header := range strings.SplitSeq(s, ",") {
		m.ignored = append(m.ignored, snakeCase(header))
	}
	return nil
}

// fieldsOf returns the fields that a column fills.
func (m *Columns) fieldsOf(header string) []string {
	name, field := snakeCase(header), defaultField(header)
	switch assigned := m.assigned[name]; {
	case slices.Contains(m.ignored, name):
		return assigned
	case assigned == nil:
		return []string{field}
	case isChannel(field) && slices.Equal(assigned, []string{"recipient"}):
		return []string{"recipient", field} // the address doubles as the ID
	default:
		return assigned
	}
}

// checkHeader returns an error unless the columns provide a recipient and an address.
func (m *Columns) checkHeader(headers []string) error {
	if len(headers) > 0 && strings.HasPrefix(headers[0], "{") {
		return errors.New("no header row") // the names in a JSON object would pass for headers
	}
	for _, name := range slices.Sorted(maps.Keys(m.assigned)) {
		if !slices.ContainsFunc(headers, func(h string) bool { return snakeCase(h) == name }) {
			return fmt.Errorf("no column %q, which -column refers to", name)
		}
	}
	var fields []string
	for _, header := range headers {
		fields = append(fields, m.fieldsOf(header)...)
	}
	switch {
	case !slices.Contains(fields, "recipient"):
		return errors.New(`no column "recipient"; add a header row, or select the column of user IDs with -column recipient=HEADER`)
	case !slices.ContainsFunc(fields, isChannel):
		return fmt.Errorf("no address column; name one after its channel (%s), or use -column email=HEADER", strings.ReplaceAll(strings.Trim(fmt.Sprint(notifier.Channels), "[]"), " ", ", "))
	}
	return nil
}

func snakeCase(s string) string {
	return strings.Trim(nonWord.ReplaceAllString(strings.ToLower(s), "_"), "_")
}

func isChannel(field string) bool {
	return slices.Contains(notifier.Channels[:], notifier.Channel(field))
}

// defaultField returns the field that a header names, or "" if the header is empty.
func defaultField(header string) string {
	header = strings.TrimSpace(header)
	name := snakeCase(header)
	switch letters := strings.ReplaceAll(name, "_", ""); {
	case strings.HasPrefix(header, "data."):
		return header
	case letters == "", letters == "recipient", letters == "locale", isChannel(letters):
		return letters
	case letters == "timezone":
		return "time_zone"
	case letters == "emailaddress":
		return "email"
	case letters == "phone", letters == "phonenumber":
		return "sms"
	case variableName.MatchString(header):
		return "data." + header
	}
	return "data." + name
}

// recipientBuilder builds an item of "recipients" from cells or decoded JSON values. The
// server validates their types.
type recipientBuilder struct {
	fields, data map[string]any
	to           map[string][]any
}

func newRecipientBuilder() *recipientBuilder {
	return &recipientBuilder{fields: map[string]any{}, data: map[string]any{}, to: map[string][]any{}}
}

// set stores a value in each of the fields. An empty value is the same as none.
func (b *recipientBuilder) set(fields []string, value any) error {
	if value == nil || value == "" {
		return nil
	}
	for _, field := range fields {
		into, v := b.fields, value
		name, isData := strings.CutPrefix(field, "data.")
		switch text, isText := value.(string); {
		case field == "":
			return errors.New("a value has no column header; add the header, or quote values that contain the separator")
		case isChannel(field):
			b.addAddresses(notifier.Channel(field), value)
			continue
		case isData:
			into = b.data
		case roundedNumber.MatchString(text):
			return fmt.Errorf("%s %s was rounded by a spreadsheet; format the column as text and export it again", field, text)
		case isText && slices.ContainsFunc(fields, isChannel):
			v = notifier.Folded(addresslist.Clean(text)) // all spellings of an address are one recipient
		}
		if into[name] != nil {
			return fmt.Errorf("several columns set %s; rename one or skip it with -ignore", field)
		}
		into[name] = v
	}
	return nil
}

func (b *recipientBuilder) addAddresses(ch notifier.Channel, value any) {
	add := func(address any) { b.to[string(ch)] = append(b.to[string(ch)], address) }
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			b.addAddresses(ch, item)
		}
	case string:
		if strings.HasPrefix(v, "{") && json.Valid([]byte(v)) { // such as a Web Push subscription
			add(json.RawMessage(v))
			return
		}
		// A URL may contain separators, and "ann,lee@example.com" is a typo, not a list.
		entries := addresslist.Split(v)
		if ch == notifier.ChannelWebhook || slices.ContainsFunc(entries, func(e string) bool { return addresslist.GuessChannel(e) != ch }) {
			entries = []string{addresslist.Clean(v)}
		}
		for _, entry := range entries {
			add(map[string]string{channeltable.Rows[ch].Address.Value: entry})
		}
	default:
		add(v)
	}
}

func (b *recipientBuilder) encode() (json.RawMessage, error) {
	if b.fields["to"] = b.to; len(b.data) > 0 {
		b.fields["data"] = b.data
	}
	return json.Marshal(b.fields)
}
