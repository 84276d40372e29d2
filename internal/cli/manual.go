package cli

import (
	"context"
	"fmt"
	"io"
	"strings"
)

// manual prints the man page notifier(1), generated from the commands and their flags.
func (c command) manual(_ context.Context, p *process, args []string) error {
	if _, err := c.parse(c.flags(), args); err != nil {
		return err
	}
	writeManual(p.stdout, p.buildInfo(), commands())
	return nil
}

const manualHead = `.SH NAME
notifier \- deliver notifications at most once or at least once
.SH SYNOPSIS
.B notifier
.I command
.RI [ flags ]
.SH DESCRIPTION
notifier delivers push notifications, email, SMS and webhooks.
The policy of each message type determines what happens when an attempt has an unknown outcome:
.B claim_first
(at-most-once) does not retry, so the message may be lost;
.B send_first
(at-least-once) retries, so the recipient may get a duplicate.
.PP
Flags and arguments may appear in any order.
A flag starts with one or two dashes, and its value follows a space or an equals sign.
.PP
To try the examples, run them in order in an empty directory and leave
.B simulate
and
.B serve
running.
`

const manualFoot = `.SH FILES
.TP
.I notifier.yaml
the configuration file, unless \fB\-config\fR is set
.SH "EXIT STATUS"
`

// writeManual writes the page in man(7) format, dated by the build's commit.
func writeManual(w io.Writer, b build, all []command) {
	date, _, _ := strings.Cut(b.Time, "T")
	fmt.Fprintf(w, ".TH NOTIFIER 1 %s %s\n.ad l\n%s.SH COMMANDS\n", quoteRoff(date), quoteRoff("notifier "+b.Version), manualHead)
	for _, c := range all {
		flags, _ := c.completionOptions()
		fmt.Fprintf(w, ".SS %s\n%s %s.\n", quoteRoff(c.synopsis()), c.name, escapeRoff(c.about))
		for _, f := range flags {
			fmt.Fprintf(w, ".TP\n\\fB%s\\fR", escapeRoff("-"+f.name))
			if f.value != "" {
				fmt.Fprintf(w, " \\fI%s\\fR", escapeRoff(f.value))
			}
			fmt.Fprintf(w, "\n%s\n", escapeRoff(f.about))
		}
		fmt.Fprintf(w, ".PP\nExample:\n.PP\n.RS 4\n.nf\n%s\n.fi\n.RE\n", escapeRoff(c.example))
	}
	fmt.Fprint(w, ".SH ENVIRONMENT\n")
	vars, readers := envVarsOf(all)
	for _, v := range vars {
		fmt.Fprintf(w, ".TP\n\\fB%s\\fR\n%s (%s)\n", escapeRoff(v.name), escapeRoff(v.about), strings.Join(readers[v], ", "))
	}
	fmt.Fprint(w, manualFoot)
	for _, status := range exitStatuses() {
		fmt.Fprintf(w, ".TP\n%s\n%s\n", status.Name, escapeRoff(status.About))
	}
}

// escapeRoff escapes text for roff. Hyphens are escaped so that flags can be copied.
func escapeRoff(s string) string {
	s = strings.NewReplacer(`\`, `\e`, "-", `\-`, "…", "...").Replace(s)
	if strings.HasPrefix(s, ".") || strings.HasPrefix(s, "'") {
		return `\&` + s
	}
	return s
}

func quoteRoff(s string) string { return `"` + strings.ReplaceAll(escapeRoff(s), `"`, `\(dq`) + `"` }
