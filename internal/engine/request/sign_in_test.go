package request

import (
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier/policy"
)

func TestIsSignIn(t *testing.T) {
	t.Parallel()
	const (
		code   = "data: {body: {secret: true}, v: {code: true}}\n"
		secret = "data: {v: {secret: true}}\n"
		link   = secret + "ignore_unsubscribes: true\n"
	)
	for _, c := range []struct {
		name, settings string
		want           bool
	}{
		{"code that lasts a day", code + "expires_after: 24h", true},
		{"link that lasts an hour", link + "expires_after: 1h", true},
		{"link that lasts longer", link + "expires_after: 61m", false},
		{"stated for a link that lasts a day", secret + "sign_in: true", true},
		{"denied for a link that lasts an hour", link + "expires_after: 1h\nsign_in: false", false},
		{"link with the default expiry", link, false},
		{"locker PIN", secret + "expires_after: 10m", false},
		{"no secret", "ignore_unsubscribes: true\nexpires_after: 10m", false},
	} {
		file := &fstest.MapFile{Data: []byte("order: claim_first\nchannels: [email]\n" + c.settings)}
		set, problems := policy.Load(fstest.MapFS{"policies/mail.yaml": file}, "policies")
		p := set.Policy("mail")
		if p == nil {
			t.Fatalf("%s: %v", c.name, problems)
		}
		if got := IsSignIn(p); got != c.want {
			t.Errorf("%s: got %t, want %t", c.name, got, c.want)
		}
	}
	if IsSignIn(nil) {
		t.Error("a type without a policy counts as sign-in")
	}
}
