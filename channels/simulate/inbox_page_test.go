package simulate

import (
	"fmt"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func TestInboxPage_OlderMessages(t *testing.T) {
	t.Parallel()
	var entries []Entry
	for i := range 2*maxPageMessages + 1 {
		entries = append(entries, Entry{Channel: channelSMS, Type: "a", Text: fmt.Sprintf("<%d>", i)}, Entry{Channel: channelSMS, Type: "b", Text: "other"})
	}
	c := newControlClient(entries...)
	older := regexp.MustCompile(`href="([^"]*)">Older`)
	var pages string
	for query := "?type=a"; query != ""; {
		page := html.UnescapeString(c.call(http.MethodGet, "http://localhost/_simulate/"+query).Body.String())
		if strings.Contains(page, ">Newest<") != (pages != "") {
			t.Errorf("%s: only older pages must link to the newest", query)
		}
		pages += page
		query = ""
		if m := older.FindStringSubmatch(page); m != nil {
			query = m[1]
		}
		c.inbox.add(&Entry{Channel: channelSMS, Type: "a", Text: "later", TookEffect: true}) // it must not shift the pages
	}
	for i := range 2*maxPageMessages + 1 {
		if n := strings.Count(pages, fmt.Sprintf("<%d>", i)); n != 1 {
			t.Errorf("message %d appears %d times", i, n)
		}
	}
	if strings.Contains(pages, "other") {
		t.Error("an older page has lost the filter")
	}
	for query, want := range map[string]int{"?up_to=0": 400, "?up_to=x": 400, "inbox?up_to=1": 400, "?up_to=9999": 200} {
		if got := c.call(http.MethodGet, "http://localhost/_simulate/"+query).Code; got != want {
			t.Errorf("%s: got %d, want %d", query, got, want)
		}
	}
}

func TestInboxPage_Links(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"Open https://a.example/r?a=1&b=2.": `Open <a href="https://a.example/r?a=1&amp;b=2" target="_blank">https://a.example/r?a=1&amp;b=2</a>.</pre>`,
		`(http://a.example/"><b>)`:          `">http://a.example/</a>&#34;&gt;&lt;b&gt;)</pre>`,
		"javascript:alert(1)":               `"text">javascript:alert(1)</pre>`,
	} {
		for _, e := range []Entry{{Channel: channelSMS, Text: text}, {Channel: channelEmail, Text: "Subject: a\r\n\r\n" + text}} {
			if page := newControlClient(e).call(http.MethodGet, "http://localhost/_simulate/").Body.String(); !strings.Contains(page, want) {
				t.Errorf("the page lacks %s:\n%s", want, page)
			}
		}
	}
}
