package rotation

import (
	"context"
	"reflect"
	"slices"
	"testing"

	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/apns"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/sms"
	"github.com/notifier/notifier/channels/webhook"
)

type stub struct {
	send   func()
	closed int
}

func (s *stub) Send(context.Context, *channels.Call) channels.Result {
	s.send()
	return channels.Result{}
}

func (s *stub) Close() error {
	s.closed++
	return nil
}

func TestReplace_DuringCall(t *testing.T) {
	usedNext := false
	old, next := new(stub), &stub{send: func() { usedNext = true }}
	ch := Wrap(old)
	old.send = func() {
		ch.Replace(next)
		ch.Send(t.Context(), nil)
		if old.closed > 0 {
			t.Error("the old channel was closed during its call")
		}
	}
	ch.Send(t.Context(), nil)
	if !usedNext || old.closed != 1 || next.closed != 0 {
		t.Errorf("used the new channel: %v; closed the old one %d times and the new one %d times", usedNext, old.closed, next.closed)
	}
}

func TestWrap_Capabilities(t *testing.T) {
	capabilities := func(ch channels.Channel) (has [2]bool) {
		_, has[0] = ch.(channels.Looker)
		_, has[1] = ch.(channels.Receiver)
		return has
	}
	for _, ch := range []channels.Channel{new(apns.Sender), new(email.Sender), new(sms.Sender), new(webhook.Sender)} {
		if got, want := capabilities(Wrap(ch)), capabilities(ch); got != want {
			t.Errorf("%T: got lookups and receipts %v, want %v", ch, got, want)
		}
		for i := range reflect.TypeOf(ch).NumMethod() {
			// These methods are called only on an unwrapped channel: by "notifier check -live", or when it is opened.
			unwrapped := []string{"Check", "Verify", "SetReceiptSecret"}
			if name := reflect.TypeOf(ch).Method(i).Name; !slices.Contains(unwrapped, name) && !reflect.ValueOf(Wrap(ch)).MethodByName(name).IsValid() {
				t.Errorf("%T.%s is not forwarded", ch, name)
			}
		}
	}
}
