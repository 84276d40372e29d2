package calls

import (
	"context"
	"log/slog"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
)

// acceptFunc is an Accepter that returns the function's error for each request.
type acceptFunc func(*notifier.Request) error

func (f acceptFunc) Accept(_ context.Context, req notifier.Request) (notifier.Accepted, error) {
	return notifier.Accepted{}, f(&req)
}

func (f acceptFunc) AcceptGroup(_ context.Context, reqs []*notifier.Request) ([]notifier.Accepted, []error) {
	errs := make([]error, len(reqs))
	for i, req := range reqs {
		errs[i] = f(req)
	}
	return make([]notifier.Accepted, len(reqs)), errs
}

// acceptBatch returns the results of a batch, and their error codes.
func acceptBatch(t *testing.T, who *Caller, accept acceptFunc, reqs ...notifier.Request) ([]Result, []notifier.Code) {
	t.Helper()
	svc := NewService(Config{Accepter: accept, Log: slog.New(slog.DiscardHandler)})
	results := svc.acceptItems(t.Context(), who, len(reqs), func(i int) Item {
		reqs[i].Key = strconv.Itoa(i)
		return Item{Request: reqs[i]}
	})
	if !svc.Limits.items.TryAcquire(MaxActiveItems) {
		t.Error("capacity was not released")
	}
	codes := make([]notifier.Code, len(results))
	for i, r := range results {
		if r.Err != nil {
			codes[i] = r.Err.Code
		}
	}
	return results, codes
}

func TestAcceptItems_GroupsKeepTheCallersLimits(t *testing.T) {
	t.Parallel()
	accept := func(req *notifier.Request) error {
		if req.Tenant != "shop" {
			t.Errorf("got the tenant %q, want shop", req.Tenant)
		}
		if req.Type == "order_typo" {
			return request.NoPolicy(req.Type, []string{"order_shipped", "payroll"})
		}
		return nil
	}
	results, got := acceptBatch(t, &Caller{Tenant: "shop", Types: []string{"order_*"}}, accept,
		notifier.Request{Type: "order_typo"},
		notifier.Request{Type: "order_shipped"},
		notifier.Request{Type: "payroll"},
		notifier.Request{Type: "order_shipped", Home: "elsewhere"},
	)
	if diff := cmp.Diff([]notifier.Code{notifier.CodeUnknownType, "", notifier.CodeForbidden, notifier.CodeInvalid}, got); diff != "" {
		t.Fatalf("codes (-want +got):\n%s", diff)
	}
	if message := results[0].Err.Message; !strings.Contains(message, "order_shipped") || strings.Contains(message, "payroll") {
		t.Errorf("got %q, want only the API key's types", message)
	}
}

func TestAcceptItems_PanicFailsOnlyItsItem(t *testing.T) {
	t.Parallel()
	accept := func(req *notifier.Request) error {
		if req.Key == "1" {
			panic("a bug")
		}
		return nil
	}
	note := notifier.Request{Type: "note"}
	_, got := acceptBatch(t, &Caller{}, accept, note, note, note)
	if diff := cmp.Diff([]notifier.Code{"", notifier.CodeInternal, ""}, got); diff != "" {
		t.Errorf("codes (-want +got):\n%s", diff)
	}
}
