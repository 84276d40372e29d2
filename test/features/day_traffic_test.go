package features

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/client"
	"github.com/notifier/notifier/internal/testkit"
)

// expectation is what the providers' logs must show for a notification's first address.
type expectation string

const (
	mustArrive    expectation = "arrive"
	mustNotArrive expectation = "not arrive"
	// mayArrive is for bad addresses, and for messages whose total a cap limits.
	mayArrive expectation = ""
)

// dayMessage is a notification with one address, unless it has a fallback or is for all broken hosts.
type dayMessage struct {
	client.Message
	tenant string
	want   expectation

	id     notifier.ID
	sentAt time.Time
}

func (d *day) tenantOfPerson(n int) string {
	return d.pickTenant(rand.New(rand.NewPCG(d.seed, uint64(n))))
}

func (d *day) newPerson() int { return int(d.people.Add(1)) }

// returningPerson returns a person of the history who has had no message today, or a new person once all have had one.
func (d *day) returningPerson() int {
	// The first people are merchants, and each shift erases one of the next.
	person := merchants + dayShifts + int(d.returned.Add(1))
	if person >= pastPeople() {
		return d.newPerson()
	}
	return person
}

// newMessage returns a notification of an example type to a healthy address of a person.
func (d *day) newMessage(tenant, typ string, person int) *dayMessage {
	key := fmt.Sprint("key-", d.keys.Add(1))
	text := key
	if tenant == largestTenant {
		text = dayMarker + "-" + key
	}
	m := &dayMessage{tenant: tenant, want: mustArrive, Message: client.Message{Key: key, Type: typ, Recipient: fmt.Sprint("u_", person)}}
	switch typ {
	case "login_code":
		m.Data = map[string]any{"code": daySecret}
	case "price_drop":
		m.Data = map[string]any{"article_id": key, "article": text, "price": "$9"}
	case "payment_event":
		m.Data = map[string]any{"payment_id": text, "status": daySecret, "amount": 4200, "currency": "EUR"}
	case "appointment":
		m.Data = map[string]any{"at": "Tue 12 May, 14:30", "with": text}
	case "order_shipped", "routed_email":
		m.Data = map[string]any{"order_id": text, "carrier": "DHL"}
	case "weekly_digest":
		m.Data = map[string]any{"week": text, "articles": []any{map[string]any{"title": "Coffee", "url": "https://shop.example/coffee"}}}
	case "receipt":
		m.Data = map[string]any{"name": "Ann", "order_id": text, "paid_at": "2026-03-14T23:30:00Z", "currency": "EUR", "total": 9,
			"items": []any{map[string]any{"name": "Coffee", "quantity": 1, "price": 9, "amount": 9}}}
	}
	switch device := []client.Device{{Token: fmt.Sprintf("d%063x", person)}}; {
	case typ == "payment_event":
		healthy := d.hosts.urls[d.hosts.broken:]
		m.To.Webhook = []client.Webhook{{URL: healthy[person%len(healthy)] + "/hook"}}
	case typ == "appointment", typ == "login_code" && person%5 == 0:
		m.To.SMS = []client.Phone{{Number: numberOf(person)}}
	case typ != "login_code" && typ != "price_drop":
		m.To.Email = []client.Email{{Address: mailboxOf(person)}}
	case person%2 == 0:
		m.To.APNs = device
	default:
		m.To.FCM = device
	}
	return m
}

// request returns m as the API would decode it.
func (m *dayMessage) request() *notifier.Request {
	channel, address := m.address()
	return &notifier.Request{Tenant: m.tenant, Key: m.Key, Type: m.Type, Recipient: m.Recipient, Data: m.Data, SendAt: m.SendAt,
		To: map[notifier.Channel][]notifier.Address{channel: {{Value: *address}}}}
}

func (m *dayMessage) address() (notifier.Channel, *string) {
	switch to := &m.To; {
	case to.APNs != nil:
		return notifier.ChannelAPNs, &to.APNs[0].Token
	case to.FCM != nil:
		return notifier.ChannelFCM, &to.FCM[0].Token
	case to.Email != nil:
		return notifier.ChannelEmail, &to.Email[0].Address
	case to.SMS != nil:
		return notifier.ChannelSMS, &to.SMS[0].Number
	}
	return notifier.ChannelWebhook, &m.To.Webhook[0].URL
}

