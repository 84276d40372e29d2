package main

import (
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strings"

	"github.com/notifier/notifier/internal/cli"
)

func commandsPage(fs.FS) (*page, error) {
	help := cli.Describe()
	p := newPage("commands.md", "Commands", "internal/cli/commands.go")
	p.text("Run a command as `notifier COMMAND`. `notifier COMMAND -h` describes all its flags, and shows an example.")
	for _, group := range help.Groups {
		var items []string
		for _, c := range group.Commands {
			items = append(items, fmt.Sprintf("- %s %s.", code(strings.TrimPrefix(c.Name, "notifier ")), helpMarkdown(c.About)))
		}
		p.heading(2, group.Task)
		p.text(strings.Join(items, "\n"))
	}
	p.helpTable("Common flags", "Flag", commonFlags(help.Groups))
	p.text("`-since`, `-until` and `-expires` take a timestamp, or a relative time such as `2h` or `7d`. " +
		"A relative time is in the future for `-expires` and `pause -until`, and otherwise in the past. A date alone means 00:00 UTC.")
	slices.SortFunc(help.Environment, func(a, b cli.Entry) int { return strings.Compare(a.Name, b.Name) })
	p.helpTable("Environment variables", "Variable", help.Environment)
	p.helpTable("Exit codes", "Code", help.ExitStatuses)
	p.heading(2, "Signals")
	p.text("SIGTERM or SIGINT makes `serve` finish its provider requests and exit. Let it run for 45 seconds: " +
		"**an earlier kill or a second signal acts like a crash,** which can duplicate a `send_first` message or lose a `claim_first` one.")
	return p, nil
}

// commonFlags returns the help of the flags that most commands have, from the first command that has each.
func commonFlags(groups []cli.Group) (common []cli.Entry) {
	wanted := map[string]bool{"-config FILE": true, "-server URL": true}
	for _, group := range groups {
		for _, c := range group.Commands {
			for _, flag := range c.Flags {
				if wanted[flag.Name] {
					delete(wanted, flag.Name)
					common = append(common, flag)
				}
			}
		}
	}
	return common
}

func (p *page) helpTable(title, column string, entries []cli.Entry) {
	var rows [][]string
	for _, e := range entries {
		rows = append(rows, []string{code(e.Name), helpMarkdown(e.About)})
	}
	p.heading(2, title)
	p.table([]string{column, "Meaning"}, rows)
}

// helpMarkdown marks the variables in a help text as code.
func helpMarkdown(text string) string {
	return regexp.MustCompile(`\$\{\w+\}|\$\w+`).ReplaceAllString(text, "`$0`")
}
