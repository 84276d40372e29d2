package ledger

import (
	"time"

	"github.com/notifier/notifier"
)

// TermsKey holds a delivery's policy settings (notifier.Terms) in a form that can be a
// map key. It omits frequency caps, which differ per recipient. Deliveries with equal
// keys share one database row of settings.
type TermsKey struct {
	lease, sendTimeout, tombstone time.Duration
	unknown                       notifier.UnknownRule
	redisDown                     notifier.RedisDownRule
	retry                         notifier.Retry
	unsubscribe                   string
	ignoreComplaints, attachments bool
	secret, versioned, fallback   bool
	fanout, copy, sharesCap       bool
	hop, keyRevision, redrives    int
	giveUpAfter, keyWindow        time.Duration
	quiet                         notifier.QuietHours
	keyScope, country             string
	receiptRetries                int
	retriedOrdinal                uint16
	segments                      int
	ignoreUnsubscribes            bool
	shortLived                    bool
	awaitReceipt                  bool
	templateVersion               string
	timeoutFitted, signIn         bool
	cancellation                  bool
}

// KeyOfTerms returns the TermsKey of t.
func KeyOfTerms(t *notifier.Terms) TermsKey {
	return TermsKey{t.Lease, t.SendTimeout, t.Tombstone, t.Unknown, t.RedisDown, t.Retry, t.Unsubscribe, t.IgnoreComplaints, t.Attachments, t.Secret,
		t.Versioned, t.Fallback, t.Fanout, t.Copy, t.SharesCap, t.Hop, t.KeyRevision, t.Redrives, t.GiveUpAfter, t.KeyWindow, t.Quiet, t.KeyScope, t.Country,
		t.ReceiptRetries, t.RetriedOrdinal, t.Segments,
		t.IgnoreUnsubscribes, t.ShortLived, t.AwaitReceipt, t.TemplateVersion, t.TimeoutFitted, t.SignIn, t.Cancellation}
}
