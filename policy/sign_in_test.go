package policy_test

import (
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/text/strictyaml"
	"github.com/notifier/notifier/policy"
)

const (
	sendFirstEmail = "order: send_first\nchannels: [email]\n"
	codeVariable   = "data: {v: {required: true, code: true}}\n"
	secretVariable = "data: {v: {required: true, secret: true}}\n"
	// newsletterDefaults sets everything that sign_in implies to another value.
	newsletterDefaults = `priority: bulk
lease: 10m
ignore_unsubscribes: false
ignore_complaints: false
quiet_hours: {from: "22:00", to: "07:00", zone: UTC}
`
)

// loadWithDefaults returns the policy in src, and its errors.
func loadWithDefaults(defaults, src string) (p *policy.Policy, errs []strictyaml.Problem) {
	set, problems := policy.Load(fstest.MapFS{"_defaults.yaml": {Data: []byte(defaults)}, "t.yaml": {Data: []byte(src)}}, ".")
	for _, problem := range problems {
		if !problem.Warning {
			errs = append(errs, problem)
		}
	}
	return set.Policy("t"), errs
}

func TestSignIn_Default(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		settings           string
		signIn, shortLived bool
	}{
		"code for an hour":            {codeVariable + "expires_after: 1h", true, true},
		"code for longer":             {codeVariable + "expires_after: 61m", false, false},
		"code with unsubscribe link":  {codeVariable + "expires_after: 5m\nunsubscribe: true", false, true},
		"code with sign_in false":     {codeVariable + "expires_after: 5m\nsign_in: false", false, true},
		"secret":                      {secretVariable + "expires_after: 5m", false, true},
		"exempt secret":               {secretVariable + "expires_after: 5m\nignore_unsubscribes: true", true, true},
		"exempt secret for a day":     {secretVariable + "expires_after: 24h\nignore_unsubscribes: true", false, false},
		"stated for a day":            {secretVariable + "expires_after: 24h\nsign_in: true", true, false},
		"exempt type without secrets": {"expires_after: 5m\nignore_unsubscribes: true", false, false},
	} {
		p := loadOne(t, sendFirstEmail+tc.settings)
		if p.SignIn != tc.signIn || p.ShortLived() != tc.shortLived {
			t.Errorf("%s: got SignIn %t and ShortLived %t, want %t and %t", name, p.SignIn, p.ShortLived(), tc.signIn, tc.shortLived)
		}
		if isHigh := p.Priority == notifier.PriorityHigh; isHigh != tc.signIn {
			t.Errorf("%s: got priority %s", name, p.Priority)
		}
	}
}

func TestSignIn_Settings(t *testing.T) {
	t.Parallel()
	type settings struct {
		priority                                          notifier.Priority
		lease                                             time.Duration
		ignoreUnsubscribes, ignoreComplaints, link, quiet bool
	}
	const stated = secretVariable + "expires_after: 30m\nsign_in: true\n"
	protected := settings{priority: notifier.PriorityHigh, lease: 20 * time.Second, ignoreUnsubscribes: true, ignoreComplaints: true}
	for name, tc := range map[string]struct {
		defaults, src string
		want          settings
	}{
		"stated":                     {newsletterDefaults, sendFirstEmail + stated, protected},
		"by default":                 {newsletterDefaults, sendFirstEmail + codeVariable + "expires_after: 5m", protected},
		"inherited unsubscribe link": {"unsubscribe: true", sendFirstEmail + stated, protected},
		"own settings": {"", sendFirstEmail + stated + newsletterDefaults,
			settings{priority: notifier.PriorityBulk, lease: 10 * time.Minute, quiet: true}},
		"own unsubscribe link": {"", sendFirstEmail + stated + "unsubscribe: true",
			settings{priority: notifier.PriorityHigh, lease: 20 * time.Second, ignoreComplaints: true, link: true}},
		"claim_first": {newsletterDefaults, "order: claim_first\nchannels: [email]\n" + stated,
			settings{priority: notifier.PriorityHigh, lease: 10 * time.Minute, ignoreUnsubscribes: true, ignoreComplaints: true}},
	} {
		p, errs := loadWithDefaults(tc.defaults, tc.src)
		if len(errs) > 0 {
			t.Fatalf("%s: %v", name, errs)
		}
		got := settings{p.Priority, p.Lease, p.IgnoreUnsubscribes, p.IgnoreComplaints, p.Unsubscribe, !p.QuietHoursIn("").IsZero()}
		if got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
	}
}

