package client_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
)

func TestVerifyEvents(t *testing.T) {
	t.Parallel()
	const body = `{"tenant":"shop","events":[{"sequence":7,"reason":"added_later"}]}`
	secret, other := "whsec_"+strings.Repeat("a", 32), "whsec_"+strings.Repeat("b", 32)
	for _, tt := range []struct {
		name, signedWith, body string
		age                    time.Duration
		secrets                []string
		valid                  bool
	}{
		{"valid", secret, body, 0, []string{secret}, true},
		{"rotation", secret, body, 0, []string{other, secret}, true},
		{"wrong secret", other, body, 0, []string{secret}, false},
		{"changed body", secret, body + " ", 0, []string{secret}, false},
		{"old timestamp", secret, body, time.Hour, []string{secret}, false},
		{"empty secret", secret, body, 0, []string{""}, false},
		{"short secret", "whsec_AA==", body, 0, []string{"whsec_AA=="}, false}, // signs like an empty key
		{"no secrets", secret, body, 0, nil, false},
	} {
		signer, err := standardwebhooks.NewWebhook(tt.signedWith)
		if err != nil {
			t.Fatal(err)
		}
		at := time.Now().Add(-tt.age)
		signature, err := signer.Sign("msg_1", at, []byte(body))
		if err != nil {
			t.Fatal(err)
		}
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(tt.body))
		r.Header = http.Header{"Webhook-Id": {"msg_1"}, "Webhook-Timestamp": {fmt.Sprint(at.Unix())}, "Webhook-Signature": {signature}}
		got, err := client.VerifyEvents(r, tt.secrets...)
		if (err == nil) != tt.valid || tt.valid && (got.Tenant != "shop" || got.Events[0].Sequence != 7 || got.Events[0].Reason != "added_later") {
			t.Errorf("%s: got %+v, %v; want valid = %t", tt.name, got, err, tt.valid)
		}
	}
}

func TestFollowEvents_ReportsEmptyPagesAndStopsAtAGap(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if cursor := r.FormValue("cursor"); cursor != "xx" {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"events":[],"next_cursor":"%sx","has_more":true}`, cursor)
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusGone)
		fmt.Fprint(w, `{"code":"cursor_expired"}`)
	}))
	defer server.Close()
	c, err := client.New(client.Config{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	var cursors []string
	err = c.FollowEvents(t.Context(), "", func(p *notifier.EventPage) error {
		cursors = append(cursors, p.NextCursor)
		return nil
	})
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != notifier.CodeCursorExpired || !slices.Equal(cursors, []string{"x", "xx"}) {
		t.Errorf("got %q, %v; want two pages and cursor_expired", cursors, err)
	}
}
