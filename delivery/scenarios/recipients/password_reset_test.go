package recipients

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// With an identity server, each password reset invalidates the previous link. The frequency cap in the policy of
// docs/guides/password-reset.md must therefore limit a burst of requests without dropping the last one.
func TestCaps_PasswordResetExample(t *testing.T) {
	t.Parallel()
	example, err := os.ReadFile(deliverytest.RepoPath(t, "examples/password-reset/policies/password_reset.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	policy := strings.Replace(string(example), "  token:", "  n:", 1) // the variable of the tests' templates
	for name, c := range map[string]struct {
		requests  int
		versioned bool
		// The numbers of emails after the burst, and after the cap's window.
		wantAtOnce, wantInAll int
	}{
		"ten requests":                  {requests: 10, wantAtOnce: 5, wantInAll: 10},
		"thirty requests with versions": {requests: 30, versioned: true, wantAtOnce: 5, wantInAll: 6},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := deliverytest.NewWorld(t, deliverytest.WithEmailNudges, deliverytest.WithPolicy("password_reset", policy))
				var last notifier.ID
				for i := range c.requests {
					req := deliverytest.NewRequest("password_reset", fmt.Sprint("reset-", i))
					req.To = map[notifier.Channel][]notifier.Address{notifier.ChannelEmail: {{Value: "ann@example.com"}}}
					if c.versioned {
						req.Entity = "password-reset"
						req.Version = int64(i + 1)
					}
					last = w.Accept(req).ID
					<-time.After(time.Second)
				}
				<-time.After(14 * time.Minute)
				if got := w.Provider.RequestCount(); got != c.wantAtOnce {
					t.Errorf("within the cap's window: got %d emails, want %d", got, c.wantAtOnce)
				}
				<-time.After(2 * time.Minute)
				if got := w.Provider.RequestCount(); got != c.wantInAll {
					t.Errorf("after the cap's window: got %d emails, want %d", got, c.wantInAll)
				}
				if got := w.ReadStored(last); got.State != notifier.StateSent {
					t.Errorf("the last link: got %s (%s), want sent", got.State, got.Reason)
				}
			})
		})
	}
}
