package cli

import (
	"flag"
	"strings"
	"testing"
)

func TestParse_RepeatedFlags(t *testing.T) {
	t.Parallel()
	for args, dropped := range map[string]string{
		"pause -why default -why override":                                       "-why",
		"status -server http://ann:secret@localhost ID -server http://localhost": "-server",
		"list -limit 1 -limit 2":                                                 "-limit",
		"cancel -dry-run -dry-run=false":                                         "-dry-run",
		"list -json -json -state dead -state dead":                               "",
		"keys new -scopes send -scopes read -types a -types b":                   "",
		"send -to email=a@example.com -to sms=+14155550101 -data a=1 -data b=2":  "",
	} {
		want := ""
		if dropped != "" {
			want = "warning: " + dropped + " was repeated; only its last value is used\n"
		}
		// With -h, the command stops after it has parsed the flags.
		_, stderr, code := newCLI(t, nil).run(strings.Fields(args + " -h")...)
		if code != 0 || stderr != want {
			t.Errorf("%s: got %d, %q; want 0, %q", args, code, stderr, want)
		}
	}
}

func TestParse_RejectsValuesThatWouldChangeTheSelection(t *testing.T) {
	t.Parallel()
	const empty, second = "must not be empty", "takes only one value"
	for args, want := range map[string]string{
		"suppress -address ann@example.com -address bob@example.com": second,
		"suppressions -recipient u_1 -recipient u_2":                 second,
		"cancel -type a -type b":                                     second,
		"redrive -since 1h -since 2h":                                second,
		"list -state dead -state unknown":                            second,
		"pause -type a -type b":                                      second,
		"cancel -recipient=":                                         empty,
		"pause -type a -until=":                                      empty,
		"send -send-at=":                                             empty,
		"send -expires-at=":                                          empty,
		"fanout -send-at=":                                           "-send-at",
		"fanout -expires-at=":                                        "-expires-at",
	} {
		// With -h, a command that accepts its flags stops with the code 0.
		_, stderr, code := newCLI(t, nil).run(strings.Fields(args + " -h")...)
		if code != 2 || !isOnlyWarning(stderr, want) {
			t.Errorf("%s: got %d, %q; want 2, %q", args, code, stderr, want)
		}
	}
}

func TestHelp_NamesRepeatableFlags(t *testing.T) {
	t.Parallel()
	for _, group := range commandGroups() {
		for _, c := range group.commands {
			c.declaredFlags().flags.VisitAll(func(f *flag.Flag) {
				_, declared := f.Value.(repeatable)
				if declared != strings.Contains(f.Usage, "; may be repeated") {
					t.Errorf("%s -%s: repeatable is %v, but the help is %q", c.name, f.Name, declared, f.Usage)
				}
			})
		}
	}
}

func TestParse_ExplainsInvalidValues(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"send -wait 5":                     "must be a duration such as 30s",
		"list -limit 1,000":                "must be a whole number",
		"list -json=yes":                   "must be true or false",
		"list -limit 99999999999999999999": "value out of range",
		"fanout -rate fast":                "must be a positive whole number, such as 500",
	} {
		_, stderr, code := newCLI(t, nil).run(strings.Fields(args)...)
		if code != 2 || !strings.Contains(stderr, want) {
			t.Errorf("%s: got %d, %q; want 2, %q", args, code, stderr, want)
		}
	}
}
