package email

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emersion/go-smtp"
)

var errWrongPassword = &smtp.SMTPError{Code: 535, Message: "Wrong password"}

func TestLoginHistory_NextStep(t *testing.T) {
	t.Parallel()
	now := time.Now()
	ago := func(d time.Duration) time.Time { return now.Add(-d) }
	for name, tc := range map[string]struct {
		history loginHistory
		want    loginStep
	}{
		"first login":                 {loginHistory{}, loginAsTrial},
		"trial in progress":           {loginHistory{trialAt: ago(9 * time.Second)}, loginAfterTrial},
		"trial that hangs":            {loginHistory{trialAt: ago(10 * time.Second)}, loginAsTrial},
		"recent success":              {loginHistory{acceptedAt: ago(9 * time.Second)}, loginNow},
		"success during a trial":      {loginHistory{acceptedAt: now, trialAt: ago(time.Second)}, loginNow},
		"old success":                 {loginHistory{acceptedAt: ago(10 * time.Second)}, loginAsTrial},
		"during the pause":            {loginHistory{rejectedAt: ago(3 * time.Second), pause: 4 * time.Second}, loginNever},
		"after the pause":             {loginHistory{rejectedAt: ago(4 * time.Second), pause: 4 * time.Second}, loginAsTrial},
		"urgent, early in the pause":  {loginHistory{rejectedAt: ago(19 * time.Second), pause: time.Minute, urgent: true}, loginNever},
		"urgent, later in the pause":  {loginHistory{rejectedAt: ago(20 * time.Second), pause: time.Minute, urgent: true}, loginAsTrial},
		"urgent, after a short pause": {loginHistory{rejectedAt: ago(time.Second), pause: time.Second, urgent: true}, loginAsTrial},
		"trial after a rejection":     {loginHistory{rejectedAt: ago(time.Minute), pause: time.Second, trialAt: now}, loginAfterTrial},
	} {
		if got := tc.history.nextStep(now); got != tc.want {
			t.Errorf("%s: got step %d, want %d", name, got, tc.want)
		}
	}
}

func TestLoginHistory_WithResult(t *testing.T) {
	t.Parallel()
	now := time.Now()
	began, earlier, meanwhile := now.Add(-2*time.Second), now.Add(-time.Hour), now.Add(-time.Second)
	rejected := func(at time.Time, pause time.Duration) loginHistory {
		return loginHistory{rejectedAt: at, pause: pause}
	}
	for name, tc := range map[string]struct {
		before loginHistory
		err    error
		want   loginHistory
	}{
		"accepted trial":            {loginHistory{trialAt: began}, nil, loginHistory{acceptedAt: now}},
		"accepted after rejections": {rejected(earlier, time.Minute), nil, loginHistory{acceptedAt: now, rejectedAt: earlier}},
		"first rejection":           {loginHistory{acceptedAt: began}, errWrongPassword, rejected(now, time.Second)},
		"second rejection":          {rejected(earlier, time.Second), errWrongPassword, rejected(now, 2*time.Second)},
		"tenth rejection":           {rejected(earlier, 256*time.Second), errWrongPassword, rejected(now, 5*time.Minute)},
		"urgent rejection":          {loginHistory{rejectedAt: earlier, pause: time.Minute, urgent: true}, errWrongPassword, rejected(now, 2*time.Minute)},
		"parallel rejection":        {rejected(meanwhile, time.Second), errWrongPassword, rejected(meanwhile, time.Second)},
		"454":                       {loginHistory{trialAt: began}, &smtp.SMTPError{Code: 454}, loginHistory{}},
		"lost connection":           {loginHistory{acceptedAt: began}, io.EOF, loginHistory{acceptedAt: began}},
		"end of a replaced trial":   {loginHistory{trialAt: meanwhile}, io.EOF, loginHistory{trialAt: meanwhile}},
	} {
		if got := tc.before.withResult(tc.err, began, now); got != tc.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tc.want)
		}
	}
}

// A server may delay its rejection for longer than a trial holds up the others. They must not then all log in.
func TestLoginGate_HangingTrial(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newLoginGate()
		ctx, cancel := context.WithCancel(t.Context())
		var logins atomic.Int32
		errs := make(chan error)
		for range 20 {
			go func() {
				errs <- g.run(ctx, func() error { logins.Add(1); <-ctx.Done(); return ctx.Err() })
			}()
		}
		time.Sleep(25 * time.Second)
		if got := logins.Load(); got != 3 {
			t.Errorf("got %d logins in 25 seconds, want 3", got)
		}
		cancel()
		for range 20 {
			if err := <-errs; !errors.Is(err, context.Canceled) {
				t.Errorf("got %v, want the cancellation", err)
			}
		}
	})
}

func TestLoginGate_LongRejection(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := newLoginGate()
		// tryFor needs a login every second, and returns how many of them reached the server.
		tryFor := func(d time.Duration, reply error) (logins int) {
			for range d / time.Second {
				time.Sleep(time.Second)
				_ = g.run(t.Context(), func() error { logins++; return reply })
			}
			return logins
		}
		if got := tryFor(time.Hour, errWrongPassword); got != 20 {
			t.Errorf("got %d failed logins in an hour, want 20", got)
		}
		if got := tryFor(5*time.Minute, nil); got == 0 {
			t.Error("no login within five minutes of the fix")
		}
		if got := tryFor(time.Minute, nil); got != 60 {
			t.Errorf("after the recovery: got %d of 60 logins", got)
		}
	})
}

// The pool takes a dial without a response for an outage or a connection limit.
func TestLoginGate_StoredRejectionCountsAsAResponse(t *testing.T) {
	t.Parallel()
	sender, err := New(Config{SMTP: "smtp://shop:secret@mail.example:587", From: "no-reply@shop.example"})
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close()
	transport := sender.transport.(*smtpTransport)
	PauseLogins(sender, time.Now())
	responded := false
	_, at, err := transport.pool.open(t.Context(), func() { responded = true })
	if at != stageAuth || passwordRejection(err) == nil || !responded {
		t.Errorf("got %v at stage %d, responded %t; want the stored rejection as a response to the login", err, at, responded)
	}
}