func TestSignIn_Source(t *testing.T) {
	t.Parallel()
	for first, want := range map[string]string{"sign_in: true\n": "t.yaml:1", "": "default"} {
		p, _ := loadWithDefaults(newsletterDefaults+"tombstone: 5m", first+sendFirstEmail+codeVariable+"expires_after: 5m")
		for _, field := range []string{"sign_in", "priority", "lease", "ignore_unsubscribes", "ignore_complaints", "quiet_hours"} {
			if got := p.Source(field); got != want {
				t.Errorf("with %q: the source of %s is %s, want %s", first, field, got, want)
			}
		}
		if got := p.Source("tombstone"); got != "_defaults.yaml:6" {
			t.Errorf("with %q: the source of tombstone is %s, want _defaults.yaml:6", first, got)
		}
	}
}

func TestSignIn_BlankSecret(t *testing.T) {
	t.Parallel()
	for data, wantRejected := range map[string]bool{
		"{v: {required: true, secret: true}}":                    true,
		"{v: {secret: true}}":                                    false,
		"{v: {required: true, secret: true}, w: {secret: true}}": false,
		"{v: {required: true}, w: {secret: true}}":               false,
	} {
		p := loadOne(t, sendFirstEmail+"sign_in: true\nexpires_after: 5m\ndata: "+data)
		if err := p.CheckData(map[string]any{"v": " "}); (err != nil) != wantRejected {
			t.Errorf("%s: got %v, want a rejection: %t", data, err, wantRejected)
		}
	}
}

func TestSignIn_BlankExample(t *testing.T) {
	t.Parallel()
	for rule, wantWarning := range map[string]bool{"required": true, "filled": false} {
		src := sendFirstEmail + "expires_after: 5m\ncaps: [{name: codes, limit: 5, window: 1m}]\n" +
			"data: {v: {code: true, example: '', " + rule + ": true}}"
		_, problems := policy.Load(fstest.MapFS{"t.yaml": {Data: []byte(src)}}, ".")
		if len(problems) != 1 || !strings.Contains(problems[0].Message, "data.v.example") || problems[0].Warning != wantWarning {
			t.Errorf("%s: got %v, want one problem with the example, with Warning %t", rule, problems, wantWarning)
		}
	}
}

func TestSignIn_Invalid(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ defaults, settings, want string }{
		{"sign_in: true", secretVariable, "_defaults.yaml:1: sign_in cannot have a default"},
		{"", "sign_in: true\ndata: {link: {filled: true}}", "t.yaml:4: sign_in: requires a variable with secret: true"},
	} {
		_, errs := loadWithDefaults(tc.defaults, sendFirstEmail+"expires_after: 5m\n"+tc.settings)
		if len(errs) != 1 || !strings.HasPrefix(errs[0].String(), tc.want) {
			t.Errorf("got %v, want only %s", errs, tc.want)
		}
	}
}

func TestSignIn_KeepsTheVersionOfTheSettingsThatItReplaces(t *testing.T) {
	t.Parallel()
	const (
		head   = sendFirstEmail + "expires_after: 30m\ndata: {v: {filled: true, secret: true}}\n"
		listed = head + "priority: high\nlease: 20s\nquiet_hours: {}\nignore_unsubscribes: true\nignore_complaints: true\n"
		stated = head + "sign_in: true"
	)
	want := loadOne(t, listed).Version
	if got := loadOne(t, stated).Version; got != want {
		t.Errorf("got version %s with sign_in, want %s", got, want)
	}
	if loadOne(t, listed+"sign_in: false").Version == want {
		t.Error("sign_in: false does not change the version")
	}
}
