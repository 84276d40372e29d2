package email

import (
	"strings"
	"testing"
)

func TestUnsubscribeGroups(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ idHeader, name, value, want string }{
		{"", "x-smtpapi", `{"asm_group_id": "7", "asm_groups_to_display": [7, 8]}`, "7"},
		{`{"unique_args": {"delivery": "{id}"}, "asm_group_id": 9}`, "X-SMTPAPI", `{"category": "a"}`, "9"},
		{"", sesListHeader, "news; topic=shipping", "shipping"},
		{"", sesListHeader, "news", ""},
	} {
		stored, err := Kind{}.Prepare(map[string]any{"subject": "Hi", "text": "Hi", "headers": map[string]any{tc.name: tc.value}})
		s := Sender{id: customHeader{sendGridHeader, tc.idHeader}}
		if got := strings.Join(s.UnsubscribeGroups(stored), " "); got != tc.want || err != nil {
			t.Errorf("%+v: got %q, %v", tc, got, err)
		}
	}
}
