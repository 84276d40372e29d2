package crash

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/client/outbox"
	"github.com/notifier/notifier/internal/testkit/e2e"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

// provePolicies returns a plain, a routed and a versioned type for each order.
func provePolicies() map[string]string {
	policies := map[string]string{}
	channel := func(name, extra string) string {
		return fmt.Sprintf("  - {channel: %s, template: note, send_timeout: %s%s}\n", name, proveLease, extra)
	}
	for _, order := range e2e.BothOrders {
		base := e2e.QuickRetries + fmt.Sprintf("order: %s\nlease: %s\nchannels:\n", order, proveLease)
		policies[string(order)] = base + channel("apns", "") + channel("email", "") + channel("webhook", "")
		policies[string(order)+"_routed"] = base + channel("apns", ", give_up_after: 10s") + channel("email", "") + "route: first\n"
		policies[string(order)+"_versioned"] = base + channel("apns", "") + "caps: [{name: hourly, per: [recipient], limit: 200, window: 1h}]\n"
	}
	return policies
}

// firstEmail is the first of the notifications, ten apart, that have only an email address.
const firstEmail = 3

// message returns notification number n. Each group of ten shares one order, claim_first or send_first.
func (p *proof) message(n int) client.Message {
	m := client.Message{Key: fmt.Sprint(n), Type: string(e2e.BothOrders[n/10%2]), Recipient: fmt.Sprint("u_", n), Data: map[string]any{"text": "hello"},
		To: client.To{APNs: []client.Device{{Token: e2e.AddressOf(p.sim, "apns", n)}}}}
	email := []client.Email{{Address: e2e.AddressOf(p.sim, "email", n)}}
	switch n % 10 {
	case 0, 1: // versions 2 and 1 of one entity
		m.Type, m.Recipient, m.Entity, m.Version = m.Type+"_versioned", fmt.Sprint("u_", n-n%10), "order", int64(2-n%10)
	case 2:
		m.Type, m.To.Email = m.Type+"_routed", email
		if n/20%2 == 0 {
			m.To.APNs[0].Token = rejectedToken
		}
	case firstEmail:
		m.To = client.To{Email: email}
	case 4:
		m.To = client.To{Webhook: []client.Webhook{{URL: e2e.AddressOf(p.sim, "webhook", n)}}}
	}
	return m
}

// send submits notifications from..to-1 in batches, through the outbox, or both.
func (p *proof) send(from, to int) {
	ctx, cancel := p.withTimeout()
	defer cancel()
	var batches [proveNodes][]client.Message
	var relayed []client.Message
	for n := from; n < to; n++ {
		m, path := p.message(n), rand.N(100)
		if path < 30 {
			relayed = append(relayed, m)
		}
		if path >= 25 {
			batches[n%proveNodes] = append(batches[n%proveNodes], m)
		}
	}
	var senders sync.WaitGroup
	defer senders.Wait()
	for _, batch := range batches {
		senders.Go(func() {
			if _, err := p.api.SendBatch(ctx, batch); err != nil {
				p.t.Errorf("send a batch: %v", err)
			}
		})
	}
	if len(relayed) == 0 {
		return
	}
	if _, err := p.outbox.Exec(ctx, `INSERT INTO notifier_outbox (message) SELECT json_array_elements($1::json)`, relayed); err != nil {
		p.t.Errorf("insert into the outbox: %v", err)
	}
}

// openOutbox creates the application's database, on another server than the ledger.
func (p *proof) openOutbox() {
	var err error
	if p.outbox, err = pgxpool.New(p.t.Context(), servertest.SharedPostgres(p.t).Database(p.t)); err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(p.outbox.Close)
	if _, err := p.outbox.Exec(p.t.Context(), outbox.Schema); err != nil {
		p.t.Fatal(err)
	}
}

func (p *proof) startRelay() {
	cmd := exec.Command(p.bin, "relay", "-source", p.outbox.Config().ConnString(), "-server", p.balancer)
	var log bytes.Buffer
	cmd.Stderr = &log
	if err := servertest.Start(cmd); err != nil {
		p.t.Fatal(err)
	}
	p.killRelay = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // the exit code shows whether it was still running
		if err := cmd.Wait(); cmd.ProcessState.Exited() {
			p.t.Errorf("the relay exited: %v\n%s", err, &log)
		}
	})
}

