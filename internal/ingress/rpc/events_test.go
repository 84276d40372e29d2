package rpc_test

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

func (f *recordingBackend) Events(_ context.Context, tenant, cursor string, limit int) (notifier.EventPage, error) {
	f.recordArguments(tenant, cursor, limit)
	return newPopulated[notifier.EventPage](), nil
}

func TestListEvents_MatchesHTTP(t *testing.T) {
	t.Parallel()
	backend := &recordingBackend{}
	w := newHarness(t, backend)
	w.exact = true
	s := step{as: "all", http: "GET /v1/events?cursor=latest&limit=7", rpc: "ListEvents", in: `{"cursor": "latest", "limit": 7}`}
	want, got := w.callHTTP(t, s), w.callGRPC(t, s)
	if diff := cmp.Diff(want.fields, got.fields); diff != "" || got.status != "OK" {
		t.Errorf("got %s (-HTTP +gRPC):\n%s", got.status, diff)
	}
	if diff := cmp.Diff([]any{"shop", "latest", 7, "shop", "latest", 7}, backend.arguments); diff != "" {
		t.Errorf("arguments (-want +got):\n%s", diff)
	}
	s.as = "other"
	if got := w.callGRPC(t, s); got.status != "PermissionDenied" {
		t.Errorf("without the events scope: got %s", got.status)
	}
}
