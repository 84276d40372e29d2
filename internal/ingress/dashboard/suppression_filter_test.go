package dashboard

import (
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

func TestBlocks_RenamedType(t *testing.T) {
	t.Parallel()
	policies, problems := policy.Load(fstest.MapFS{
		"policies/news.yaml": {Data: []byte("order: claim_first\nchannels: [email]\nrenamed_from: [digest]\n")},
	}, "policies")
	if policies == nil {
		t.Fatal(problems)
	}
	for typ, want := range map[string]bool{"news": true, "digest": true, "receipt": false} {
		if got := blocks(notifier.Suppression{Recipient: "u_1", Type: typ}, "", "news", policies); got != want {
			t.Errorf("a suppression of %s blocks news: got %t, want %t", typ, got, want)
		}
	}
}
