package calls

import (
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/policy"
)

type fixedPolicies struct {
	Backend
	set *policy.Set
}

func (r fixedPolicies) Policies() *policy.Set { return r.set }

func TestSendLimit_DependsOnTheAPIKey(t *testing.T) {
	t.Parallel()
	const email = "order: claim_first\nchannels: [{channel: email}]\n"
	set, _ := policy.Load(fstest.MapFS{"code.yaml": {Data: []byte(email)}, "receipt.yaml": {Data: []byte(email + "attachments: {max_bytes: 1}")}}, ".")
	d := &Service{Config: Config{Backend: fixedPolicies{set: set}}}
	for pattern, want := range map[string]int{"*": maxAttachmentBody, "receipt": maxAttachmentBody, "code": MaxBody} {
		if got := d.SendLimit(&Caller{Types: []string{pattern}}); got != want {
			t.Errorf("types %s: got %d, want %d", pattern, got, want)
		}
	}
}
