// Package strictjson reads what callers send as JSON, whichever door it came in by.
//
// Besides the grammar it refuses duplicate names, invalid UTF-8, lone surrogates
// and NUL, and holds depth, lengths and counts to the bounds of a request as it
// reads, so that a small document cannot take much memory. Numbers keep their
// digits. Its errors are *notifier.Error with the path of the value at fault.
package strictjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/request"
	"github.com/notifier/notifier/internal/text/textfile"
	"github.com/notifier/notifier/internal/text/timestamp"
)

// maxNumber is the longest number of a document, in characters.
const maxNumber = 64

// maxTime is the longest text that is read as a time.
const maxTime = 64

// readers are used again, with the room that they have made: for a small document, that
// takes as long as reading it.
var readers = sync.Pool{New: func() any { return new(jsontext.Decoder) }}

// Decoder reads one JSON document. Its methods read the next value, or say what is
// wrong with the one that was read last.
type Decoder struct {
	dec *jsontext.Decoder
	// in is what dec reads. A bytes.Buffer is read in place.
	in bytes.Buffer
	// at is the field of a request that holds the document; empty: it is the body.
	at string
	// text is the document, and skipped the length of the byte-order mark before it.
	text    []byte
	skipped int
	// above is how many levels of the request there are around the document.
	above int
}

// NewDecoder reads the body of a request. A byte-order mark in front, which Windows
// adds to files, is passed over (RFC 8259 section 8.1).
func NewDecoder(src []byte) *Decoder {
	text := bytes.TrimPrefix(src, []byte("\ufeff"))
	d := &Decoder{dec: readers.Get().(*jsontext.Decoder), in: *bytes.NewBuffer(text), text: text, skipped: len(src) - len(text)}
	// Duplicate names and invalid UTF-8, surrogates included, are refused by default.
	d.dec.Reset(&d.in)
	return d
}

// ObjectAt reads the text of a field that holds one JSON object, as if the object
// itself stood there in a body. Null stands for none.
func ObjectAt(field, text string) (map[string]any, error) {
	d := NewDecoder([]byte(text))
	d.at, d.above = field, 1
	if d.Null() {
		return nil, d.end()
	}
	object, err := d.Object()
	if err != nil {
		return nil, err
	}
	return object, d.end()
}

// document is what messages call the whole.
func (d *Decoder) document() string {
	if d.at == "" {
		return "the body"
	}
	return d.at
}

// whole names the document where no field of it is at fault.
func (d *Decoder) whole() string {
	if d.at == "" {
		return Body
	}
	return d.at
}

// Whole reads a document that is one object. It calls f for each name; f reads the
// value. After it there is nothing left to read.
func (d *Decoder) Whole(f func(name string) error) error {
	defer func() {
		readers.Put(d.dec)
		d.dec = nil
	}()
	if err := d.Members(f); err != nil {
		return err
	}
	return d.end()
}

// end returns an error unless the document is over.
func (d *Decoder) end() error {
	if _, err := d.dec.ReadToken(); errors.Is(err, io.EOF) {
		return nil
	}
	return &notifier.Error{Code: notifier.CodeInvalid, Field: d.whole(), Message: d.document() + " has more than one JSON value; send one object"}
}

// Token reads one token and holds it to the bounds.
func (d *Decoder) Token() (jsontext.Token, error) {
	tok, err := d.dec.ReadToken()
	if err != nil {
		return tok, d.syntax(err)
	}
	depth := d.dec.StackDepth()
	if depth+d.above > request.MaxDepth {
		return tok, d.Invalid("must not be nested deeper than %d levels", request.MaxDepth)
	}
	if kind, n := d.dec.StackIndex(depth); n > request.MaxItems && kind == jsontext.KindBeginArray {
		return tok, d.Invalid("must not have more than %d items", request.MaxItems)
	} else if n > 2*request.MaxItems && kind == jsontext.KindBeginObject {
		return tok, d.Invalid("must not have more than %d members", request.MaxItems)
	}
	return tok, nil
}

