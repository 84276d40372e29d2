package calls

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRedactReadiness_KeepsSMSErrorCodes(t *testing.T) {
	t.Parallel()
	got := new(Service).RedactReadiness(nil, []string{
		"account:sms.main: last response: undelivered 30034",
		"account:sms.other: last response: 400 21408: cannot send Hello",
		"account:email.main: last response: 550 4711",
	})
	want := []string{
		"account:sms.main: last response: undelivered 30034",
		"account:sms.other: last response: 400 21408",
		"account:email.main: last response: 550",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
