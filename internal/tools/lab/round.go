package lab

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
)

// route is how a message gets to its provider.
type route int

const (
	byEmail     route = iota // email through notifier; the inbox shows every duplicate
	byPush                   // push through notifier, with the policy's collapse ID
	byPlainPush              // push through notifier, with the default collapse ID
	byProxy                  // push through the stateless proxy
)

// round is one run of a scenario. It applies the same failure to one message per order.
type round struct {
	*environment
	route    route
	messages [2]*message
	// steps describes the run for the page.
	steps []string
}

// message is a round's test message for one order.
type message struct {
	request client.Message
	// channel and address identify the message in the provider log.
	channel, address string
	// keys are the idempotency keys used so far.
	keys []string
	// statuses are the HTTP status codes that the app received.
	statuses []int
	// kept are the keys of the notifications that were waiting in the ledger when an outage ended.
	kept []string
}

// newRound creates one message per order, each for a new recipient.
func (env *environment) newRound(route route) *round {
	env.rounds++
	r := &round{environment: env, route: route}
	for i, order := range orders {
		recipient := fmt.Sprintf("%s-%d", strings.ReplaceAll(string(order), "_", "-"), env.rounds)
		m := &message{channel: "email", address: recipient + "@example.com"}
		to := client.To{Email: []client.Email{{Address: m.address}}}
		if route != byEmail {
			token := sha256.Sum256([]byte(recipient))
			m.channel, m.address = "apns", hex.EncodeToString(token[:])
			to = client.To{APNs: []client.Device{{Token: m.address}}}
		}
		typ := string(order)
		if route == byPlainPush {
			typ += plainSuffix
		}
		m.request = client.Message{Type: typ, Recipient: recipient, To: to, Data: map[string]any{"order_id": fmt.Sprint(env.rounds)}}
		m.switchToNewKey()
		r.messages[i] = m
	}
	return r
}

// switchToNewKey makes later requests use a new idempotency key.
func (m *message) switchToNewKey() {
	m.request.Key = fmt.Sprintf("%s/%d", m.request.Recipient, len(m.keys)+1)
	m.keys = append(m.keys, m.request.Key)
}

func (r *round) addStep(format string, args ...any) {
	r.steps = append(r.steps, fmt.Sprintf(format, args...))
}

// submit posts a message with its latest idempotency key. If wait is true, the server delays
// its response until the delivery finishes.
func (r *round) submit(ctx context.Context, m *message, wait bool) (status int, err error) {
	api, req := r.API, client.Request{Method: http.MethodPost, Path: "/v1/notifications"}
	if r.route == byProxy {
		api = r.proxyAPI
	}
	if wait {
		req.Header, req.Wait = http.Header{"Prefer": {"wait=30"}}, 30*time.Second
	}
	if req.Body, err = json.Marshal(m.request); err != nil {
		return 0, err
	}
	resp, err := api.Do(ctx, req)
	if problem, ok := errors.AsType[*client.Error](err); ok && problem.Status == http.StatusBadGateway {
		return problem.Status, nil
	}
	if err != nil {
		return 0, fmt.Errorf("send %s: %w", m.request.Key, err)
	}
	return resp.Status, nil
}

// submitCopies posts the given number of concurrent copies of each message.
func (r *round) submitCopies(ctx context.Context, copies int) error {
	for _, m := range r.messages {
		statuses, errs := make([]int, copies), make([]error, copies)
		var wg sync.WaitGroup
		for i := range copies {
			wg.Go(func() { statuses[i], errs[i] = r.submit(ctx, m, false) })
		}
		wg.Wait()
		for i := range copies {
			if errs[i] != nil {
				return errs[i]
			}
		}
		slices.Sort(statuses) // concurrent responses arrive in any order
		slices.Reverse(statuses)
		m.statuses = append(m.statuses, statuses...)
	}
	return nil
}

// submitAndAbandon posts both messages, waits for condition, calls beforeCancel and then
// cancels the requests. The caller must ensure that no response arrives first.
func (r *round) submitAndAbandon(ctx context.Context, what string, condition func() (bool, error), beforeCancel func()) error {
	requestCtx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	for _, m := range r.messages {
		wg.Go(func() { _, _ = r.submit(requestCtx, m, true) }) // no response is expected
	}
	if err := r.Until(ctx, what, condition); err != nil {
		return err
	}
	beforeCancel()
	return nil
}

// pauseEmail pauses the email channel until release is called.
func (r *round) pauseEmail(ctx context.Context) (release func() error, err error) {
	resp, err := r.API.Do(ctx, client.Request{Method: http.MethodPost, Path: "/v1/pauses",
		Body: []byte(`{"channel": "email", "why": "the lab is delaying responses"}`)})
	var pause notifier.Pause
	if err == nil {
		err = json.Unmarshal(resp.Body, &pause)
	}
	if err != nil {
		return nil, fmt.Errorf("pause email: %w", err)
	}
	return func() error {
		_, err := r.API.Do(ctx, client.Request{Method: http.MethodDelete, Path: "/v1/pauses/" + pause.ID + "?why=scenario+finished"})
		return err
	}, nil
}

// findByKey returns the notification with an idempotency key, or nil if there is none.
func (r *round) findByKey(ctx context.Context, key string) (*notifier.Notification, error) {
	n, err := r.API.GetByKey(ctx, key)
	if errors.Is(err, client.ErrNotFound) {
		return nil, nil
	}
	return n, err
}

// bothStoredCondition returns a condition that is true once the ledger has both messages.
func (r *round) bothStoredCondition(ctx context.Context) func() (bool, error) {
	return func() (bool, error) {
		for _, m := range r.messages {
			if n, err := r.findByKey(ctx, m.keys[0]); n == nil || err != nil {
				return false, err
			}
		}
		return true, nil
	}
}

// providerReceivedBoth reports whether the provider has received both messages.
func (r *round) providerReceivedBoth() (bool, error) {
	for _, m := range r.messages {
		if got, err := r.providerLogEntries(m); len(got) == 0 || err != nil {
			return false, err
		}
	}
	return true, nil
}

// providerLogEntries returns the provider log entries for a message.
func (r *round) providerLogEntries(m *message) (matching []simulate.Entry, err error) {
	entries, err := r.Log()
	for i := range entries {
		if entries[i].Channel == m.channel && entries[i].Address == m.address {
			matching = append(matching, entries[i])
		}
	}
	return matching, err
}

// injectFault sets the same provider fault for both messages.
func (r *round) injectFault(ctx context.Context, fault simulate.Fault) error {
	var faults []simulate.Fault
	for _, m := range r.messages {
		fault.Channel, fault.Address = m.channel, m.address
		faults = append(faults, fault)
	}
	return r.SetFaults(ctx, faults...)
}
