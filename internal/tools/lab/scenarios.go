package lab

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/notifier/notifier/channels/simulate"
)

// Failures are triggered by observed state, never by timers. A scenario pauses the channel to delay a response, and
// kills a process only once the ledger or the provider log has the expected entry.

func (r *round) retryWithSameKey(ctx context.Context) error {
	return r.timeOutAndRetry(ctx, func() { r.addStep("The app times out and retries with the same idempotency key.") })
}

func (r *round) retryWithNewKey(ctx context.Context) error {
	return r.timeOutAndRetry(ctx, func() {
		for _, m := range r.messages {
			m.switchToNewKey()
		}
		r.addStep("The app times out and retries with a new idempotency key.")
	})
}

func (r *round) timeOutAndRetry(ctx context.Context, beforeRetry func()) error {
	return r.whilePaused(ctx, func() error {
		if err := r.submitAndAbandon(ctx, "the ledger has both messages", r.bothStoredCondition(ctx), func() {}); err != nil {
			return err
		}
		beforeRetry()
		return r.submitCopies(ctx, 1)
	})
}

// killService kills the server after it stores the notification but before it responds.
func (r *round) killService(ctx context.Context) error {
	return r.whilePaused(ctx, func() error {
		if err := r.submitAndAbandon(ctx, "the ledger has both messages", r.bothStoredCondition(ctx), r.Server.Kill); err != nil {
			return err
		}
		r.addStep("The service is killed (kill -9) and restarted on the same ledger.")
		if err := r.StartServer(ctx); err != nil {
			return err
		}
		r.addStep("The app got no response, so it retries with the same idempotency key.")
		return r.submitCopies(ctx, 1)
	})
}

// whilePaused calls run with the email channel paused. Requests that wait for a delivery block during the pause.
func (r *round) whilePaused(ctx context.Context, run func() error) error {
	release, err := r.pauseEmail(ctx)
	if err != nil {
		return err
	}
	r.addStep("The app sends a request and waits for delivery. notifier stores the notification, but a pause delays the delivery and the response.")
	if err := run(); err != nil {
		return err
	}
	r.addStep("The app receives %s. The pause is lifted.", r.describeResponses())
	return release()
}

// forwardTwice sends two copies of each request concurrently.
func (r *round) forwardTwice(ctx context.Context) error {
	err := r.submitCopies(ctx, 2)
	r.addStep("The app sends one request, and the load balancer forwards it twice. The responses are %s.", r.describeResponses())
	return err
}

// killProxy kills the proxy after it calls the provider but before it responds.
func (r *round) killProxy(ctx context.Context) error {
	if err := r.injectFault(ctx, simulate.Fault{Kind: simulate.FaultDelay, Delay: time.Hour}); err != nil {
		return err
	}
	if err := r.submitAndAbandon(ctx, "the provider has both messages", r.providerReceivedBoth, r.proxy.Kill); err != nil {
		return err
	}
	r.addStep("The app sends a request. The proxy calls the provider, which accepts the message but delays its response.")
	r.addStep("The proxy is killed (kill -9) and restarted.")
	if err := r.SetFaults(ctx); err != nil {
		return err
	}
	if err := r.startProxy(ctx); err != nil {
		return err
	}
	err := r.submitCopies(ctx, 1)
	r.addStep("The app got no response, so it retries and receives %s.", r.describeResponses())
	return err
}

// killWorkerAfterAccept kills the worker after the provider accepts the message.
func (r *round) killWorkerAfterAccept(ctx context.Context) error { return r.killWorker(ctx, true) }

// killWorkerBeforeAccept kills the worker while the provider holds an unprocessed request.
func (r *round) killWorkerBeforeAccept(ctx context.Context) error { return r.killWorker(ctx, false) }

func (r *round) killWorker(ctx context.Context, arrived bool) error {
	if err := r.injectFault(ctx, simulate.Fault{Kind: simulate.FaultSlowDot, Delay: time.Hour, Effect: &arrived}); err != nil {
		return err
	}
	if err := r.submitCopies(ctx, 1); err != nil {
		return err
	}
	if err := r.Until(ctx, "the provider has both messages", r.providerReceivedBoth); err != nil {
		return err
	}
	r.addStep("The app sends a request and receives %s. The worker calls the provider, which delays its response.", r.describeResponses())
	r.Server.Kill()
	r.addStep("The worker is killed (kill -9) and restarted on the same ledger.")
	if err := r.SetFaults(ctx); err != nil {
		return err
	}
	return r.StartServer(ctx)
}

// loseResponse makes the provider accept the message and then close the connection.
func (r *round) loseResponse(ctx context.Context) error {
	if err := r.injectFault(ctx, simulate.Fault{Kind: simulate.FaultCloseAfterDot, Times: 1}); err != nil {
		return err
	}
	err := r.submitCopies(ctx, 1)
	r.addStep("The app sends a request and receives %s. The provider accepts the message, but the connection drops before it responds.", r.describeResponses())
	return err
}

// retryAfter502 drops the provider's response, so that the proxy returns 502 and the app retries.
func (r *round) retryAfter502(ctx context.Context) error {
	if err := r.injectFault(ctx, simulate.Fault{Kind: simulate.FaultDropReply, Times: 1}); err != nil {
		return err
	}
	if err := r.submitCopies(ctx, 1); err != nil {
		return err
	}
	r.addStep("The app sends a request. The provider accepts the message, but the connection drops before it responds.")
	err := r.submitCopies(ctx, 1)
	r.addStep("The app retries until it succeeds. It receives %s.", r.describeResponses())
	return err
}

// submitWithTwoKeys submits each message under two idempotency keys, which sends two pushes.
func (r *round) submitWithTwoKeys(ctx context.Context) error {
	if err := r.submitCopies(ctx, 1); err != nil {
		return err
	}
	for _, m := range r.messages {
		m.switchToNewKey()
	}
	err := r.submitCopies(ctx, 1)
	r.addStep("The app submits the same message with two idempotency keys and receives %s.", r.describeResponses())
	return err
}

// describeResponses lists the statuses that the app received. They are the same for both
// orders.
func (r *round) describeResponses() string {
	labels := map[int]string{http.StatusOK: "200 (replay)", http.StatusAccepted: "202 (accepted)", http.StatusBadGateway: "502 (bad gateway)"}
	var all []string
	for _, status := range r.messages[0].statuses {
		all = append(all, labels[status])
	}
	return strings.Join(all, ", then ")
}
