package calls

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

// sharedAccounts lets every tenant use every account.
type sharedAccounts struct{ Health }

func (sharedAccounts) AllowsAccount(string, notifier.Channel, string) bool { return true }

func TestRedactReadiness_KeepsSMSErrorCodes(t *testing.T) {
	t.Parallel()
	svc := &Service{Config: Config{Health: sharedAccounts{}}}
	got := svc.RedactReadiness(nil, []string{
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
