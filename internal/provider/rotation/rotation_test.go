package rotation

import (
	"context"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/apns"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/channels/expo"
	"github.com/notifier/notifier/channels/fcm"
	"github.com/notifier/notifier/channels/sms"
	"github.com/notifier/notifier/channels/webhook"
	"github.com/notifier/notifier/channels/webpush"
	"github.com/notifier/notifier/internal/provider/adapter"
)

type stub struct {
	send   func()
	closed atomic.Int32
}

func (s *stub) Send(context.Context, *channels.Call) channels.Result {
	s.send()
	return channels.Result{}
}

// Close takes a second, as it can while an SMTP connection is being opened.
func (s *stub) Close() error {
	s.closed.Add(1)
	time.Sleep(time.Second)
	return nil
}

func TestReplace_DuringCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		usedNext := false
		old, next := new(stub), &stub{send: func() { usedNext = true }}
		ch := Wrap(old)
		old.send = func() {
			ch.Replace(next)
			ch.Send(t.Context(), nil)
			synctest.Wait()
			if old.closed.Load() > 0 {
				t.Error("the old channel was closed during its call")
			}
		}
		start := time.Now()
		ch.Send(t.Context(), nil)
		if waited := time.Since(start); waited > 0 {
			t.Errorf("the result waited %v for the old channel to close", waited)
		}
		time.Sleep(time.Minute)
		if !usedNext || old.closed.Load() != 1 || next.closed.Load() != 0 {
			t.Errorf("used the new channel: %v; closed the old one %d times and the new one %d times", usedNext, old.closed.Load(), next.closed.Load())
		}
	})
}

var builtInSenders = map[notifier.Channel]channels.Channel{
	notifier.ChannelAPNs: new(apns.Sender), notifier.ChannelFCM: new(fcm.Sender), notifier.ChannelWebPush: new(webpush.Sender),
	notifier.ChannelEmail: new(email.Sender), notifier.ChannelSMS: new(sms.Sender), notifier.ChannelWebhook: new(webhook.Sender),
	notifier.ChannelExpo: new(expo.Sender),
}

// The engine finds optional interfaces by type assertion, so a method that the wrapper lacks disables its feature silently.
func TestWrap_BuiltInSenders(t *testing.T) {
	// These methods are called only on an unwrapped channel: by "notifier check -live", or when it is opened.
	unwrapped := []string{"Check", "Verify", "SetReceiptSecret"}
	for _, name := range notifier.AllChannels() {
		sender := builtInSenders[name]
		if sender == nil {
			t.Fatalf("builtInSenders lacks %s", name)
		}
		wrapper := Wrap(sender)
		for _, optional := range []reflect.Type{
			reflect.TypeFor[channels.MessageFinder](), reflect.TypeFor[channels.Receiver](), reflect.TypeFor[adapter.ReceiptPoller](),
		} {
			if got, want := reflect.TypeOf(wrapper).Implements(optional), reflect.TypeOf(sender).Implements(optional); got != want {
				t.Errorf("%s: the wrapper implements %v: got %t, want %t", name, optional, got, want)
			}
		}
		for method, value := range reflect.ValueOf(sender).Methods() {
			forwarded := reflect.ValueOf(wrapper).MethodByName(method.Name)
			if !slices.Contains(unwrapped, method.Name) && (!forwarded.IsValid() || forwarded.Type() != value.Type()) {
				t.Errorf("%T.%s is not forwarded", sender, method.Name)
			}
		}
	}
}
