package coord

import (
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/caps"
	"github.com/notifier/notifier/claims"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/testkit/servertest"
	"github.com/notifier/notifier/redisscript"
)

// cappedType spends one cap for the messages of a type.
type cappedType struct {
	t       *testing.T
	client  *Client
	cap     notifier.Cap
	channel notifier.Channel
}

func (c cappedType) newUnits(message byte, attempt int) *CapUnits {
	l := &ledger.Leased{Fence: int64(attempt), Maybe: attempt - 1}
	l.ID.Notification[0] = message
	l.Order = notifier.OrderSendFirst
	l.Lane.Channel = c.channel
	l.SendAt = time.Now()
	l.Terms = notifier.Terms{RedisDown: notifier.RedisDownProceed, Caps: []notifier.Cap{c.cap}}
	return new(c.client.NewCapUnits(l, validForAnHour()))
}

// wantDenied spends u, and checks which counter is full. want is "" if none must be.
func (c cappedType) wantDenied(u *CapUnits, want string) {
	c.t.Helper()
	if got, err := u.Spend(c.t.Context()); err != nil || got.Denied != want {
		c.t.Errorf("attempt %d: got %+v, %v; want a denial by %q", u.lease.Maybe+1, got, err, want)
	}
}

func (c cappedType) afterCrash(message byte) *CapUnits {
	u := c.newUnits(message, 2)
	u.Unchecked = true
	return u
}

func TestRetryCounter(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(*testing.T) Caps{
		"memory":      func(*testing.T) Caps { return caps.NewMemory() },
		"unavailable": func(*testing.T) Caps { return &flakyCaps{Caps: caps.NewMemory(), err: errors.New("refused")} },
		"cluster": func(t *testing.T) Caps {
			client, err := redisscript.Open(servertest.NewRedisCluster(t).URL())
			enginetest.Must(t, err)
			t.Cleanup(func() { _ = client.Close() })
			return caps.NewRedis(redisscript.NewRunner(client).Patient(time.Minute), "ledger")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			client := NewClient(claims.NewMemory(), open(t), false, slog.New(slog.DiscardHandler))
			for _, scope := range []notifier.CapScope{notifier.ScopeRecipient, notifier.ScopeAddress, notifier.ScopeCountry, notifier.ScopeTenant} {
				newType := func(key string, limit int) cappedType {
					key += string(scope)
					return cappedType{t, client, notifier.Cap{Name: "c", Key: key, Slot: key, Limit: limit, Window: time.Hour, Scope: scope}, notifier.ChannelSMS}
				}
				testRetryStorm(newType("storm", 3))
				testCrashAtFullCap(newType("full", 1))
				testRefundAfterCrash(newType("refund", 1))
			}
		})
	}
}

// One message gets as many attempts as the cap's limit, and takes the place of only one.
func testRetryStorm(c cappedType) {
	for attempt := 1; attempt <= 3; attempt++ {
		c.wantDenied(c.newUnits(1, attempt), "")
	}
	c.wantDenied(c.newUnits(1, 4), "c/retries")
	c.wantDenied(c.newUnits(2, 1), "")
	c.wantDenied(c.newUnits(3, 1), "")
	c.wantDenied(c.newUnits(4, 1), "c")
}

func testCrashAtFullCap(c cappedType) {
	c.wantDenied(c.newUnits(1, 1), "")
	c.wantDenied(c.afterCrash(2), "c")
	c.wantDenied(c.afterCrash(1), "")
}

// The crashed attempt may have arrived, so its unit stays when the retry sends nothing.
func testRefundAfterCrash(c cappedType) {
	u := c.afterCrash(1)
	c.wantDenied(u, "")
	u.Refund(c.t.Context(), nil)
	c.wantDenied(c.newUnits(2, 1), "c")
	c.wantDenied(c.newUnits(3, 2), "")
}

func TestRetryCounter_WebhookPace(t *testing.T) {
	t.Parallel()
	client := NewClient(claims.NewMemory(), caps.NewMemory(), false, slog.New(slog.DiscardHandler))
	c := cappedType{t, client, notifier.Cap{Name: "c", Key: "k", Limit: 1, Window: time.Hour, Then: notifier.CapDefer}, notifier.ChannelWebhook}
	c.wantDenied(c.afterCrash(1), "") // a second unit for the crash would never leave it room
	c.wantDenied(c.newUnits(1, 3), "c")
	c.wantDenied(c.newUnits(2, 1), "c")
}

func TestRetryCounter_ApprovalCoversRetries(t *testing.T) {
	t.Parallel()
	client := NewClient(claims.NewMemory(), caps.NewMemory(), false, slog.New(slog.DiscardHandler))
	var approvedAt time.Time
	client.ApprovedAt = func(*notifier.Cap) time.Time { return approvedAt }
	runaway := notifier.Cap{Name: "c", Key: "k", Limit: 2, Window: time.Hour, Then: notifier.CapPause, Scope: notifier.ScopeTenant}
	c := cappedType{t, client, runaway, notifier.ChannelEmail}
	c.wantDenied(c.newUnits(1, 2), "")
	c.wantDenied(c.newUnits(2, 2), "c/retries")
	approvedAt = time.Now().Add(time.Hour)
	for message := range byte(5) {
		c.wantDenied(c.newUnits(message, 2), "")
	}
}
