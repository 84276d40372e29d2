package lab

import (
	"context"
	"fmt"
	"slices"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/tools/child"
	"github.com/notifier/notifier/internal/tools/initial"
	"github.com/notifier/notifier/internal/tools/stage"
)

// orders lists claim_first and send_first in the sequence of the page's columns.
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
	emailText = `subject: Order {{.order_id}} is on its way
text: |
  Order {{.order_id}} is on its way.
`
	pushText = `title: Order {{.order_id}} is on its way
body: It arrives tomorrow.
`
)

// plainSuffix ends the names of the types whose policy sets no collapse ID.
const plainSuffix = "_plain"

// environment holds the lab's processes: a server, the simulated providers and, once a
// scenario needs it, the stateless proxy.
type environment struct {
	stage.Stage
	proxy    *child.Process
	proxyAPI *client.Client
	// rounds counts the runs, so that each has unique recipients and idempotency keys.
	rounds int
}

// open starts the server and the providers. The caller must call close, even after an error.
func (env *environment) open(ctx context.Context) error {
	if err := env.Open(ctx, "notifier-lab-"); err != nil {
		return err
	}
	files := []initial.File{
		{Name: "policies/_defaults.yaml", Content: []byte(defaultsText)},
		{Name: "templates/lab/email.yaml", Content: []byte(emailText)},
		{Name: "templates/lab/push.yaml", Content: []byte(pushText)},
	}
	for _, order := range orders {
		files = append(files,
			initial.File{Name: "policies/" + string(order) + ".yaml", Content: fmt.Appendf(nil, policyText, order, `, collapse: "order-{{.order_id}}"`)},
			initial.File{Name: "policies/" + string(order) + plainSuffix + ".yaml", Content: fmt.Appendf(nil, policyText, order, "")})
	}
	env.APNsProbe = outageProbe
	if err := env.Configure(stage.AnyPort, "", files...); err != nil {
		return err
	}
	return env.StartServer(ctx)
}

// startProxy starts the stateless proxy with the server's APNs account.
func (env *environment) startProxy(ctx context.Context) (err error) {
	if env.proxy, err = child.Start(ctx, env.Dir, child.Listening, "bench", "chain", env.Dir); err != nil {
		return err
	}
	env.proxyAPI, err = stage.NewClient(env.proxy.Printed(child.Listening))
	return err
}

// processes returns the processes that have been started.
func (env *environment) processes() []*child.Process {
	return slices.DeleteFunc([]*child.Process{env.proxy, env.Server, env.Simulator}, func(p *child.Process) bool { return p == nil })
}

func (env *environment) running() bool {
	for _, p := range env.processes() {
		select {
		case <-p.Exited():
			return false
		default:
		}
	}
	return true
}

// close kills the processes and removes their directory. A graceful shutdown would wait for the responses that an
// interrupted scenario is delaying.
func (env *environment) close() error {
	for _, p := range env.processes() {
		p.Kill()
	}
	return env.Close()
}
