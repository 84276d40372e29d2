package service_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/notifier/notifier/api"
	"github.com/notifier/notifier/internal/server/service"
	pb "github.com/notifier/notifier/proto/notifier/v1"
)

// tenantAPIKey returns an API key whose secret is the tenant's name.
func tenantAPIKey(tenant string) api.Key {
	return api.Key{Name: tenant, Tenant: tenant, TenantOnly: true, Scopes: []api.Scope{api.ScopeRead, api.ScopeOperate},
		SHA256: fmt.Sprintf("%x", sha256.Sum256([]byte(tenant)))}
}

func TestOpen_WarnsWithoutAPIKeys(t *testing.T) {
	t.Parallel()
	for want, keys := range map[bool][]api.Key{true: nil, false: {tenantAPIKey("shop")}} {
		p := newProject(t, "127.0.0.1:0")
		p.APIKeys = keys
		var log strings.Builder
		s, err := service.Open(t.Context(), p, service.Options{Log: slog.New(slog.NewTextHandler(&log, nil))})
		if err != nil {
			t.Fatal(err)
		}
		_ = s.Close()
		if strings.Contains(log.String(), `WARN msg="authentication disabled`) != want {
			t.Errorf("with %d API keys, got the log:\n%s", len(keys), &log)
		}
	}
}

func TestTenantOnly_GRPCAndDashboard(t *testing.T) {
	t.Parallel()
	p := newProject(t, "127.0.0.1:0")
	p.APIKeys = []api.Key{tenantAPIKey("shop"), tenantAPIKey("bank")}
	s := openService(t, p)
	t.Cleanup(func() { _ = s.Close() })
	defer runService(t, s)()
	conn, err := grpc.NewClient(s.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	client := pb.NewNotifierServiceClient(conn)
	as := func(tenant string) context.Context {
		return metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+tenant)
	}
	created, err := client.Pause(as("bank"), &pb.PauseRequest{Type: "note"})
	if err != nil {
		t.Fatal(err)
	}
	id := created.Pause.Id
	for tenant, want := range map[string]codes.Code{"bank": codes.PermissionDenied, "": codes.InvalidArgument} {
		if _, err := client.Pause(as("shop"), &pb.PauseRequest{Tenant: tenant}); status.Code(err) != want {
			t.Errorf("pause the tenant %q: got %v, want %s", tenant, err, want)
		}
	}

	jar, _ := cookiejar.New(nil)
	browser := &http.Client{Jar: jar}
	read := func(res *http.Response, err error) (int, string) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		body, _ := io.ReadAll(res.Body)
		return res.StatusCode, string(body)
	}
	submit := func(path string, form url.Values, want int) {
		t.Helper()
		_, page := read(browser.Get(s.URL() + "/stopped"))
		token := regexp.MustCompile(`name="token" value="([^"]+)"`).FindStringSubmatch(page)
		if token == nil || strings.Contains(page, id) {
			t.Fatalf("the page has no form, or shows another tenant's pause:\n%s", page)
		}
		form.Set("token", token[1])
		if got, page := read(browser.PostForm(s.URL()+path, form)); got != want {
			t.Fatalf("submit %v: got %d, want %d:\n%s", form, got, want, page)
		}
	}
	submit("/sign-in", url.Values{"key": {"shop"}}, http.StatusOK)
	submit("/stopped", url.Values{"form": {"pause"}, "type": {"note"}}, http.StatusOK)
	submit("/stopped", url.Values{"form": {"resume " + id}}, http.StatusNotFound)

	for _, tenant := range []string{"shop", "bank"} {
		if list, err := client.ListPauses(as(tenant), &pb.ListPausesRequest{}); err != nil || len(list.Pauses) != 1 || list.Pauses[0].Tenant != tenant {
			t.Errorf("list as %s: got %v, %v; want only its own pause", tenant, list, err)
		}
	}
	for _, state := range []string{"active", "ended"} {
		if _, err := client.Resume(as("shop"), &pb.ResumeRequest{Id: id}); status.Code(err) != codes.NotFound {
			t.Errorf("resume another tenant's %s pause: got %v, want NotFound", state, err)
		}
		if _, err := client.Resume(as("bank"), &pb.ResumeRequest{Id: id}); err != nil {
			t.Errorf("resume the tenant's own %s pause: %v", state, err)
		}
	}
}
