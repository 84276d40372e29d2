package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/notifier/notifier/internal/ingress/dashboard/staged"
	"github.com/notifier/notifier/internal/tools/demo"
	"github.com/notifier/notifier/internal/tools/initial"
	"github.com/notifier/notifier/internal/tools/stage"
)

// demo runs the failure scenarios and checks the provider log against the ledger.
func (c command) demo(ctx context.Context, p *process, args []string) error {
	f := c.flags()
	once := f.Bool("once", false, "exit after the summary instead of serving on "+initial.HTTPAddress)
	all := f.Bool("all", false, "run every scene instead of the main ones, and list every check")
	only := f.String("scene", "", "run only the scene with this `NAME`: "+strings.Join(demo.SceneNames(), ", "))
	if _, err := c.parse(f, args); err != nil {
		return err
	}
	scenes := demo.Scenes()
	switch named := wasSet(f, "scene"); {
	case named && *all:
		return usageErrorf("demo: specify -all or -scene, not both")
	case named:
		scenes = slices.DeleteFunc(scenes, func(s demo.Scene) bool { return s.Name != *only })
	case !*all:
		scenes = slices.DeleteFunc(scenes, func(s demo.Scene) bool { return !s.Main })
	}
	if len(scenes) == 0 {
		return usageErrorf("demo: unknown scene %q: must be one of %s", *only, strings.Join(demo.SceneNames(), ", "))
	}

	// Ignore SIGPIPE and a second Ctrl-C, so that the demo always cleans up, even in "demo | head". Main handles a
	// closed terminal.
	signal.Ignore(syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := demo.Play(ctx, p.stdout, demo.Settings{Scenes: scenes, Once: *once, ListChecks: *all})
	if errors.As(err, new(*demo.Contradiction)) {
		return &checkFailedError{err.Error()}
	}
	return err
}

// demoServerCommand returns the command with which the demo and the lab start their servers. It is not in commands, so
// the help, the manual and the shell completions omit it.
func demoServerCommand() command {
	return command{
		name: stage.ServerCommand, args: "FILE [LAB_URL]", run: (command).serveDemo,
		about:         "is internal to the demo, and may change in any release",
		example:       "notifier demo",
		handlesHangup: true,
	}
}

// serveDemo runs the server with a dashboard that reports that its failures are staged.
func (c command) serveDemo(ctx context.Context, p *process, args []string) error {
	got, err := c.parse(c.flags(), args, "FILE", "[LAB_URL]")
	if err != nil {
		return err
	}
	p.demo = &staged.Demo{}
	if len(got) > 1 {
		p.demo.LabURL = got[1]
	}
	return c.serve(ctx, p, []string{"-migrate", "-config", got[0]})
}
