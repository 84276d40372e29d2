package request

import (
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/internal/text/lazyregexp"
	"github.com/notifier/notifier/policy"
)

var linkPlaceholder = lazyregexp.New(`^\s*\{\{\s*\.` + policy.DatumUnsubscribe + `\s*\}\}\s*$`)

// fillUnsubscribeLinks sets link as the target of each <a> element in an application's HTML whose whole href is the
// placeholder. The page can contain users' text, so the link appears nowhere else: an image's URL could collect it.
func fillUnsubscribeLinks(page, link string) string {
	if !strings.Contains(page, policy.DatumUnsubscribe) && !strings.Contains(page, channels.UnsubscribeSlot) {
		return page
	}
	isPlaceholder := func(a html.Attribute) bool {
		target, _ := url.PathUnescape(a.Val) // CSS inliners and Markdown renderers encode braces
		return a.Key == "href" && (a.Val == link || linkPlaceholder.MatchString(target))
	}
	var out strings.Builder
	for tokens := html.NewTokenizer(strings.NewReader(page)); ; {
		kind := tokens.Next()
		markup := removeSlots(string(tokens.Raw()))
		if kind == html.StartTagToken {
			tag := tokens.Token()
			if href := slices.IndexFunc(tag.Attr, isPlaceholder); tag.Data == "a" && href >= 0 {
				markup = formatLink(slices.Delete(tag.Attr, href, href+1), link)
			}
		}
		out.WriteString(markup)
		if kind == html.ErrorToken {
			return out.String()
		}
	}
}

// formatLink returns the start tag of a link with a target and other attributes.
func formatLink(attributes []html.Attribute, target string) string {
	tag := html.Token{Type: html.StartTagToken, Data: "a", Attr: attributes}
	return `<a href="` + html.EscapeString(target) + `"` + removeSlots(strings.TrimPrefix(tag.String(), "<a"))
}

// removeSlots keeps the sender from writing the recipient's unsubscribe token into text.
func removeSlots(text string) string { return strings.ReplaceAll(text, channels.UnsubscribeSlot, "-") }

// withoutSlots applies removeSlots to the strings in a template variable. It does not modify value.
func withoutSlots(value any) any {
	if !containsSlot(value) {
		return value
	}
	switch value := value.(type) {
	case string:
		return removeSlots(value)
	case []any:
		items := make([]any, len(value))
		for i, item := range value {
			items[i] = withoutSlots(item)
		}
		return items
	case map[string]any:
		members := make(map[string]any, len(value))
		for name, member := range value {
			members[name] = withoutSlots(member)
		}
		return members
	}
	return value
}

func containsSlot(value any) bool {
	switch value := value.(type) {
	case string:
		return strings.Contains(value, channels.UnsubscribeSlot)
	case []any:
		return slices.ContainsFunc(value, containsSlot)
	case map[string]any:
		for _, member := range value {
			if containsSlot(member) {
				return true
			}
		}
	}
	return false
}
