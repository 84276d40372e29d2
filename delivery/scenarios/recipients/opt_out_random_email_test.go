package recipients

import (
	"fmt"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// topicModel is the email part of TestOptOut_Random. One recipient leaves and rejoins the topics of a provider's list.
// Each topic has a type of the same name.
type topicModel struct {
	*replyModel
	// left holds the topics that are off, and blocked the types from whose email their own topic was left.
	left, blocked map[string]bool
}

const (
	topicAddress = "ann@example.com"
	// topicCode is a one-time code in the topic shipping.
	topicCode = "shipping_code"
)

func (m *replyModel) installEmail(c *delivery.Config, policies map[string]string) {
	for _, topic := range deliverytest.ModelTopics {
		policies[topic] = policies["send_first"]
	}
	policies[topicCode] = strings.Replace(policies["send_first"], "required: true", "required: true, code: true", 1)
	if m.failover {
		deliverytest.Forced(c, policies)
	}
}

// toggleTopic sends an email, and leaves or rejoins any topic from its preferences page.
func (m *topicModel) toggleTopic() {
	types := append([]string{topicCode}, deliverytest.ModelTopics...)
	typ := deliverytest.PickOne(m.rand, types)
	topic := deliverytest.PickOne(m.rand, deliverytest.ModelTopics)
	r := notifier.Receipt{
		Delivery: m.mailAndJudge(typ), Address: topicAddress, List: "customers", Groups: topic,
		OptOut: !m.left[topic], OptIn: m.left[topic], At: time.Now(),
	}
	m.left[topic] = true
	m.blocked[topic] = r.OptOut && typ == topic
	if r.OptIn {
		delete(m.left, topic)
	}
	if len(m.left) == 0 {
		r.Groups = "" // the recipient has rejoined the whole list
	}
	m.notef("from %s, leave %s: %t", typ, topic, r.OptOut)
	m.PostReceipt("email.main", r)
	for _, typ := range types {
		m.mailAndJudge(typ)
	}
}

func (m *topicModel) mailAndJudge(typ string) notifier.DeliveryID {
	m.keys++
	req := deliverytest.PairMessage(typ, fmt.Sprint(typ, m.keys))
	req.To[notifier.ChannelEmail][0].Value = topicAddress
	id := notifier.DeliveryID{Notification: m.Accept(req).ID}
	want := "sent"
	switch {
	case m.blocked[typ]:
		want = "blocked"
	case m.failover && len(m.left) > 0 && typ != topicCode:
		want = "held"
	}
	if account := m.awaitAccount(req.Tenant, req.Key, id); (account != "") != (want == "sent") {
		m.T.Errorf("step %d: %s reached the account %q, want it %s", m.step, req.Key, account, want)
	}
	m.verdicts["email "+want]++
	return id
}
