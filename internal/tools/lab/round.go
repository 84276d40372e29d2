package lab

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/tools/apiclient"
	"github.com/notifier/notifier/internal/tools/stage"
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
	request apiclient.Request
	// channel and address identify the message in the provider log.
	channel, address string
	// keys are the idempotency keys used so far.
	keys []string
	// statuses are the HTTP status codes that the app received.
	statuses []int
}

// newRound creates one message per order, each for a new recipient.
func (env *environment) newRound(route route) *round {
	env.rounds++
	r := &round{environment: env, route: route}
	for i, order := range orders {
		recipient := fmt.Sprintf("%s-%d", strings.ReplaceAll(string(order), "_", "-"), env.rounds)
		m := &message{channel: "email", address: recipient + "@example.com"}
		field := "address"
		if route != byEmail {
			token := sha256.Sum256([]byte(recipient))
			m.channel, m.address, field = "apns", hex.EncodeToString(token[:]), "token"
		}
		typ := string(order)
		if route == byPlainPush {
			typ += plainSuffix
		}
		m.request = apiclient.Request{Type: typ, Recipient: recipient, Data: map[string]any{"order_id": fmt.Sprint(env.rounds)},
			To: map[string][]any{m.channel: {map[string]any{field: m.address}}}}
		m.newKey()
		r.messages[i] = m
	}
	return r
}

// newKey makes later requests use a new idempotency key.
func (m *message) newKey() {
	m.keys = append(m.keys, fmt.Sprintf("%s/%d", m.request.Recipient, len(m.keys)+1))
}

func (r *round) addStep(format string, args ...any) {
	r.steps = append(r.steps, fmt.Sprintf(format, args...))
}

// submit posts a message with its latest idempotency key. If wait is true, the server delays
// its response until the delivery finishes.
func (r *round) submit(ctx context.Context, m *message, wait bool) (status int, err error) {
	to, header := r.Server, map[string]string{"Idempotency-Key": m.keys[len(m.keys)-1]}
	if r.route == byProxy {
		to = r.proxy
	}
	if wait {
		header["Prefer"] = "wait=30"
	}
	a, err := stage.Call(ctx, http.MethodPost, to.URL+"/v1/notifications", header, &m.request)
	if err != nil {
		return 0, err
	}
	if a.Status != http.StatusAccepted && a.Status != http.StatusOK && a.Status != http.StatusBadGateway {
		return 0, fmt.Errorf("%w to %s: %d %s", stage.ErrAnswer, m.request.Recipient, a.Status, a.Body)
	}
	return a.Status, nil
}

// submitBoth posts the given number of concurrent copies of each message.
func (r *round) submitBoth(ctx context.Context, copies int) error {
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
	pause := map[string]string{"channel": "email", "why": "the lab is delaying responses"}
	a, err := stage.Call(ctx, http.MethodPost, r.Server.URL+"/v1/pauses", nil, pause)
	if err != nil {
		return nil, err
	}
	var placed notifier.Pause
	if err := json.Unmarshal(a.Body, &placed); err != nil || a.Status/100 != 2 {
		return nil, fmt.Errorf("%w to a pause: %d %s", stage.ErrAnswer, a.Status, a.Body)
	}
	return func() error {
		a, err := stage.Call(ctx, http.MethodDelete, r.Server.URL+"/v1/pauses/"+placed.ID+"?why=scenario+finished", nil, nil)
		if err == nil && a.Status/100 != 2 {
			err = fmt.Errorf("%w when lifting a pause: %d %s", stage.ErrAnswer, a.Status, a.Body)
		}
		return err
	}, nil
}

// findByKey returns the notification with an idempotency key, or nil if there is none.
func (r *round) findByKey(ctx context.Context, key string) (*notifier.Notification, error) {
	a, err := stage.Call(ctx, http.MethodGet, r.Server.URL+"/v1/notifications?key="+url.QueryEscape(key), nil, nil)
	if err != nil {
		return nil, err
	}
	var list struct{ Notifications []*notifier.Notification }
	if err := json.Unmarshal(a.Body, &list); err != nil || a.Status != http.StatusOK {
		return nil, fmt.Errorf("%w to a search by key: %d %s", stage.ErrAnswer, a.Status, a.Body)
	}
	if len(list.Notifications) == 0 {
		return nil, nil
	}
	return list.Notifications[0], nil
}

// stored returns a condition that is true once the ledger has both messages.
func (r *round) stored(ctx context.Context) func() (bool, error) {
	return func() (bool, error) {
		for _, m := range r.messages {
			if n, err := r.findByKey(ctx, m.keys[0]); n == nil || err != nil {
				return false, err
			}
		}
		return true, nil
	}
}

// received reports whether the provider has received both messages.
func (r *round) received() (bool, error) {
	for _, m := range r.messages {
		if got, err := r.requests(m); len(got) == 0 || err != nil {
			return false, err
		}
	}
	return true, nil
}

// requests returns the provider log entries for a message.
func (r *round) requests(m *message) (matching []simulate.Entry, err error) {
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
