package demo

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/tools/initial"
	"github.com/notifier/notifier/internal/tools/lab"
	"github.com/notifier/notifier/internal/tools/stage"
)

// defaults shortens the retry delays of the example policies.
const defaults = `# Short retry delays for the demo. The default starts at 5s.
retry: {initial: 100ms, factor: 2, max: 1s}
`

// sharedTemplates is the directory that contains the receipt's layout.
const sharedTemplates = "_shared"

const enableEvents = "tenants: {default: {events: {}}}\n"

// overviewPath selects the dashboard's shortest range, because the demo has only just started.
const overviewPath = "/?range=15m"

type demo struct {
	out *printer
	stage.Stage
	lab *lab.Lab // nil with Settings.Once

	// intents has one entry per idempotency key, in the order of submission.
	intents []*intent
	byKey   map[string]*intent
	// counted holds the metrics of the servers that were killed.
	counted totals
	// unexpected describes the results that differed from a scene's expectation.
	unexpected []string
	// played is the number of completed scenes.
	played int
}

// intent is a notification that the demo submitted.
type intent struct {
	key, typ string
	id       notifier.ID
	// repeats counts the requests that the server treated as replays.
	repeats int
}

func (d *demo) start(ctx context.Context, listen string) error {
	d.out.printf("Running notifier locally with simulated providers. No real messages are sent.")
	if err := d.Open(ctx, "notifier-demo-"); err != nil {
		return err
	}
	if err := d.OpenBackup(); err != nil {
		return err
	}
	if err := d.writeConfig(listen); err != nil {
		return err
	}
	if err := d.startServer(ctx); err != nil {
		return err
	}
	d.out.printf(`Each message type chooses an order: claim_first records and then sends (at most
once), and send_first sends and then records (at least once).
  notifier   process %d, with the simulated providers in process %d`, d.Server.Pid, d.Simulator.Pid)
	if d.lab != nil {
		d.out.printf("  dashboard  %s\n  lab        %s/", d.Server.URL+overviewPath, d.lab.URL)
	}
	return nil
}

// startServer starts or restarts the server, and updates the lab's link to the dashboard, whose port may have changed.
func (d *demo) startServer(ctx context.Context) error {
	if err := d.StartServer(ctx); err != nil {
		return err
	}
	if d.lab != nil {
		d.lab.SetDashboardURL(d.Server.URL + overviewPath)
	}
	return nil
}

func (d *demo) writeConfig(listen string) error {
	files, err := initial.Examples(orderShipped, loginCode, weeklyDigest, priceDrop, paymentEvent, appointment, receipt, sharedTemplates)
	if err != nil {
		return err
	}
	return d.Configure(listen, enableEvents, append(files, initial.File{Name: "policies/_defaults.yaml", Content: []byte(defaults)})...)
}

// expect records an unexpected result unless ok is true.
func (d *demo) expect(ok bool, format string, args ...any) {
	if !ok {
		d.unexpected = append(d.unexpected, fmt.Sprintf(format, args...))
	}
}
