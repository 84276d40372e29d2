package relay

import (
	"errors"
	"fmt"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/notifier/notifier/internal/text/spelling"
	"github.com/notifier/notifier/internal/text/textfile"
)

const (
	// maxRecordBytes is the server's limit for one message.
	maxRecordBytes = 256 << 10
	// maxClockSkew limits timestamps in the future, which would extend the maximum age.
	maxClockSkew = time.Hour
)

// record is a row or message from a source.
type record struct {
	// origin locates the record in its source. It is never used as an idempotency key,
	// because it changes if the producer publishes the record again.
	origin string
	// headerKey is the value of the Idempotency-Key header, if any.
	headerKey string
	body      []byte
	created   time.Time
}

// request returns the record as a batch item with a fixed expiry. Once the server has
// forgotten the idempotency key, it rejects a replay as expired instead of sending it again.
func (r *record) request(now time.Time, maxAge time.Duration) (body []byte, expires time.Time, err error) {
	if r.created.Unix() <= 0 || r.created.After(now.Add(maxClockSkew)) {
		return nil, expires, errors.New("the record's timestamp is missing or more than an hour in the future")
	}
	fields, err := parseObject(r.body)
	if err != nil {
		return nil, expires, err
	}
	switch key := fields.text("key"); {
	case key == "" && r.headerKey == "":
		return nil, expires, errors.New(`the record has no idempotency key: set the "key" field`)
	case key == "":
		fields.set("key", r.headerKey)
	case r.headerKey != "" && r.headerKey != key:
		return nil, expires, errors.New(`the "key" field and the Idempotency-Key header differ`)
	}
	start, err := fields.time("send_at")
	if err != nil {
		return nil, expires, err
	}
	if start.Before(r.created) {
		start = r.created
	}
	if expires, err = fields.time("expires_at"); err != nil {
		return nil, expires, err
	}
	if limit := start.Add(maxAge); expires.IsZero() || expires.After(limit) {
		expires = limit
		fields.set("expires_at", limit.UTC().Format(time.RFC3339Nano))
	}
	body, err = json.Marshal(fields, json.Deterministic(true))
	return body, expires, err
}

// object is a JSON object with undecoded values, so unknown fields and large numbers
// pass through unchanged.
type object map[string]jsontext.Value

func parseObject(body []byte) (object, error) {
	if len(body) > maxRecordBytes {
		return nil, fmt.Errorf("the record exceeds the limit of %d bytes", maxRecordBytes)
	}
	body = textfile.Unmarked(body)
	if jsontext.Value(body).Kind() != jsontext.KindBeginObject {
		return nil, errors.New("the record must be a JSON object")
	}
	var o object
	if err := json.Unmarshal(body, &o); err != nil {
		return nil, fmt.Errorf("the record is not valid JSON: %w", err)
	}
	return o, nil
}

// text returns a string field's value, "" for a missing or null field, and otherwise
// the field's JSON.
func (o object) text(name string) (s string) {
	if json.Unmarshal(o[name], &s) != nil {
		return string(o[name])
	}
	return s
}

func (o object) set(name, value string) {
	o[name], _ = jsontext.AppendQuote(nil, value) // invalid UTF-8 becomes U+FFFD, which no key may contain
}

func (o object) time(name string) (time.Time, error) {
	s := o.text(name)
	if s == "" {
		return time.Time{}, nil
	}
	t, err := spelling.Time(s)
	if err != nil {
		return t, fmt.Errorf("%s must be an RFC 3339 time, such as 2026-12-01T09:00:00Z", name)
	}
	return t, nil
}
