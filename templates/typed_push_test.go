package templates_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/safetemplate"
)

// A push field that is a number or a boolean can be optional, and can come from a string or a table cell.
func TestRender_TypedPushFields(t *testing.T) {
	t.Parallel()
	const (
		badge    = "badge: %s"
		sticky   = "android: {sticky: %s}"
		mutable  = "apns: {mutable-content: %s}"
		volume   = "apns: {sound: {name: a, volume: %s}}"
		score    = "live_activity: {event: end, content-state: {n: 1}, relevance-score: %s}"
		appState = "live_activity: {event: end, content-state: {n: %s}}"
	)
	for _, tc := range []struct {
		field  string
		values []any
		// want is a part of the result's JSON, or of the error. The channels omit an empty option.
		want string
	}{
		{badge, []any{12, "12", " 12 ", "12.0", safetemplate.Cell("12", "")}, `"badge":12,`},
		{badge, []any{0, "0", safetemplate.Cell("0", "")}, `"badge":0,`},
		{badge, []any{nil, "", " ", safetemplate.Cell("", "")}, `{"title":"Hi"}`},
		{badge, []any{"+1", "-1", "1.5", "1.000", "99+", "99999999999999999999", true, []any{1}}, "must be a non-negative integer"},
		{sticky, []any{true, "true", 1, safetemplate.Cell("t", "")}, `"sticky":true`},
		{sticky, []any{false, "false", 0, safetemplate.Cell("FALSE", "")}, `"sticky":false`},
		{sticky, []any{nil, "", " "}, `"sticky":""`},
		{sticky, []any{"maybe", 2}, "must be true or false"},
		{mutable, []any{"1", "true"}, `"mutable-content":true`},
		{mutable, []any{nil}, `"mutable-content":""`},
		{volume, []any{0.125, "0.125", safetemplate.Cell("0,125", "de")}, `"volume":0.125`},
		{volume, []any{nil}, `"volume":""`},
		{volume, []any{"1.5", "NaN", "loud"}, "from 0 to 1"},
		{score, []any{50, "50"}, `"relevance-score":50`},
		{score, []any{nil}, `"relevance-score":""`},
		{score, []any{"-1", "Inf", "1e999", safetemplate.Cell("1.000", "de")}, "not negative"},
		{appState, []any{"5"}, `{"n":"5"}`},
		{appState, []any{nil}, `{"n":null}`},
	} {
		source := "title: Hi\n" + fmt.Sprintf(tc.field, "'{{.v | default nil}}'")
		template := loadSingleTemplate(t, notifier.ChannelAPNs, source)
		for _, value := range tc.values {
			fields, err := template.Render(map[string]any{"v": value})
			text, _ := json.Marshal(fields)
			if got := fmt.Sprint(string(text), err); !strings.Contains(got, tc.want) {
				t.Errorf("%s with %#v: got %s, want %s", tc.field, value, got, tc.want)
			}
		}
	}
}

func TestRender_OnlyABlankBadge(t *testing.T) {
	t.Parallel()
	template := loadSingleTemplate(t, notifier.ChannelAPNs, "badge: '{{.v | default nil}}'")
	for _, value := range []any{nil, "", " "} {
		if _, err := template.Render(map[string]any{"v": value}); err == nil || !strings.Contains(err.Error(), "must not be empty") {
			t.Errorf("%#v: got %v, want an error for the empty push", value, err)
		}
	}
}