// syntax says where the grammar is broken and how.
func (d *Decoder) syntax(err error) error {
	var syn *jsontext.SyntacticError
	notUTF8 := textfile.Invalid(d.text)
	switch {
	case errors.Is(err, jsontext.ErrDuplicateName):
		message := "duplicate field name in an object"
		if errors.As(err, &syn) {
			message = fmt.Sprintf("duplicate field %q", request.Clip(syn.JSONPointer.LastToken()))
		}
		return &notifier.Error{Code: notifier.CodeInvalid, Field: d.path(), Message: message}
	case errors.Is(err, io.EOF) && d.dec.InputOffset() == 0:
		return &notifier.Error{Code: notifier.CodeInvalid, Field: d.whole(), Message: d.document() + " is empty; send a JSON object"}
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return &notifier.Error{Code: notifier.CodeInvalid, Field: d.whole(), Message: d.document() + " is truncated; send a complete JSON object"}
	case notUTF8 >= 0:
		return &notifier.Error{Code: notifier.CodeInvalid, Field: d.path(),
			Message: fmt.Sprintf("%s is not UTF-8 at byte %d, on line %d; encode it as UTF-8", d.document(), notUTF8+d.skipped, textfile.LineAt(d.text, notUTF8))}
	case errors.As(err, &syn):
		return &notifier.Error{Code: notifier.CodeInvalid, Field: d.path(),
			Message: fmt.Sprintf("%s is not valid JSON at byte %d: %s", d.document(), syn.ByteOffset+int64(d.skipped), request.Clip(syn.Err.Error()))}
	default:
		return &notifier.Error{Code: notifier.CodeInvalid, Field: d.whole(), Message: d.document() + " is not valid JSON; send a JSON object"}
	}
}

// Invalid is an error at the value that was read last.
func (d *Decoder) Invalid(format string, args ...any) error {
	return d.Fault(notifier.CodeInvalid, format, args...)
}

// Fault is an error with a code of its own at the value that was read last.
func (d *Decoder) Fault(code notifier.Code, format string, args ...any) error {
	return &notifier.Error{Code: code, Field: d.path(), Message: fmt.Sprintf(format, args...)}
}

// Body names the body of a request where no field of it is at fault.
const Body = "body"

// path is where the decoder is, as in to.apns[0].token.
func (d *Decoder) path() string {
	var b strings.Builder
	b.WriteString(d.at)
	level := 0
	for name := range d.dec.StackPointer().Tokens() {
		if level++; level > d.dec.StackDepth() {
			break
		}
		switch kind, _ := d.dec.StackIndex(level); {
		case kind == jsontext.KindBeginArray:
			b.WriteString("[" + name + "]")
		case b.Len() > 0:
			b.WriteString("." + name)
		default:
			b.WriteString(name)
		}
	}
	if b.Len() == 0 {
		return Body
	}
	return request.Clip(b.String())
}

// Null reads a null if that comes next. Null stands for a field left out.
func (d *Decoder) Null() bool {
	if d.dec.PeekKind() != jsontext.KindNull {
		return false
	}
	_, err := d.dec.ReadToken()
	return err == nil
}

// Members reads an object and calls f for each name; f reads the value.
func (d *Decoder) Members(f func(name string) error) error {
	tok, err := d.Token()
	if err != nil {
		return err
	}
	if tok.Kind() != jsontext.KindBeginObject {
		return d.Invalid("must be a JSON object")
	}
	for {
		tok, err := d.Token()
		if err != nil {
			return err
		}
		if tok.Kind() == jsontext.KindEndObject {
			return nil
		}
		name := tok.String()
		if len(name) > request.MaxName || strings.ContainsRune(name, 0) {
			return d.Invalid("field names must be at most %d bytes with no NUL characters", request.MaxName)
		}
		if err := f(name); err != nil {
			return err
		}
	}
}

// Items reads an array and calls f before each item; f reads it.
func (d *Decoder) Items(f func() error) error {
	tok, err := d.Token()
	if err != nil {
		return err
	}
	if tok.Kind() != jsontext.KindBeginArray {
		return d.Invalid("must be a JSON array")
	}
	for d.dec.PeekKind() != jsontext.KindEndArray {
		if err := f(); err != nil {
			return err
		}
	}
	_, err = d.Token()
	return err
}

// Text reads a string of at most limit bytes without control characters, or a
// null. An empty string is as good as none.
func (d *Decoder) Text(into *string, limit int) error { return d.bounded(d.String(into), into, limit) }

func (d *Decoder) bounded(err error, into *string, limit int) error {
	if err != nil {
		return err
	}
	if problem := request.TextProblem(*into, limit); problem != "" {
		return d.Invalid("%s", problem)
	}
	return nil
}