// addFallback gives a routed message the person's number as its second hop.
func (m *dayMessage) addFallback(person int) { m.To.SMS = []client.Phone{{Number: numberOf(person)}} }

func (m *dayMessage) hasFallback() bool {
	first, _ := m.address()
	return m.To.SMS != nil && first != notifier.ChannelSMS
}

// spoil gives a few percent of messages a bad first address. draw is the message's percentile.
func (d *day) spoil(r *rand.Rand, m *dayMessage, draw int) {
	switch channel, address := m.address(); {
	case channel == notifier.ChannelWebhook && draw < 5:
		*address = d.hosts.urls[r.IntN(d.hosts.broken)] + "/hook"
	case (channel == notifier.ChannelAPNs || channel == notifier.ChannelFCM) && draw < 3:
		*address = badToken(r.IntN(badAddresses))
	case channel == notifier.ChannelEmail && draw < 2:
		*address = badMailbox(r.IntN(badAddresses))
	case channel == notifier.ChannelSMS && m.Type == "login_code" && draw < 1:
		*address = rejectedNumber
	case m.Type == "appointment" && draw < 3:
		*address = unreachableNumber
	case m.Type == "receipt" && draw < 4:
		*address = filteredMailbox
	case channel == notifier.ChannelEmail && draw < 3:
		*address = bouncingPrefix + *address
	default:
		return
	}
	m.want = mayArrive
}

// newSuppressedMessage returns a message to a person whom writeSuppressions has suppressed.
func (d *day) newSuppressedMessage(r *rand.Rand) *dayMessage {
	n := dayScale.history + r.IntN(dayScale.suppressions)
	m := d.newMessage(d.tenantOfPerson(n), []string{"order_shipped", "appointment"}[n%2], n)
	if n%8 == 1 { // a STOP applies to all tenants
		m = d.newMessage(d.pickTenant(r), "appointment", n)
	}
	m.want = mustNotArrive
	return m
}

// sendOrdinary starts sending one notification of the steady traffic.
func (d *day) sendOrdinary(r *rand.Rand) {
	mix := slices.Concat(slices.Repeat([]string{"login_code", "payment_event"}, 7), []string{"order_shipped", "order_shipped", "price_drop", "price_drop", "appointment", "receipt"})
	typ := mix[r.IntN(len(mix))]
	person := d.pickPerson(r, typ)
	tenant := d.tenantOfPerson(person)
	if typ == "receipt" {
		tenant = largestTenant
	}
	m := d.newMessage(tenant, typ, person)
	if typ == "login_code" && r.IntN(2) == 0 {
		m.addFallback(person)
	}
	if d.past.isInvalid(m) {
		m.want = mustNotArrive
	}
	d.spoil(r, m, r.IntN(100))
	if r.IntN(50) == 0 {
		m = d.newSuppressedMessage(r)
	}
	d.senders.Go(func() { d.send(m) })
}

// pickPerson returns the recipient of an ordinary message. Half of them have a history.
func (d *day) pickPerson(r *rand.Rand, typ string) int {
	switch {
	case r.IntN(2) == 0:
		return d.newPerson()
	case typ == "payment_event":
		return r.IntN(merchants)
	}
	return d.returningPerson()
}

// sendWithFallbacks sends three routed messages: a healthy email, one that bounces, and a login code to a dead token.
func (d *day) sendWithFallbacks(r *rand.Rand) {
	send := func(typ string, first client.To, want expectation) {
		person := d.newPerson()
		m := d.newMessage(d.pickTenant(r), typ, person)
		m.To = first
		m.want = want
		m.addFallback(person)
		d.send(m)
	}
	mailbox := mailboxOf(d.newPerson())
	send("routed_email", client.To{Email: []client.Email{{Address: mailbox}}}, mustArrive)
	send("routed_email", client.To{Email: []client.Email{{Address: bouncingPrefix + mailbox}}}, mustArrive)
	send("login_code", client.To{APNs: []client.Device{{Token: badToken(r.IntN(badAddresses))}}}, mayArrive)
}

func (d *day) sendToBadAddress(r *rand.Rand) {
	m := d.newMessage(badTenant, []string{"price_drop", "order_shipped", "payment_event"}[r.IntN(3)], d.newPerson())
	d.spoil(r, m, 0)
	d.senders.Go(func() { d.send(m) })
}

