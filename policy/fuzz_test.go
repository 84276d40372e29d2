package policy_test

import (
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/golden"
	"github.com/notifier/notifier/policy"
)

// Any input yields either problems, or a usable policy with a stable version.
func FuzzLoadPolicy(f *testing.F) {
	for _, src := range golden.YAMLFiles(f, "testdata/good", "testdata/bad.txtar") {
		f.Add([]byte("lease: 3m\nretry: {factor: 2}\n"), src)
	}
	f.Fuzz(func(t *testing.T, defaults, src []byte) {
		folder := fstest.MapFS{"_defaults.yaml": {Data: defaults}, "t.yaml": {Data: src}}
		set, problems := policy.Load(folder, ".")
		for _, p := range problems {
			if p.File == "" || p.Line < 1 || p.Message == "" {
				t.Fatalf("problem %#v has no place or no message", p)
			}
		}
		p := set.Policy("t")
		if p == nil {
			if len(problems) == 0 {
				t.Fatal("neither a policy nor a problem")
			}
			return
		}
		again, repeated := policy.Load(folder, ".")
		if got := again.Policy("t").Version; got != p.Version || len(repeated) != len(problems) {
			t.Fatalf("loaded again: version %s with %d problems, want %s with %d", got, len(repeated), p.Version, len(problems))
		}
		data := map[string]any{"order_id": "42"}
		_ = p.CheckData(data)
		_ = p.CapsFor("tenant", "u_1", notifier.ChannelEmail, data)
		for i := range p.Channels {
			_, _ = p.Channels[i].CollapseID(data)
		}
	})
}
