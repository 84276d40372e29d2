package api

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseRequest_Attachments(t *testing.T) {
	t.Parallel()
	const file = `{"filename":"a.txt","content_type":"text/plain","content":`
	large := `"` + strings.Repeat("A", 300<<10) + `"`
	for _, tc := range []struct{ list, want string }{
		{`[` + file + `"Pz8/Pw=="}]`, "<????>"},
		{`[` + file + `"Pz8/Pw"}]`, "<????>"},
		{`[` + file + `"Pz8\/\r\nPw\u003d\u003d\n"}]`, "<????>"},
		{`[` + file + large + `}]`, "<\x00"},
		{`[` + file + `"data:text/plain;base64,Pw=="}]`, "attachments[0].content: must be standard base64"},
		{`[` + file + `"Pw==Pw=="}]`, "attachments[0].content: must be standard base64"},
		{`[` + file + `[63]}]`, "attachments[0].content: must be a base64 string"},
		{`[` + file + `""}]`, "attachments[0].content: is required"},
		{`[` + file + `"Pw","url":"x"}]`, "attachments[0].url: unknown field"},
		{`[` + file + `"Pw","content_id":"a"},` + file + `"Pw","content_id":"a"}]`, "attachments[1].content_id: is already used"},
		{`[{"filename":"../a"}]`, "attachments[0].filename"},
		{`[{"filename":"a","content_type":"pdf"}]`, "attachments[0].content_type"},
		{`[` + strings.Repeat("{},", 20) + `{}]`, "more than 20 files"},
		{`[],"data":{"a":` + large + `}`, "not counting attachments"},
		{`null,"to":{"email":[{"address":"a@example.com","role":"BCC"}]}`, "to.email[0].role: must be to, cc or bcc"},
	} {
		p, err := parseRequest([]byte(`{"type":"t","recipient":"r","attachments":` + tc.list + `}`))
		got := fmt.Sprint(err)
		if err == nil {
			got = "<" + string(p.req.Attachments[0].Content) + ">"
		}
		if !strings.Contains(got, tc.want) {
			t.Errorf("%.120s: got %.120q, want %q", tc.list, got, tc.want)
		}
	}
}
