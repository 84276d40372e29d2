package cli

import "strings"

// Description is the command line's help as data, from which the manual's page is generated.
type Description struct {
	Groups       []Group
	Environment  []Entry
	ExitStatuses []Entry
}

// Group holds the commands for one task.
type Group struct {
	Task     string
	Commands []Command
}

// Command describes a command. Its Name is the usage line.
type Command struct {
	Entry
	Flags []Entry
}

// Entry is a name and its help text, which has no final period.
type Entry struct{ Name, About string }

// Describe returns the help of all commands.
func Describe() Description {
	d := Description{ExitStatuses: exitStatuses()}
	for _, g := range commandGroups() {
		group := Group{Task: g.task}
		for _, c := range g.commands {
			group.Commands = append(group.Commands, c.describe())
		}
		d.Groups = append(d.Groups, group)
	}
	vars, readers := envVarsOf(commands())
	for _, v := range vars {
		if only := readers[v]; len(only) == 1 {
			v.about = "for " + only[0] + ", " + v.about
		}
		d.Environment = append(d.Environment, Entry{v.name, v.about})
	}
	return d
}

func (c command) describe() Command {
	described := Command{Entry: Entry{c.synopsis(), c.about}}
	flags, _ := c.completionOptions()
	for _, f := range flags {
		described.Flags = append(described.Flags, Entry{strings.TrimSpace("-" + f.name + " " + f.value), f.about})
	}
	return described
}

// exitStatuses describes the results of exitCode.
func exitStatuses() []Entry {
	return []Entry{
		{"0", "success"},
		{"1", "failure; the error is printed to standard error"},
		{"2", "usage error, or reconcile -settle found that a waiting delivery may be in Postfix's queue"},
		{"3", "a check failed, or the notification was not sent within -wait"},
		{"75", "migrate changed nothing, because all nodes must stop first"},
		{"78", "serve -supervised found a configuration error, so a restart does not help"},
	}
}