// ID reads what somebody else's program names something by: a string, or a whole number,
// which stands for its digits. In many databases ids are numbers.
func (d *Decoder) ID(into *string) error {
	if d.dec.PeekKind() != jsontext.KindNumber {
		return d.String(into)
	}
	tok, err := d.Token()
	if err != nil {
		return err
	}
	if digits := strings.TrimPrefix(tok.String(), "-"); len(digits) > maxNumber || strings.Trim(digits, "0123456789") != "" {
		return d.Invalid("must be a string or an integer")
	}
	*into = tok.String()
	return nil
}

// IDText is ID with the bounds of Text.
func (d *Decoder) IDText(into *string, limit int) error { return d.bounded(d.ID(into), into, limit) }

// String reads a string of any length, or a null: the body has bounds, and what
// it may say is checked with the whole request.
func (d *Decoder) String(into *string) error {
	if d.Null() {
		return nil
	}
	tok, err := d.Token()
	if err != nil {
		return err
	}
	if tok.Kind() != jsontext.KindString {
		return d.Invalid("must be a string")
	}
	*into = tok.String()
	return nil
}

// Time reads an RFC 3339 time, however it is spelled, or a null. Its year is looked at here, since the
// first second of the year 1 would pass for no time at all.
func (d *Decoder) Time(into *time.Time) error {
	if d.Null() {
		return nil
	}
	var s string
	if err := d.Text(&s, maxTime); err != nil {
		return err
	}
	t, err := timestamp.Parse(s)
	if err != nil {
		return d.Invalid("must be an RFC 3339 time, such as 2026-12-01T09:00:00Z")
	}
	if problem := request.TimeProblem(t); problem != "" {
		return d.Invalid("%s", problem)
	}
	*into = t.UTC()
	return nil
}

// Yes reads true or false.
func (d *Decoder) Yes(into *bool) error {
	tok, err := d.Token()
	if err != nil {
		return err
	}
	if k := tok.Kind(); k != jsontext.KindTrue && k != jsontext.KindFalse {
		return d.Invalid("must be true or false")
	}
	*into = tok.Bool()
	return nil
}

// Value reads any value.
func (d *Decoder) Value() (any, error) {
	switch kind := d.dec.PeekKind(); {
	case kind == jsontext.KindBeginObject:
		return d.Object()
	case kind == jsontext.KindBeginArray:
		return d.array()
	}
	tok, err := d.Token()
	if err != nil {
		return nil, err
	}
	switch kind := tok.Kind(); {
	case kind == jsontext.KindTrue, kind == jsontext.KindFalse:
		return tok.Bool(), nil
	case kind == jsontext.KindNumber:
		return d.number(tok.String())
	case kind == jsontext.KindString:
		return tok.String(), nil
	default: // null: the token is a value, and nothing else is left
		return nil, nil
	}
}

func (d *Decoder) array() ([]any, error) {
	list := []any{}
	err := d.Items(func() error {
		v, err := d.Value()
		list = append(list, v)
		return err
	})
	return list, err
}

// Object reads an object of any values.
func (d *Decoder) Object() (map[string]any, error) {
	m := map[string]any{}
	err := d.Members(func(name string) error {
		v, err := d.Value()
		m[name] = v
		return err
	})
	return m, err
}

// number keeps a number as it was written. Whole numbers become int64, so that
// templates can compare and test them ({{if eq .count 1}}); the others become
// json.Number, which prints its text: 10.50 stays 10.50, and no digit of a
// long number is lost. What a float64 has no room for is refused, as other
// readers of the same document could not agree on it (RFC 8259 section 6).
func (d *Decoder) number(s string) (any, error) {
	if len(s) > maxNumber {
		return nil, d.Invalid("numbers must have at most %d digits", maxNumber)
	}
	if n, err := strconv.ParseInt(s, 10, 64); err == nil && strconv.FormatInt(n, 10) == s {
		return n, nil
	}
	f, err := strconv.ParseFloat(s, 64)
	mantissa, _, _ := strings.Cut(strings.ToLower(s), "e")
	if err != nil || f == 0 && strings.ContainsAny(mantissa, "123456789") {
		return nil, d.Invalid("the number is out of range")
	}
	return json.Number(s), nil
}
