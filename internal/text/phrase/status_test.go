package phrase

import (
	"testing"

	"github.com/notifier/notifier"
)

func TestWithoutText_SMS(t *testing.T) {
	t.Parallel()
	for response, want := range map[string]string{
		"undelivered 30034":           "undelivered 30034",
		"delivery_failed 40001,40008": "delivery_failed 40001,40008",
		"UNDELIV 6":                   "UNDELIV 6",

		"400 21408":                               "400 21408",
		"400 21408: cannot send 481516":           "400 21408",
		"422 572002 matches no rule: 481516":      "422 572002",
		"422 40306,40310 with mixed results":      "422 40306,40310",
		"403 20003 from a proxy, which may have…": "403 20003",
		"200 4: Bad Credentials":                  "200 4",

		"400: 481516":                "400",
		"400 481516 is your code":    "400",
		"400 12025550123":            "400",
		"400 invalid_text: 481516":   "400",
		"failed 481516 is your code": "no status code",
		"failed 12025550123":         "no status code",
		"Your code is 481516":        "no status code",
		"":                           "",
	} {
		got := WithoutText(notifier.ChannelSMS, response)
		if got != want {
			t.Errorf("%q: got %q, want %q", response, got, want)
		}
		if again := WithoutText(notifier.ChannelSMS, got); again != got {
			t.Errorf("%q: a second call changed %q to %q", response, got, again)
		}
	}
}
