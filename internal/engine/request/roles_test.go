package request

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

// emailRequest addresses a request to entries such as "a" and "b:cc".
func emailRequest(entries string) notifier.Request {
	var to []notifier.Address
	for entry := range strings.FieldsSeq(entries) {
		value, role, _ := strings.Cut(entry, ":")
		to = append(to, notifier.Address{Value: value, Role: notifier.Role(role)})
	}
	return notifier.Request{Key: "k", Type: "news", Recipient: "r", Data: map[string]any{"n": "1"}, To: map[notifier.Channel][]notifier.Address{notifier.ChannelEmail: to}}
}

func TestIntent_Roles(t *testing.T) {
	t.Parallel()
	r := rulesWith(t, map[string]string{"news": emailOnly})
	plain := mustIntent(t, r, emailRequest("a"))
	// Each delivery's content is shown as its To list and its Cc list.
	for entries, want := range map[string]string{
		"a b":                       "[][] [][]",
		"a:to b":                    "[{a} {b}][] [{a} {b}][]",
		"a b:cc hidden:bcc":         "[{a}][{b}] [{a}][{b}] [{a}][{b}]",
		"a b hidden:bcc":            "[][] [][] [{a} {b}][]",
		"hidden:bcc hidden2:bcc":    "[][] [][]",
		"hidden:bcc hidden:cc a:to": "[{a}][] [{a}][]",
	} {
		in := mustIntent(t, r, emailRequest(entries))
		var got []string
		for _, d := range in.Deliveries {
			var c struct{ To, Cc []struct{ Value string } }
			if err := json.Unmarshal(d.Content, &c); err != nil || strings.Contains(string(d.Content), "hidden") {
				t.Errorf("%s: content %s, %v", entries, d.Content, err)
			}
			got = append(got, fmt.Sprintf("%v%v", c.To, c.Cc))
		}
		if strings.Join(got, " ") != want || in.Fingerprint != plain.Fingerprint {
			t.Errorf("%s: got %v, want %s and the same fingerprint", entries, got, want)
		}
	}
}

func TestIntent_CopiesCannotPreventFallback(t *testing.T) {
	t.Parallel()
	r := rulesWith(t, map[string]string{"news": "route: first\nchannels: [{channel: email, account: main, give_up_after: 1s}, {channel: apns, account: shop}]"})
	req := emailRequest("a b:bcc")
	if _, _, err := r.Intent(&req, now, now); err == nil || !strings.Contains(err.Error(), "to.email[1].role") {
		t.Errorf("got %v, want an error about the role", err)
	}
}

func TestIntent_AttachmentsNeedAPolicyAndAnEmail(t *testing.T) {
	t.Parallel()
	req := emailRequest("a")
	req.Attachments = []notifier.Attachment{{Filename: "a.txt", ContentType: "text/plain", Content: []byte("a")}}
	if _, _, err := rulesWith(t, map[string]string{"news": emailOnly}).Intent(&req, now, now); err == nil || !strings.Contains(err.Error(), "max_bytes") {
		t.Errorf("got %v, want an error that names the setting", err)
	}
	r := rulesWith(t, map[string]string{"news": "attachments: {max_bytes: 1}\nchannels: [{channel: email, account: main}, {channel: apns, account: shop}]"})
	req.To[notifier.ChannelAPNs] = []notifier.Address{{Value: "b"}}
	if in := mustIntent(t, r, req); len(in.Attachments) != 1 || !in.Deliveries[0].Terms.Attachments || in.Deliveries[1].Terms.Attachments {
		t.Errorf("got %+v, want attachments on the email only", in)
	}
	delete(req.To, notifier.ChannelEmail)
	if in, ignored, err := r.Intent(&req, now, now); err != nil || in.Attachments != nil || fmt.Sprint(ignored) != "[attachments]" {
		t.Errorf("got %v, ignored %v, %v", in.Attachments, ignored, err)
	}
}

func TestIntent_CopyDoesNotReplaceTheRecipient(t *testing.T) {
	t.Parallel()
	r := rulesWith(t, map[string]string{"news": emailOnly})
	for _, entries := range []string{"bad archive:bcc", ":to archive:cc"} {
		req := emailRequest(entries)
		if _, _, err := r.Intent(&req, now, now); err == nil {
			t.Errorf("%q was accepted", entries)
		}
	}
	if d := mustIntent(t, r, emailRequest("a bad archive:bcc")).Deliveries; d[0].Terms.Copy || d[1].Terms.Copy || !d[2].Terms.Copy {
		t.Errorf("want only the bcc marked as a copy, got %+v", d)
	}
}
