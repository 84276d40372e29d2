//go:build compat

package upgrade

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
)

// checkLargeHTMLAndReplacedRefusal checks a ledger with trusted HTML above 64 KiB, an SMS that was stored without its
// template's final line break, and a STOP that replaced a provider's refusal.
func (o *opened) checkLargeHTMLAndReplacedRefusal() {
	o.compareResponses(o.Responses)
	o.compareEvents("", o.Events)
	o.compareSearches()
	o.Requests["large_html"]["data"] = map[string]any{"n": largeHTML("{{.unsubscribe_url}}")} // too large to record
	for name, body := range o.Requests {
		o.compareJSON("replay of "+name, o.IDs[name], o.sendNotification(http.StatusOK, body))
	}

	o.endPauses()
	want := o.awaitStoredSent("large_html", "block_text")
	o.compareJSON("the stored SMS", "Fixture\nblock_text", o.provider.sms(o.Addresses["block_text"]))
	o.checkLargeHTML()

	// The STOP went to the backup. It blocks the primary's codes only because it replaced their refusal.
	number := o.Addresses["refused_code"]
	o.sendToStoredAddress("refused_code", "fx_code", blocked)
	o.postIncomingSMSTo("backup", "+15005550007", incomingSMS{From: number, Body: "START", SID: 2})
	o.sendToStoredAddress("refused_code", "fx_code", sent)
	o.stop(o.T)
	o.awaitAddresses(append(want, number))
}

// largeHTML returns the HTML of the stored email, with the given unsubscribe link.
func largeHTML(link string) string {
	return strings.Repeat("<p>Our news</p>", 5000) + fmt.Sprintf(`<a href="%s">Unsubscribe</a>`, link)
}

var unsubscribeLink = regexp.MustCompile(`https://notify\.example\.com/\S+`)

// checkLargeHTML checks that the stored email arrived whole, and that its unsubscribe link works.
func (o *opened) checkLargeHTML() {
	parts := decodeParts(o.T, o.provider.email(o.Addresses["large_html"]))
	link := unsubscribeLink.FindString(parts["text/plain"])
	if html := strings.TrimSpace(parts["text/html"]); html != largeHTML(link) {
		o.Fatalf("got %d bytes of HTML that end in %q, want %d with the link %q", len(html), html[max(0, len(html)-300):], len(largeHTML(link)), link)
	}
	target, err := url.Parse(link)
	must(o.T, err)
	if response, page := o.sendRequest(o.T, "POST "+target.RequestURI(), ""); response.StatusCode != http.StatusOK {
		o.Errorf("POST %s: %s\n%s", link, response.Status, page)
	}
	o.sendToStoredAddress("large_html", "fx_html", blocked)
}
