package delivery_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/delivery"
)

// upgradingLedger is a ledger that reports an upgrade in progress until the test ends it.
type upgradingLedger struct {
	*faultyLedger
	finished atomic.Bool
}

func (l *upgradingLedger) UpgradeFinished(context.Context) (bool, error) {
	return l.finished.Load(), nil
}

func TestAccept_RequiresFinishedUpgrade(t *testing.T) {
	t.Parallel()
	const base, push = "order: send_first\nexpires_after: 1h\n", "channels: [{channel: apns}]\n"
	for name, tc := range map[string]struct {
		policy string
		req    notifier.Request
	}{
		"entity":       {push, versionedRequest("new", 1)},
		"route":        {pushThenEmail, noteRequest("new")},
		"quiet hours":  {push + quietSecondMinute, noteRequest("new")},
		"complaints":   {push + "ignore_complaints: true\n", noteRequest("new")},
		"keyed resend": {keyedEmail, noteRequest("new")},
	} {
		l := new(upgradingLedger)
		runScenario(t, name, base+push, func(s *scenario) {
			s.send(noteRequest("old"))
			policies, templates := loadPoliciesAndTemplates(s.t, policiesWith("note", base+tc.policy+"data: {n: {required: true}}\n"))
			if err := s.engine.Adopt(s.t.Context(), policies, templates); err != nil {
				s.t.Fatal(err)
			}
			_, err := s.engine.Accept(s.t.Context(), tc.req)
			if e := (*notifier.Error)(nil); !errors.As(err, &e) || e.Code != notifier.CodeLedgerUnavailable || !strings.Contains(e.Message, "migrate -finish") {
				s.t.Errorf("got %v, want ledger_unavailable with the command to run", err)
			}
			if !s.accept(noteRequest("old")).Replayed {
				s.t.Error("a request accepted under the old policy was not replayed")
			}
			l.finished.Store(true)
			if s.accept(tc.req).Replayed {
				s.t.Error("the rejected request was stored")
			}
		}, func(_ *testing.T, c *delivery.Config) { l.faultyLedger, c.Ledger = c.Ledger.(*faultyLedger), l })
	}
}
