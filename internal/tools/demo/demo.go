// Package demo runs failure scenarios (retried requests, lost responses, a crash) against a
// real server process and simulated providers, then checks the provider log against the ledger.
package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/notifier/notifier/internal/tools/child"
	"github.com/notifier/notifier/internal/tools/initial"
	"github.com/notifier/notifier/internal/tools/lab"
	"github.com/notifier/notifier/internal/tools/stage"
)

// Settings configure a demo run.
type Settings struct {
	// Scenes lists the scenes to run, in order.
	Scenes []Scene
	// Once ends the demo after the summary. Otherwise the server runs until ctx is cancelled.
	Once bool
	// ListChecks prints every final check. Otherwise, only the two guarantees and any failures are listed.
	ListChecks bool
}

// Contradiction reports that the provider log violates a delivery guarantee.
type Contradiction struct{ what string }

func (c *Contradiction) Error() string {
	return "demo: the provider log violates a guarantee: " + c.what
}

// Play runs the scenes and prints them to w. It stops its processes and removes its temporary
// directory before it returns.
func Play(ctx context.Context, w io.Writer, s Settings) (err error) {
	out := &printer{w: w, began: time.Now()}
	listen := initial.HTTPAddress
	if s.Once {
		listen = stage.AnyPort
	} else if err := stage.CanListen(initial.HTTPAddress); err != nil {
		out.printf("%s is unavailable (%v); using another port.", initial.HTTPAddress, err)
		listen = stage.AnyPort
	}
	d := &demo{out: out, byKey: map[string]*intent{}}
	defer func() {
		err = errors.Join(err, d.Close())
		if ctx.Err() != nil && err != nil && !errors.As(err, new(*Contradiction)) {
			err = errors.New("demo: interrupted; stopped its processes and removed its temporary directory")
		}
	}()
	if !s.Once {
		if d.lab, err = lab.Open(lab.Address); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, d.lab.Close()) }()
		d.LabURL = d.lab.URL + "/"
	}
	if err := d.start(ctx, listen); err != nil {
		return err
	}
	if err := d.playScenes(ctx, s.Scenes); err != nil {
		return err
	}
	if err := d.printAndCheckGuarantees(ctx, s.ListChecks); err != nil || s.Once {
		return err
	}
	return d.serve(ctx)
}

func (d *demo) playScenes(ctx context.Context, scenes []Scene) error {
	for i, s := range scenes {
		d.out.printHeading("Scene %d of %d, %s: %s", i+1, len(scenes), s.Name, s.Title)
		before := len(d.unexpected)
		if err := s.play(d, ctx); err != nil {
			return d.explainError(fmt.Errorf("run scene %s: %w", s.Name, err))
		}
		d.played++
		d.out.printConclusion(s.Moral, d.unexpected[before:])
		if err := d.SetFaults(ctx); err != nil {
			return err
		}
		if d.out.err != nil {
			return fmt.Errorf("write output: %w", d.out.err)
		}
	}
	return nil
}

// explainError replaces err with the exit reason of a child process, if one has died.
func (d *demo) explainError(err error) error {
	for _, c := range []*child.Process{d.Server, d.Simulator} {
		select {
		case <-c.Exited():
			return c.Failed()
		default:
		}
	}
	return err
}

// serve keeps the server and the lab running until ctx is cancelled, and sends background
// traffic. It runs after the checks, which must see only the scenes' requests.
func (d *demo) serve(ctx context.Context) error {
	app := shop{api: d.API, simulatorURL: d.Simulator.URL}
	if err := d.SetFaults(ctx, app.faults()...); err != nil {
		return err
	}
	d.out.printf(`
The API is available at %[1]s until Ctrl-C. In a browser:
  %[1]s%[4]s  the dashboard of a simulated shop
  %[3]s/  the lab: inject a failure at each hop
Send this twice, and check that the provider received one SMS:
  curl %[1]s/v1/notifications -H 'Idempotency-Key: demo/1' \
    -H 'Content-Type: application/json' -d '{"type": "login_code",
    "recipient": "you", "to": {"sms": [{"number": "+15555550199"}]},
    "data": {"code": "123456"}}'
  curl -s %[2]s/_simulate/effects | grep 15555550199`, d.Server.URL, d.Simulator.URL, d.lab.URL, overviewPath)
	d.lab.Fill() // only now, so that the lab's processes do not slow the scenes
	ctx, cancel := context.WithCancel(ctx)
	var traffic sync.WaitGroup
	defer traffic.Wait()
	defer cancel()
	traffic.Go(func() { runTraffic(ctx, d.out, app.routineSteps(), app.incidentSteps()) })
	select {
	case <-ctx.Done():
		return nil
	case <-d.Server.Exited():
		return d.Server.Failed()
	case <-d.Simulator.Exited():
		return d.Simulator.Failed()
	}
}
