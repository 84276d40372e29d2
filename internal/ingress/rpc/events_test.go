package rpc_test

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
)

func (f *full) Events(_ context.Context, tenant, cursor string, limit int) (notifier.EventPage, error) {
	f.took(tenant, cursor, limit)
	return whole[notifier.EventPage](), nil
}

func TestListEvents_MatchesHTTP(t *testing.T) {
	t.Parallel()
	backend := &full{}
	w := open(t, backend)
	w.exact = true
	s := step{as: "all", http: "GET /v1/events?cursor=latest&limit=7", rpc: "ListEvents", in: `{"cursor": "latest", "limit": 7}`}
	want, got := w.byHTTP(t, s), w.byGRPC(t, s)
	if diff := cmp.Diff(want.fields, got.fields); diff != "" || got.status != "OK" {
		t.Errorf("got %s (-HTTP +gRPC):\n%s", got.status, diff)
	}
	if diff := cmp.Diff([]any{"shop", "latest", 7, "shop", "latest", 7}, backend.asked); diff != "" {
		t.Errorf("arguments (-want +got):\n%s", diff)
	}
	s.as = "other"
	if got := w.byGRPC(t, s); got.status != "PermissionDenied" {
		t.Errorf("without the events scope: got %s", got.status)
	}
}
