package email

import (
	"cmp"
	"encoding/json"
	"maps"
	"strings"
)

// These headers control Mailgun's tracking. mailgunTrack covers both clicks and opens.
const mailgunTrack, mailgunTrackClicks = "X-Mailgun-Track", "X-Mailgun-Track-Clicks"

const sendGridNoClickTracking = `{"filters": {"clicktrack": {"settings": {"enable": 0, "enable_text": false}}}}`

// disableClickTracking adds the header that stops the provider from rewriting c's links, unless the template sets click
// tracking itself. A tracker would store a sign-in link's token, and ad blockers stop the redirect. The other providers
// have no such header.
func (s *Sender) disableClickTracking(c *content) {
	switch {
	case s.sendGrid:
		c.disableSendGridClickTracking()
	case s.postmark:
		c.replaceHeader("X-PM-TrackLinks", cmp.Or(c.header(postmarkTrackLinks), "None"))
	case s.mailgun && c.header(mailgunTrack) == "":
		c.replaceHeader(mailgunTrackClicks, cmp.Or(c.header(mailgunTrackClicks), "no"))
	}
}

// disableSendGridClickTracking keeps the template's other settings, which share the header.
func (c *content) disableSendGridClickTracking() {
	header := c.header(sendGridHeader)
	if settings, _, _ := translateSendGridHeader(header); settings.Tracking["click_tracking"] != nil {
		return
	}
	merged, _ := json.Marshal(mergeObjects(decodeObject(sendGridNoClickTracking), decodeObject(header))) // decoded JSON always encodes
	// A longer header would be encoded for SMTP, and SendGrid could not parse it.
	if value := escapeJSON(string(merged)); len(value) <= maxHeaderValue {
		c.replaceHeader(sendGridHeader, value)
	}
}

// replaceHeader sets a header, and removes those whose names differ from it only in case.
func (c *content) replaceHeader(name, value string) {
	if c.Headers == nil {
		c.Headers = map[string]string{}
	}
	maps.DeleteFunc(c.Headers, func(other, _ string) bool { return strings.EqualFold(other, name) })
	c.Headers[name] = value
}