func (p *proof) countOutbox() (pending int) {
	p.RequireNoError(p.outbox.QueryRow(p.t.Context(), `SELECT count(*) FROM notifier_outbox WHERE state = 'pending'`).Scan(&pending))
	return pending
}

// startOperator simulates an operator who cancels, redrives and pauses until stop is called.
func (p *proof) startOperator() (stop func()) {
	done := make(chan struct{})
	var operator sync.WaitGroup
	operator.Go(func() {
		actions := []func(){p.cancelOne, p.redriveOneUnknown, p.cancelOne, p.redriveOneUnknown, p.pauseOneType}
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			case <-time.After(e2e.ByScale(200*time.Millisecond, time.Second)):
				actions[i%len(actions)]()
			}
		}
	})
	return sync.OnceFunc(func() {
		close(done)
		operator.Wait()
	})
}

func (p *proof) cancelOne() {
	if d := p.pickDelivery([]notifier.State{notifier.StatePending, notifier.StateSending}[rand.N(2)]); d != nil {
		p.sendOperatorRequest("cancellation", http.MethodDelete, "/v1/notifications/"+d.ID.Notification.String(), nil)
	}
}

// redriveOneUnknown resends an unknown delivery without checking the provider's log, so it may
// request a duplicate.
func (p *proof) redriveOneUnknown() {
	if d := p.pickDelivery(notifier.StateUnknown); d != nil {
		p.sendOperatorRequest("redrive", http.MethodPost, "/v1/deliveries/"+d.ID.String()+"/resolve", []byte(`{"sent": false, "force": true, "redrive": true}`))
	}
}

func (p *proof) pauseOneType() {
	body := p.sendOperatorRequest("pause", http.MethodPost, "/v1/pauses", fmt.Appendf(nil, `{"type": %q}`, p.message(rand.N(20)).Type))
	var pause struct{ ID string }
	if err := json.Unmarshal(body, &pause); err != nil {
		p.t.Errorf("pause: %v", err)
		return
	}
	time.Sleep(time.Second)
	p.sendOperatorRequest("resume", http.MethodDelete, "/v1/pauses/"+pause.ID, nil)
}

// pickDelivery returns a recent delivery in a state that no operator has acted on, or nil.
func (p *proof) pickDelivery(state notifier.State) *notifier.DeliveryState {
	page, _ := p.search(p.api, "limit=20&state="+string(state))
	for _, i := range rand.Perm(len(page)) {
		for _, d := range page[i].Deliveries {
			if d.State == state && len(d.Acts) == 0 {
				return &d
			}
		}
	}
	return nil
}

func (p *proof) search(api *client.Client, query string) (_ []notifier.Notification, cursor string) {
	ctx, cancel := p.withTimeout()
	defer cancel()
	var page struct {
		Notifications []notifier.Notification
		NextCursor    string `json:"next_cursor"`
	}
	resp, err := api.Do(ctx, client.Request{Method: http.MethodGet, Path: "/v1/notifications?" + query})
	if err == nil {
		err = json.Unmarshal(resp.Body, &page)
	}
	if err != nil {
		p.t.Errorf("search %s: %v", query, err)
	}
	return page.Notifications, page.NextCursor
}

// sendOperatorRequest sends an operator's request with retries, and returns the response body, or nil if the request fails.
func (p *proof) sendOperatorRequest(name, method, path string, body []byte) []byte {
	ctx, cancel := p.withTimeout()
	defer cancel()
	resp, err := p.api.Do(ctx, client.Request{Method: method, Path: path, Body: body, Idempotent: true})
	if err == nil {
		p.actions[name]++
		return resp.Body
	}
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != notifier.CodeStateConflict {
		p.t.Errorf("%s %s: %v", method, path, err)
	}
	return nil
}

// resumeAll ends any remaining pause. A suspended node can apply a pause request after its retry
// was applied and resumed on another node.
func (p *proof) resumeAll() {
	ctx, cancel := p.withTimeout()
	defer cancel()
	resp, err := p.api.Do(ctx, client.Request{Method: http.MethodGet, Path: "/v1/pauses", Idempotent: true})
	p.RequireNoError(err)
	var list struct{ Pauses []struct{ ID string } }
	p.RequireNoError(json.Unmarshal(resp.Body, &list))
	for _, pause := range list.Pauses {
		p.sendOperatorRequest("resume", http.MethodDelete, "/v1/pauses/"+pause.ID, nil)
	}
}
