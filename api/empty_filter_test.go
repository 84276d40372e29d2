package api

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestBulkActions_WarnAboutEmptyRecipient(t *testing.T) {
	t.Parallel()
	const (
		recipient = `299 - "filter.recipient is empty, so it matches every recipient; set it, or omit the field if that is intended"`
		address   = `299 - "filter.address is empty, so it matches every address; set it, or omit the field if that is intended"`
	)
	requiredFields := map[string]string{"/v1/cancellations": "", "/v1/redrives": "", "/v1/resolutions": `"sent":false,`}
	for fields, want := range map[string][]string{
		`"channel":"email"`:           nil,
		`"recipient":"u_42"`:          nil,
		`"recipient":0`:               nil,
		`"address":"ann@example.com"`: nil,
		`"recipient":""`:              {recipient},
		`"recipient":null`:            {recipient},
		`"address":""`:                {address},
		`"address":null`:              {address},
		`"recipient":"","address":""`: {recipient, address},
	} {
		for path, required := range requiredFields {
			for _, dryRun := range []bool{false, true} {
				s, actions, _ := newActionsAPI(t)
				body := fmt.Sprintf(`{%s"dry_run":%t,"filter":{"type":"order_shipped",%s}}`, required, dryRun, fields)
				w := s.doRequest("POST", path, body)
				if w.Code != http.StatusOK || actions.calls != 1 {
					t.Errorf("%s %s: got %d after %d calls, want 200 after one", path, body, w.Code, actions.calls)
				}
				if diff := cmp.Diff(want, w.Header().Values("Warning")); diff != "" {
					t.Errorf("%s %s: warnings (-want +got):\n%s", path, body, diff)
				}
			}
		}
	}
}

func TestBulkActions_RejectOnlyAnEmptyRecipient(t *testing.T) {
	t.Parallel()
	s, actions, _ := newActionsAPI(t)
	w := s.doRequest("POST", "/v1/cancellations", `{"filter":{"recipient":""}}`)
	if w.Code != http.StatusBadRequest || actions.calls != 0 {
		t.Errorf("got %d after %d calls, want 400 and no call", w.Code, actions.calls)
	}
	if got := w.Header().Get("Warning"); got != "" {
		t.Errorf("got the warning %s, although nothing was matched", got)
	}
}
