package addresslist

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
)

// jsonValue is a scalar in a JSON export.
type jsonValue struct {
	line int
	// record identifies the document, array element or address key that the value belongs to.
	record int
	// field is the value's path without array indexes, such as "items.address".
	field string
	text  string
	// pointer returns the value's JSON Pointer, which locates it in a one-line file. Call it only before the next value.
	pointer func() jsontext.Pointer
}

// lineCounter converts the increasing offsets of a decoder, which reads ahead, to line numbers.
type lineCounter struct {
	// unread holds the text that was read after offset.
	unread bytes.Buffer
	offset int64
	line   int
}

func (c *lineCounter) advanceTo(offset int64) {
	passed := c.unread.Next(int(max(offset-c.offset, 0)))
	c.line += bytes.Count(passed, []byte("\n"))
	c.offset += int64(len(passed))
}

// recordStack holds the current record at each depth. A record's ID is its offset.
type recordStack struct {
	ids []int
	// onEnd, if not nil, is called for each record that leaves the stack.
	onEnd func(id int)
}

func (s *recordStack) top() int { return s.ids[len(s.ids)-1] }

func (s *recordStack) push(id int) { s.ids = append(s.ids, id) }

func (s *recordStack) pop() {
	id := s.top()
	s.ids = s.ids[:len(s.ids)-1]
	if s.onEnd != nil && !slices.Contains(s.ids, id) {
		s.onEnd(id)
	}
}

// jsonValues yields every scalar in t, and every object key that looks like an address. Such keys appear as "*" in field
// paths. endRecord, if not nil, is called after a record's last value. A syntax error ends the pass, and sets t.err.
func (t *text) jsonValues(endRecord func(id int)) iter.Seq[jsonValue] {
	return func(yield func(jsonValue) bool) {
		at := lineCounter{line: 1}
		d := jsontext.NewDecoder(io.TeeReader(t.open(), &at.unread), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
		pointer := d.StackPointer
		paths := []string{""} // the current field at each depth
		records := recordStack{ids: []int{0}, onEnd: endRecord}
		for {
			token, err := d.ReadToken()
			if errors.Is(err, io.EOF) {
				records.pop()
				return
			}
			if err != nil {
				if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
					at.advanceTo(syntax.ByteOffset)
					err = syntax.Err
				}
				t.err = cmp.Or(t.err, fmt.Errorf("%s:%d: invalid JSON: %w", t.file, at.line, err))
				return
			}
			at.advanceTo(d.InputOffset())
			depth, value := len(paths)-1, ""
			switch token.Kind() {
			case '{', '[':
				record := records.top()
				if parent, _ := d.StackIndex(depth); parent != '{' {
					record = int(at.offset)
				}
				paths = append(paths, paths[depth])
				records.push(record)
				continue
			case '}', ']':
				paths = paths[:depth]
				records.pop()
				continue
			case jsontext.KindNull, jsontext.KindInvalid:
			case jsontext.KindString, jsontext.KindNumber, jsontext.KindTrue, jsontext.KindFalse:
				value = Clean(token.String())
			}
			if kind, n := d.StackIndex(depth); kind == '{' && n%2 == 1 { // an object key
				isAddress, name := GuessChannel(value) != "" && value[0] != '@', value
				if isAddress {
					name = "*"
					records.pop()
					records.push(int(at.offset))
				}
				paths[depth] = strings.TrimPrefix(paths[depth-1]+"."+name, ".")
				if !isAddress {
					continue
				}
			}
			if !yield(jsonValue{at.line, records.top(), cmp.Or(paths[depth], "*"), value, pointer}) {
				return
			}
		}
	}
}
