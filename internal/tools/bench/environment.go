package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/server/config"
	"github.com/notifier/notifier/internal/tools/child"
	"github.com/notifier/notifier/internal/tools/initial"
	"github.com/notifier/notifier/ledger/postgres"
)

// The types that are sent. Each has a cap, since real ones do, that is never
// reached and soon forgets.
const (
	sendFirst  = "bench_send_first"
	claimFirst = "bench_claim_first"
)

var orders = [...]struct {
	order notifier.Order
	typ   string
}{{notifier.OrderSendFirst, sendFirst}, {notifier.OrderClaimFirst, claimFirst}}

// bothOrders is the choice of an order that takes both.
const bothOrders = "both"

// OrderNames are the values of Settings.Order.
func OrderNames() []string {
	return []string{bothOrders, string(notifier.OrderSendFirst), string(notifier.OrderClaimFirst)}
}

const (
	policyText = `order: %s
description: Load.
channels: [{channel: apns, template: bench}]
data: {n: {required: true}}
expires_after: 1h
caps: [{name: bench, per: [recipient], limit: 1000, window: 10s}]
`
	templateText = `title: A measurement
body: "Number {{.n}}."
`
	configText = `%slisten: {http: "127.0.0.1:0"}
log: {level: warn, format: text}
channels:
  apns:
    shop:
      key_file: %q
      key_id: %s
      team_id: %s
      topic: %s
      environment: sandbox
      endpoint: %q
      ca_file: %q
      allow_private: true
      max_in_flight: %d
`
)

// world is a folder with the processes that live in it.
type world struct {
	dir                      string
	simulator, server, chain *child.Process
}

// startWorld starts providers, server and bare chain in a temporary folder. The
// stores are in it, or where the settings say.
func startWorld(ctx context.Context, s *Settings) (w *world, err error) {
	w = new(world)
	defer func() {
		if err != nil {
			w.close()
		}
	}()
	if w.dir, err = os.MkdirTemp("", "notifier-bench-"); err != nil {
		return w, fmt.Errorf("create temporary directory: %w", err)
	}
	files, err := simulate.Init(w.dir, simulate.Config{Dir: w.dir})
	if err != nil {
		return w, err
	}
	if w.simulator, err = startProvider(ctx, w.dir); err != nil {
		return w, err
	}
	// Several times the requests in flight, since an accepted request frees its
	// client before it is sent: the slots are not what is measured.
	stores := ""
	if s.Ledger != "" {
		stores = fmt.Sprintf("ledger: %q\nclaims: %q\n", s.Ledger, s.Claims)
		if _, err := postgres.Migrate(ctx, s.Ledger); err != nil {
			return w, err
		}
	}
	content := fmt.Sprintf(configText, stores, files.APNsKeyFile, files.APNsKeyID, files.APNsTeamID, files.APNsTopic, w.simulator.URL, files.CAFile, 8*s.InFlight)
	todo := []initial.File{
		{Name: "templates/bench/push.yaml", Content: []byte(templateText)},
		{Name: config.FileName, Content: []byte(content), Secret: true},
	}
	for _, o := range orders {
		todo = append(todo, initial.File{Name: "policies/" + o.typ + ".yaml", Content: fmt.Appendf(nil, policyText, o.order)})
	}
	for _, file := range todo {
		if err = file.Write(w.dir); err != nil {
			return w, err
		}
	}
	if err = w.serve(ctx); err != nil {
		return w, err
	}
	if w.chain, err = child.Start(ctx, w.dir, child.Listening, "bench", "chain", w.dir); err != nil {
		return w, err
	}
	w.chain.URL = w.chain.Printed(child.Listening)
	return w, nil
}

// serve starts the server as it is, but that it gives a profile of itself.
func (w *world) serve(ctx context.Context) (err error) {
	serve := child.Command{Name: "serve", Dir: w.dir, Ready: child.Listening, Args: []string{"bench", "serve", filepath.Join(w.dir, config.FileName)}}
	if w.server, err = serve.Start(ctx); err != nil {
		return err
	}
	w.server.URL = w.server.Printed(child.Listening)
	return nil
}

// startProvider starts the simulated APNs. What it takes of the processor hides what the
// sides take. So it has one thread, which wakes no others, and collects garbage seldom.
func startProvider(ctx context.Context, dir string) (*child.Process, error) {
	const anyPort = "127.0.0.1:0"
	p, err := child.Command{
		Name: "simulate", Dir: dir, Ready: "log ", Env: []string{"GOMAXPROCS=1", "GOGC=400"},
		Args: []string{"simulate", "-quiet", "-dir", dir, "-apns", anyPort, "-fcm", anyPort, "-smtp", anyPort, "-http", anyPort},
	}.Start(ctx)
	if err != nil {
		return nil, err
	}
	p.URL = p.Printed("apns ")
	return p, nil
}

func (w *world) log() string { return filepath.Join(w.dir, simulate.LogName) }

// close ends the processes, those that send first, and removes the folder.
func (w *world) close() {
	for _, c := range []*child.Process{w.server, w.chain, w.simulator} {
		if c != nil {
			c.Stop()
		}
	}
	_ = os.RemoveAll(w.dir) // a temporary folder: what is left is the system's to clear
}
