package simulate

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"slices"
	"sync"
	"time"
)

// Message is a message as its recipient sees it: a notification on a device, an
// email, an SMS or a received webhook.
type Message struct {
	Channel    string `json:"channel"`
	Address    string `json:"address"`
	CollapseID string `json:"collapse_id,omitempty"`
	Title      string `json:"title,omitempty"`
	// If several pushes replaced each other on the device, Delivery, Fence, EffectKey and
	// BodyHash describe the latest one.
	Delivery  string    `json:"delivery"`
	Fence     int64     `json:"fence"`
	EffectKey string    `json:"effect_key"`
	BodyHash  string    `json:"body_hash"`
	Time      time.Time `json:"time"`
	// Alerts is the number of times that the recipient was alerted: once for the original
	// message, and once for each push that replaced it.
	Alerts int `json:"alerts"`
}

// Collapse returns the messages that recipients would see, given the provider's log
// entries. A push takes the place of an earlier push with the same address and
// collapse ID. Emails, SMS and webhooks never replace each other.
func Collapse(entries []Entry) []Message {
	messages, _ := collapse(entries)
	return messages
}

// collapse is like Collapse, but also returns the entry that each message shows. If the entries have their content,
// a Live Activity is one message, which shows its current state.
func collapse(entries []Entry) (inbox []Message, sources []*Entry) {
	type shown struct{ channel, address, id string }
	at := map[shown]int{}
	activities := map[string]activity{} // by token
	for i := range entries {
		e := &entries[i]
		if !e.TookEffect {
			continue
		}
		m := Message{Channel: e.Channel, Address: e.Address, CollapseID: e.CollapseID, Title: e.Title, Delivery: e.Delivery,
			Fence: e.Fence, EffectKey: e.EffectKey, BodyHash: e.BodyHash, Time: e.Time, Alerts: 1}
		if p := parseActivityPush(e); p != nil {
			if p.Alert == nil {
				m.Alerts = 0
			}
			switch a, exists := activities[e.Address]; {
			case !exists, p.Event == "start": // each start creates another activity
				activities[e.Address] = activity{index: len(inbox), shown: p}
				inbox, sources = append(inbox, m), append(sources, e)
			case a.applies(p):
				activities[e.Address] = activity{index: a.index, shown: p}
				m.Alerts += inbox[a.index].Alerts
				inbox[a.index], sources[a.index] = m, e
			}
			continue
		}
		key := shown{e.Channel, e.Address, e.CollapseID}
		collapses := slices.Contains([]string{channelAPNs, channelFCM, channelWebPush, channelExpo}, e.Channel) && e.CollapseID != ""
		if j, ok := at[key]; ok && collapses {
			m.Alerts += inbox[j].Alerts
			inbox[j], sources[j] = m, e
			continue
		}
		if collapses {
			at[key] = len(inbox)
		}
		inbox, sources = append(inbox, m), append(sources, e)
	}
	return inbox, sources
}

// The inbox drops its oldest messages to stay within these limits.
const maxInboxEntries, maxInboxBytes = 10_000, 64 << 20

// inbox keeps the latest delivered messages in memory. Their content is decoded only when it is read.
type inbox struct {
	mu      sync.Mutex
	entries []*Entry
	bytes   int
	// dropped counts the entries that the limits have removed.
	dropped int
	// changed is closed when an entry is added. It is nil unless a reader may be waiting.
	changed chan struct{}
}

func (e *Entry) size() int { return len(e.Text) + len(e.Title) + len(e.Address) }

// add keeps a copy of e if it was delivered.
func (b *inbox) add(e *Entry) {
	if !e.TookEffect {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.entries, b.bytes = append(b.entries, new(*e)), b.bytes+e.size()
	for len(b.entries) > maxInboxEntries || b.bytes > maxInboxBytes {
		b.bytes -= b.entries[0].size()
		b.entries[0] = nil
		b.entries = b.entries[1:]
		b.dropped++
	}
	if b.changed != nil {
		close(b.changed)
		b.changed = nil
	}
}

// restore adds the entries at the end of an earlier run's log, which has no content.
func (b *inbox) restore(log *os.File) error {
	const tail = 4 << 20
	info, err := log.Stat()
	if err != nil {
		return err
	}
	lines := bufio.NewScanner(io.NewSectionReader(log, max(0, info.Size()-tail), tail))
	lines.Buffer(nil, tail+1)
	for lines.Scan() {
		var e Entry
		if json.Unmarshal(lines.Bytes(), &e) == nil { // the first line may be incomplete
			b.add(&e)
		}
	}
	return lines.Err()
}

// find returns the matching entries, oldest first, the number of dropped entries, and a channel
// that is closed when another arrives.
func (b *inbox) find(match func(*Entry) bool) (found []Entry, dropped int, changed <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range b.entries {
		if match(e) {
			found = append(found, *e)
		}
	}
	if b.changed == nil {
		b.changed = make(chan struct{})
	}
	return found, b.dropped, b.changed
}

func (b *inbox) remove(match func(*Entry) bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.entries, b.bytes = slices.DeleteFunc(b.entries, match), 0
	for _, e := range b.entries {
		b.bytes += e.size()
	}
}