// sendToAllBrokenHosts makes many hosts fail in a row.
func (d *day) sendToAllBrokenHosts(*rand.Rand) {
	m := d.newMessage(badTenant, "payment_event", d.newPerson())
	m.want, m.To.Webhook = mayArrive, nil
	for _, host := range d.hosts.urls[:d.hosts.broken] {
		m.To.Webhook = append(m.To.Webhook, client.Webhook{URL: host + "/hook"})
	}
	d.send(m)
}

func (d *day) send(m *dayMessage) *dayMessage {
	api, ctx, cancel := d.clientOf(m.tenant)
	defer cancel()
	m.sentAt = time.Now()
	accepted, err := api.Send(ctx, m.Message)
	d.RequireNoError(err)
	d.record(m, accepted.ID)
	return m
}

func (d *day) record(m *dayMessage, id notifier.ID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	m.id = id
	d.sent = append(d.sent, m)
}

// messagesByID must not be called while messages are being sent.
func (d *day) messagesByID() map[notifier.ID]*dayMessage {
	byID := map[notifier.ID]*dayMessage{}
	for _, m := range d.sent {
		byID[m.id] = m
	}
	return byID
}

// sendFanout sends a fan-out of emails at a steady rate, and returns its messages. Unless onlyHealthy is true, some
// addresses are bad or suppressed.
func (d *day) sendFanout(tenant, typ string, recipients int, onlyHealthy bool) (all []*dayMessage) {
	r, shared := d.newRand(), d.newMessage(tenant, typ, 0)
	for range recipients {
		m := d.newMessage(tenant, typ, d.newPerson())
		if n := (dayScale.history + r.IntN(dayScale.suppressions-1) + 1) &^ 1; !onlyHealthy && r.IntN(10) == 0 && d.tenantOfPerson(n) == tenant {
			m.To.Email[0].Address, m.want = mailboxOf(n), mustNotArrive
		} else if !onlyHealthy {
			d.spoil(r, m, r.IntN(100))
		}
		all = append(all, m)
	}
	api, ctx, cancel := d.clientOf(tenant)
	defer cancel()
	tick := time.Tick(200 * time.Millisecond)
	for part := range slices.Chunk(all, dayScale.campaignRate/5) {
		var list []client.Recipient
		for _, m := range part {
			list = append(list, client.Recipient{ID: m.Recipient, To: m.To})
		}
		_, results, err := api.SendFanout(ctx, client.Fanout{Key: shared.Key, Type: typ, Data: shared.Data}, list)
		d.RequireNoError(err)
		for i, result := range results {
			d.RequireNoError(result.Err)
			d.record(part[i], result.ID)
		}
		<-tick
	}
	return all
}

// arrivalOf returns the providers' first log entry in which m took effect, or nil.
func (d *day) arrivalOf(m *dayMessage) *simulate.Entry {
	stored, _ := d.arrivals.Load(m.id)
	e, _ := stored.(*simulate.Entry)
	return e
}

// awaitFinished waits until each message has arrived or has ended otherwise.
func (d *day) awaitFinished(messages ...*dayMessage) {
	d.t.Helper()
	for _, m := range messages {
		if m.want == mustArrive && testkit.Within(time.Second, func() bool { return d.arrivalOf(m) != nil }) {
			continue
		}
		if d.arrivalOf(m) == nil {
			d.awaitRecorded(m)
		}
	}
}

// awaitRecorded waits until the ledger has an outcome for every delivery of a message.
func (d *day) awaitRecorded(m *dayMessage) {
	d.t.Helper()
	api, ctx, cancel := d.clientOf(m.tenant)
	defer cancel()
	for {
		n, err := api.Get(ctx, m.id)
		if err != nil {
			d.t.Fatalf("%s %s of %s has not finished: %v", m.Type, m.id, m.tenant, err)
		}
		if n.State != notifier.StatePending {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// sendAndAwait sends a message to a person, and waits until it has finished.
func (d *day) sendAndAwait(tenant, typ string, person int, want expectation) *dayMessage {
	m := d.newMessage(tenant, typ, person)
	m.want = want
	d.awaitFinished(d.send(m))
	return m
}
