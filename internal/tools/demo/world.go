package demo

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/tools/initial"
	"github.com/notifier/notifier/internal/tools/lab"
	"github.com/notifier/notifier/internal/tools/stage"
)

// defaults is what the demo lays under the examples' policies: nobody wants
// to watch a backoff.
const defaults = `# Short retry delays for the demo. The default starts at 5s.
retry: {initial: 100ms, factor: 2, max: 1s}
`

// sharedTemplates is the directory that contains the receipt's layout.
const sharedTemplates = "_shared"

const enableEvents = "tenants: {default: {events: {}}}\n"

// demo is one run: its stage, and what was asked of the server there.
type demo struct {
	out *story
	stage.Stage
	lab *lab.Lab // nil with Settings.Once

	// intents are the requests that were made, one for each key.
	intents []*intent
	byKey   map[string]*intent
	// counted is what the servers that were killed had counted.
	counted totals
	// astray is where the story went another way than it is told.
	astray []string
	// played is how many scenes were.
	played int
}

// intent is something that a client wants to be sent.
type intent struct {
	key, typ string
	id       notifier.ID
	// repeats is how many further copies of the request were answered as repeats.
	repeats int
}

// open makes the folder and starts the processes.
func (d *demo) open(ctx context.Context, listen string) error {
	d.out.text("Running notifier locally with simulated providers. No real messages are sent.")
	if err := d.Open(ctx, "notifier-demo-"); err != nil {
		return err
	}
	if err := d.configure(listen); err != nil {
		return err
	}
	if err := d.StartServer(ctx); err != nil {
		return err
	}
	d.out.text(`
  claim_first  at most once: records, then sends; a crash can lose a message
  send_first   at least once: sends, then records; a crash can duplicate it

  server       process %d on %s
  providers    process %d: apns, fcm, webpush, email, sms, webhook;
               they log each request before they respond
  policies     examples/policies, with shorter retry delays
  directory    %s (removed on exit)

  ledger       the server's database of notifications and delivery attempts
  #1, #2, …    attempt numbers, the same in the provider log and the ledger
  id           the message id sent to the provider, the same in every attempt
  effect       a message that a provider accepted and will deliver`,
		d.Server.Pid, d.Server.URL, d.Simulator.Pid, d.Dir)
	if d.lab != nil {
		d.out.text("\n  dashboard    %s/\n  lab          %s/", d.Server.URL, d.lab.URL)
	}
	return nil
}

// configure writes the examples' policies, with short waits.
func (d *demo) configure(listen string) error {
	files, err := initial.Examples(orderShipped, loginCode, weeklyDigest, priceDrop, paymentEvent, appointment, receipt, sharedTemplates)
	if err != nil {
		return err
	}
	return d.Configure(listen, enableEvents, append(files, initial.File{Name: "policies/_defaults.yaml", Content: []byte(defaults)})...)
}

// expect notes where the story goes another way than it is told.
func (d *demo) expect(so bool, format string, args ...any) {
	if !so {
		d.astray = append(d.astray, fmt.Sprintf(format, args...))
	}
}
