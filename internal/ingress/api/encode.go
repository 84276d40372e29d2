package api

import (
	"encoding/json/jsontext"
	"strconv"
)

// objectWriter appends members to a JSON object. It encodes the results of a batch or fan-out, of
// which one response can have thousands, without reflection.
type objectWriter struct {
	b        []byte
	nonEmpty bool
}

func (o *objectWriter) addName(name string) {
	if o.nonEmpty {
		o.b = append(o.b, ',')
	}
	o.nonEmpty = true
	o.b = append(o.b, '"')
	o.b = append(o.b, name...)
	o.b = append(o.b, '"', ':')
}

func (o *objectWriter) addString(name, s string) {
	o.addName(name)
	o.b = appendQuoted(o.b, s)
}

func (o *objectWriter) addInt(name string, n int64) {
	o.addName(name)
	o.b = strconv.AppendInt(o.b, n, 10)
}

func (o *objectWriter) addBool(name string, v bool) {
	o.addName(name)
	o.b = strconv.AppendBool(o.b, v)
}

// appendQuoted appends a JSON string, replacing invalid UTF-8.
func appendQuoted(b []byte, s string) []byte {
	b, _ = jsontext.AppendQuote(b, s)
	return b
}

func appendList[T any](b []byte, all []T, one func([]byte, *T) []byte) []byte {
	b = append(b, '[')
	for i := range all {
		if i > 0 {
			b = append(b, ',')
		}
		b = one(b, &all[i])
	}
	return append(b, ']')
}
