package api

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/notifier/notifier"
)

func TestBulkActions_NeverSelectEveryoneByAccident(t *testing.T) {
	t.Parallel()
	requiredFields := map[string]string{"/v1/cancellations": "", "/v1/redrives": "", "/v1/resolutions": `"sent":false,`}
	for _, tc := range []struct{ filter, everyone, invalidField string }{
		{`"recipient":"u_42"`, "", ""},
		{`"recipient":0`, "", ""},
		{`"address":"ann@example.com"`, "", ""},
		{`"recipient":"u_42"`, `,"everyone":false`, ""},
		{`"recipient":"u_42"`, `,"everyone":true`, ""},
		{`"channel":"email"`, `,"everyone":true`, ""},
		{`"channel":"email"`, "", "everyone"},
		{`"channel":"email"`, `,"everyone":false`, "everyone"},
		{`"channel":"email"`, `,"everyone":null`, "everyone"},
		{`"recipient":""`, "", "filter.recipient"},
		{`"recipient":null`, "", "filter.recipient"},
		{`"recipient":""`, `,"everyone":true`, "filter.recipient"},
		{`"address":""`, "", "filter.address"},
		{`"recipient":"u_42","address":null`, "", "filter.address"},
	} {
		for path, required := range requiredFields {
			for _, dryRun := range []bool{false, true} {
				body := fmt.Sprintf(`{%s"dry_run":%t,"filter":{"type":"order_shipped",%s}%s}`, required, dryRun, tc.filter, tc.everyone)
				t.Run(path+" "+body, func(t *testing.T) {
					s, actions, _ := newActionsAPI(t)
					w := s.doRequest("POST", path, body)
					wantStatus, wantCalls := http.StatusOK, 1
					if tc.invalidField != "" {
						wantStatus, wantCalls = http.StatusBadRequest, 0
						wantProblem(t, w, wantStatus, notifier.CodeInvalid, tc.invalidField)
					}
					if w.Code != wantStatus || actions.calls != wantCalls {
						t.Errorf("got %d after %d calls, want %d after %d", w.Code, actions.calls, wantStatus, wantCalls)
					}
				})
			}
		}
	}
}

func TestQueries_RejectAnEmptyRecipientOrAddress(t *testing.T) {
	t.Parallel()
	s := newTestAPI()
	for target, field := range map[string]string{
		"/v1/notifications?recipient=":               "recipient",
		"/v1/notifications?recipient":                "recipient",
		"/v1/notifications?recipient=u_42&address=":  "address",
		"/v1/suppressions?recipient=&type=digest":    "recipient",
		"/v1/suppressions?address=":                  "address",
		"/v1/suppressions?recipient=u_42&recipient=": "recipient",
	} {
		wantProblem(t, s.doRequest("GET", target, ""), http.StatusBadRequest, notifier.CodeInvalid, field)
	}
}
