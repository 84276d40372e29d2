package dashboard

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/html"

	"github.com/notifier/notifier"
)

// An HTML email is previewed in a sandboxed frame, where it cannot run scripts, load
// resources, submit forms or navigate. sanitizeHTML also removes the markup that would try to.

const previewCSP = "default-src 'none'; style-src 'unsafe-inline'; img-src data:; sandbox; frame-ancestors 'self'; base-uri 'none'; form-action 'none'"

const previewSegment = "/mail/"

func previewPath(id notifier.DeliveryID) string {
	return notificationPath + id.Notification.String() + previewSegment + strconv.Itoa(int(id.Ordinal))
}

// splitPreviewPath parses the part of a previewPath that follows notificationPath.
func splitPreviewPath(rest string) (id, ordinal string, ok bool) {
	return strings.Cut(rest, previewSegment)
}

// emailPreview returns a stored email's sanitized HTML, with its URLs masked.
func (d *Dashboard) emailPreview(v *request, id, ordinal string) (result, error) {
	notFound := &notifier.Error{Code: notifier.CodeNotFound, Message: "email not found"}
	n, err := d.calls.Notification(v.Context(), v.who, id)
	if err != nil {
		return result{}, err
	}
	at, err := strconv.Atoi(ordinal)
	if err != nil || at < 0 || at >= len(n.Deliveries) || n.Deliveries[at].Channel != notifier.ChannelEmail || d.whyHidden(n.Type) != "" {
		return result{}, notFound
	}
	c, err := d.cfg.Engine.Content(v.Context(), v.who.Tenant, n.Deliveries[at].ID)
	if err != nil {
		return result{}, err
	}
	page := parseContent(notifier.ChannelEmail, c).Frame
	if page == "" {
		return result{}, notFound
	}
	v.addViewed(n.ID)
	return result{preview: sanitizeHTML(maskHTMLURLs(page))}, nil
}

func writePreview(w http.ResponseWriter, page string) error {
	w.Header().Set("Content-Security-Policy", previewCSP)
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	writeResponse(w, http.StatusOK, []byte(page))
	return nil
}

// activeAttributes load a resource or navigate.
var activeAttributes = map[string]bool{
	"href": true, "xlink:href": true, "srcset": true, "action": true, "formaction": true, "background": true, "poster": true,
	"ping": true, "http-equiv": true, "target": true, "srcdoc": true, "data": true, "autofocus": true,
}

// droppedElements are removed with their content. The tokenizer treats that content as text,
// but a browser may parse it as HTML.
var droppedElements = map[string]bool{"script": true, "noscript": true, "iframe": true, "noembed": true, "noframes": true}

// sanitizeHTML removes active content and keeps the styling.
func sanitizeHTML(page string) string {
	var out strings.Builder
	tokens := html.NewTokenizer(strings.NewReader(page))
	dropping := false
	for {
		kind := tokens.Next()
		if kind == html.ErrorToken {
			return out.String()
		}
		raw := string(tokens.Raw())
		if kind != html.StartTagToken && kind != html.SelfClosingTagToken && kind != html.EndTagToken {
			if !dropping {
				out.WriteString(raw)
			}
			continue
		}
		t := tokens.Token()
		if droppedElements[t.Data] {
			dropping = kind != html.EndTagToken
			continue
		}
		if kind == html.EndTagToken {
			out.WriteString(raw)
			continue
		}
		t.Attr = slices.DeleteFunc(t.Attr, func(a html.Attribute) bool {
			local := a.Key != "src" || strings.HasPrefix(a.Val, "data:image/")
			return activeAttributes[a.Key] || !local || strings.HasPrefix(a.Key, "on")
		})
		out.WriteString(t.String())
	}
}
