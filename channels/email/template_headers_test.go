package email

import (
	"strings"
	"testing"
)

func TestWriteIDHeader_KeepsTheTemplatesSettings(t *testing.T) {
	t.Parallel()
	const id, tag = `{"unique_args":{"notifier":"d1"}}`, "notifier=d1"
	for _, tc := range []struct{ name, id, template, want string }{
		{sendGridHeader, id, `{"filters": {"clicktrack": {"settings": {"enable": 0}}}, "unique_args": {"notifier": "forged", "café": "1"}}`,
			`{"filters":{"clicktrack":{"settings":{"enable":0}}},"unique_args":{"caf\u00e9":"1","notifier":"d1"}}`},
		{sendGridHeader, id, "not JSON", id},
		{sendGridHeader, id, `{"category": "` + strings.Repeat("x", maxLine) + `"}`, id},
		{sesTagsHeader, tag, "campaign=spring, notifier=forged", tag + ", campaign=spring"},
		{"X-Mail-Id", "d1", "other", "d1"},
	} {
		var w writer
		if w.writeIDHeader(tc.name, tc.id, tc.template); w.String() != tc.name+": "+tc.want+crlf {
			t.Errorf("%s: got %q, want %q", tc.template, w.String(), tc.want)
		}
	}
}
