package calls

import (
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/policy"
)

type readerWithPolicies struct {
	Reader
	set *policy.Set
}

func (r readerWithPolicies) Policies() *policy.Set { return r.set }

func TestSendLimit_DependsOnTheAPIKey(t *testing.T) {
	t.Parallel()
	const email = "order: claim_first\nchannels: [{channel: email}]\n"
	set, _ := policy.Load(fstest.MapFS{"code.yaml": {Data: []byte(email)}, "receipt.yaml": {Data: []byte(email + "attachments: {max_bytes: 1}")}}, ".")
	d := NewService(Config{Reader: readerWithPolicies{set: set}})
	for pattern, want := range map[string]int{"*": maxAttachmentBody, "receipt": maxAttachmentBody, "code": MaxBody} {
		if got := d.SendLimit(&Caller{Types: []string{pattern}}); got != want {
			t.Errorf("types %s: got %d, want %d", pattern, got, want)
		}
	}
}
