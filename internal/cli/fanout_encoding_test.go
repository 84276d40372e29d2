package cli

import (
	"io"
	"strings"
	"testing"
)

// In GBK, the first name is valid UTF-8 by chance, and the last is not.
const gbkList = "recipient,email,name\n1,a@example.com,\xd0\xbb\xc7\xbf\n2,b@example.com,Bob\n3,c@example.com,\xcd\xf5\xb7\xbc\n4,d@example.com,Di\n"

// At this rate, each request has one row.
func TestFanout_SendsNothingFromFileThatIsNotUTF8(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	f.upload(gbkList, "-rate 20", 1, "f.csv:4: the file is not UTF-8", "nothing was sent")
	f.upload("recipient,email,name\n1,a@example.com,谢强\n", "", 0, "1 added")
	f.wantEmails("a@example.com: 谢强 paid $0.00")
}

func TestFanout_StopsPipeAtRowThatIsNotUTF8(t *testing.T) {
	t.Parallel()
	f := newFanoutTest(t)
	for _, tc := range []struct{ text, flags, want string }{
		{gbkList, "", "nothing was sent"},
		{strings.Replace(gbkList, "\xd0\xbb\xc7\xbf", "Zoë", 1), "-rate 20", "the recipients added so far will be notified"},
	} {
		var stderr strings.Builder
		p := f.newProcess(io.Discard, &stderr)
		p.stdin = strings.NewReader(tc.text)
		code := execute(t.Context(), p, strings.Fields("fanout - -type bill -key k "+tc.flags))
		if got := stderr.String(); code != 1 || !strings.Contains(got, "standard input:4: the file is not UTF-8") || !strings.Contains(got, tc.want) {
			t.Errorf("got exit code %d and %q, want 1, line 4 and %q", code, got, tc.want)
		}
	}
	f.wantEmails("a@example.com: Zoë paid $0.00", "b@example.com: Bob paid $0.00")
}
