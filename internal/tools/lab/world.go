package lab

import (
	"context"
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/tools/child"
	"github.com/notifier/notifier/internal/tools/initial"
	"github.com/notifier/notifier/internal/tools/stage"
)

// orders are played side by side, in this order.
var orders = [2]notifier.Order{notifier.OrderClaimFirst, notifier.OrderSendFirst}

const (
	defaultsText = `# Short retry delays for interactive use.
retry: {initial: 100ms, factor: 2, max: 1s}
`
	policyText = `order: %s
description: A test message from the lab.
channels:
  - {channel: email, template: lab}
  - {channel: apns, template: lab%s}
data: {order_id: {required: true}}
expires_after: 1h
`
	mailText = `subject: Order {{.order_id}} is on its way
text: |
  Order {{.order_id}} is on its way.
`
	pushText = `title: Order {{.order_id}} is on its way
body: It arrives tomorrow.
`
)

// plain is the end of the names of types whose policy has no collapse id.
const plain = "_plain"

// world is what the lab plays on: a server and its providers, and beside them the bare
// chain once a round needs it.
type world struct {
	stage.Stage
	chain *child.Process
	// rounds counts what was played, so that each round has names of its own.
	rounds int
}

// open starts the server and its providers. close is due afterwards, also when it fails.
func (w *world) open(ctx context.Context) error {
	if err := w.Open(ctx, "notifier-lab-"); err != nil {
		return err
	}
	files := []initial.File{
		{Name: "policies/_defaults.yaml", Content: []byte(defaultsText)},
		{Name: "templates/lab/email.yaml", Content: []byte(mailText)},
		{Name: "templates/lab/push.yaml", Content: []byte(pushText)},
	}
	for _, order := range orders {
		files = append(files,
			initial.File{Name: "policies/" + string(order) + ".yaml", Content: fmt.Appendf(nil, policyText, order, `, collapse: "order-{{.order_id}}"`)},
			initial.File{Name: "policies/" + string(order) + plain + ".yaml", Content: fmt.Appendf(nil, policyText, order, "")})
	}
	if err := w.Configure(stage.AnyPort, "", files...); err != nil {
		return err
	}
	return w.StartServer(ctx)
}

// startChain starts the bare chain with the server's account.
func (w *world) startChain(ctx context.Context) (err error) {
	if w.chain, err = child.Start(ctx, w.Dir, child.Listening, "bench", "chain", w.Dir); err != nil {
		return err
	}
	w.chain.URL = w.chain.Printed(child.Listening)
	return nil
}

// lives reports whether all processes run that should.
func (w *world) lives() bool {
	for _, p := range []*child.Process{w.Simulator, w.Server, w.chain} {
		if p == nil {
			continue
		}
		select {
		case <-p.Exited():
			return false
		default:
		}
	}
	return true
}

func (w *world) close() error {
	if w.chain != nil {
		w.chain.Stop()
	}
	return w.Close()
}
