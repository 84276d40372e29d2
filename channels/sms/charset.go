package sms

import (
	"mime"
	"strings"

	"golang.org/x/text/encoding/charmap"
)

// charsetSpelling reduces the usual names of a charset, in lower case, to one.
var charsetSpelling = strings.NewReplacer("-", "", "_", "", " ", "", "cp", "windows", "latin1", "iso88591", "latin-1", "iso88591")

// findCharset returns the single-byte charset that a Content-Type declares, or nil for UTF-8 or no
// declaration. ok is false if the charset is not supported.
func findCharset(contentType string) (charset *charmap.Charmap, ok bool) {
	_, params, _ := mime.ParseMediaType(contentType) // an invalid type declares nothing
	name := charsetSpelling.Replace(strings.ToLower(params["charset"]))
	for _, e := range charmap.All {
		if c, ok := e.(*charmap.Charmap); ok && charsetSpelling.Replace(strings.ToLower(c.String())) == name {
			return c, true
		}
	}
	return nil, name == "" || name == "utf8"
}

// encodeFormValue returns s in the definition's charset, with ? for each character that the charset
// lacks. exact is false if there is one.
func (d *definition) encodeFormValue(s string) (encoded string, exact bool) {
	if d.charset == nil || d.Form == nil {
		return s, true
	}
	out, exact := []byte{}, true
	for _, r := range s {
		b, ok := d.charset.EncodeRune(r)
		if !ok {
			b, exact = '?', false
		}
		out = append(out, b)
	}
	return string(out), exact
}
