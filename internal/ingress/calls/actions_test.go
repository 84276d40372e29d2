package calls

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/fanout"
)

// noNotifications fails every read by key. Any attempt to cancel panics.
type noNotifications struct {
	Backend
	readErr error
}

func (l noNotifications) ByKey(context.Context, string, string) (*notifier.Notification, error) {
	return nil, l.readErr
}

// oneFanout has a fan-out of the type news with the key sale in the tenant shop.
type oneFanout struct {
	Fanouts
	findErr error
}

func (l oneFanout) Find(_ context.Context, tenant, id string) (*fanout.Fanout, error) {
	if l.findErr != nil || tenant != "shop" || id != fanout.ID("shop", "sale") {
		return nil, l.findErr
	}
	return &fanout.Fanout{ID: id, Type: "news"}, nil
}

func TestCancel_KeyOfAFanout(t *testing.T) {
	t.Parallel()
	notFound := &notifier.Error{Code: notifier.CodeNotFound, Field: "key", Message: "notification not found"}
	unavailable := &notifier.Error{Code: notifier.CodeLedgerUnavailable, Message: "the ledger is unavailable"}
	owner := Caller{Tenant: "shop"}
	for _, tc := range []struct {
		name       string
		who        Caller
		key        string
		readErr    *notifier.Error
		findErr    error
		wantAdvice bool
	}{
		{name: "unrestricted API key", who: owner, key: "sale", readErr: notFound, wantAdvice: true},
		{name: "API key for the type", who: Caller{Tenant: "shop", Types: []string{"news"}}, key: "sale", readErr: notFound, wantAdvice: true},
		{name: "API key for another type", who: Caller{Tenant: "shop", Types: []string{"code"}}, key: "sale", readErr: notFound},
		{name: "another tenant", who: Caller{Tenant: "bank"}, key: "sale", readErr: notFound},
		{name: "unused key", who: owner, key: "other", readErr: notFound},
		{name: "failed read of the notification", who: owner, key: "sale", readErr: unavailable},
		{name: "failed read of the fan-out", who: owner, key: "sale", readErr: notFound, findErr: errors.New("timeout")},
	} {
		svc := &Service{Config: Config{Backend: noNotifications{readErr: tc.readErr}, Fanouts: oneFanout{findErr: tc.findErr}}}
		_, err := svc.Cancel(t.Context(), &tc.who, "", &ActionParams{Key: tc.key})
		got := asError(err)
		if !tc.wantAdvice {
			if got != tc.readErr {
				t.Errorf("%s: got %v, want the unchanged error %v", tc.name, err, tc.readErr)
			}
			continue
		}
		if !hasCode(err, notifier.CodeNotFound) || !strings.Contains(got.Message, "-fanout "+fanout.ID("shop", "sale")) {
			t.Fatalf("%s: got %v, want a not-found error with the fan-out's ID", tc.name, err)
		}
		if strings.Contains(got.Message, "notifier cancel") {
			t.Errorf("%s: got a command that lacks the operator's -server: %s", tc.name, got.Message)
		}
	}
}
