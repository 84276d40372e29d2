package api

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"html/template"
	"net/http"
	"strings"

	"github.com/notifier/notifier/internal/text/unsubscribepage"
)

// unsubscribeView is one state of the unsubscribe page.
type unsubscribeView uint8

const (
	viewConfirm unsubscribeView = iota
	viewDone
	viewInvalidLink
	viewUnavailable
)

// pageStyle is the inline style sheet. The Content Security Policy allows it by hash.
const pageStyle = `:root{color-scheme:light dark;font:1.0625rem/1.5 system-ui,sans-serif}
body{max-width:28rem;margin:15vh auto 0;padding:0 1.5rem}
h1{font-size:1.5rem;line-height:1.25;margin:0 0 .75rem}
p{margin:0 0 1.5rem;overflow-wrap:anywhere}
strong{display:inline-block}
button{font:inherit;font-weight:600;padding:.625rem 1.25rem;border:0;border-radius:.375rem;background:#1d4ed8;color:#fff;cursor:pointer}
button:hover{background:#1e40af}
button:focus-visible{outline:3px solid #93c5fd;outline-offset:2px}`

// The form has no action, so it posts to the page's own URL, even behind a proxy that adds a
// path prefix.
var pageTemplate = template.Must(template.New("page").Parse(`<!doctype html>
<html lang="{{.Language}}"{{if .RightToLeft}} dir="rtl"{{end}}>
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>{{.Title}}</title>
<style>{{.Style}}</style>
</head>
<body>
<main>
<h1>{{.Title}}</h1>
<p>{{.BeforeAddress}}{{with .Address}}<strong{{if $.RightToLeft}} dir="ltr"{{end}}>{{.}}</strong>{{end}}{{.AfterAddress}}</p>
{{- if .Button}}
<form method="post"><button name="{{.Field}}" value="page">{{.Button}}</button></form>
{{- end}}
</main>
</body>
</html>
`))

var pageCSP = func() string {
	sum := sha256.Sum256([]byte(pageStyle))
	return "default-src 'none'; style-src 'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) +
		"'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
}()

// pageData is the input of pageTemplate.
type pageData struct {
	Language    string
	RightToLeft bool
	Title       string
	// Address is empty in a view that shows none. BeforeAddress then holds the whole paragraph.
	BeforeAddress, Address, AfterAddress string
	// Button is empty in a view without a form.
	Button string
	Field  string
	Style  template.CSS
}

func newPageData(page unsubscribepage.Page, v unsubscribeView, address string) pageData {
	data := pageData{Language: page.Language, RightToLeft: page.RightToLeft, Address: address, Field: pageField, Style: pageStyle}
	var paragraph string
	switch v {
	case viewConfirm:
		data.Title, paragraph = page.ConfirmTitle, page.Confirm
		data.Button = page.Button
	case viewDone:
		data.Title, paragraph = page.DoneTitle, page.Done
	case viewInvalidLink:
		data.Title, paragraph = page.InvalidTitle, page.Invalid
	case viewUnavailable:
		data.Title, paragraph = page.ErrorTitle, page.Error
	}
	data.BeforeAddress, data.AfterAddress, _ = strings.Cut(paragraph, unsubscribepage.AddressSlot)
	return data
}

// choosePage returns the wording in the browser's language. The link cannot supply the email's locale: an invalid link
// reveals nothing, and the links in sent emails contain no locale.
func (h *handler) choosePage(r *http.Request) unsubscribepage.Page {
	return h.cfg.Links.UnsubscribePage(strings.Join(r.Header.Values("Accept-Language"), ","))
}

// writePage writes one view of the page. The response is never cached, so it needs no Vary header.
func (h *handler) writePage(w http.ResponseWriter, r *http.Request, status int, v unsubscribeView, address string) error {
	var b bytes.Buffer
	err := pageTemplate.Execute(&b, newPageData(h.choosePage(r), v, address))
	if err != nil {
		return fmt.Errorf("render unsubscribe page: %w", err)
	}
	hd := w.Header()
	hd.Set("Content-Security-Policy", pageCSP)
	hd.Set("Referrer-Policy", "no-referrer")
	hd.Set("X-Robots-Tag", "noindex")
	writeResponse(w, status, "text/html; charset=utf-8", b.Bytes())
	return nil
}
