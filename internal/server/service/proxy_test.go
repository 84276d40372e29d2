package service_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/notifier/notifier/internal/ingress/calls"
	pb "github.com/notifier/notifier/proto/notifier/v1"
)

func TestProxy_WithoutAPIKeys(t *testing.T) {
	t.Parallel()
	const public, remote = "https://notify.example.com", "203.0.113.7"
	for name, tt := range map[string]struct {
		publicURL, client string
		keys              []calls.Key
		forbidden         bool
	}{
		"remote client": {public, remote, nil, true},
		"local client":  {public, "::1", nil, false},
		"no public URL": {"", remote, nil, false},
		"API key":       {public, remote, []calls.Key{tenantAPIKey("shop")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newProject(t, "127.0.0.1:0")
			p.PublicURL = tt.publicURL
			p.APIKeys = tt.keys
			s := openService(t, p)
			t.Cleanup(func() { _ = s.Close() })
			defer runService(t, s)()
			proxy := startReverseProxy(t, s.URL(), tt.client)
			for request, isProtected := range map[string]bool{
				"GET /v1/notifications": true, "POST /v1/pauses": true, "GET /": true, "GET /pauses": true,
				"GET /healthz": false, "GET /readyz": false, "GET /statusz": false, "POST /unsubscribe/link": false, "POST /v1/receipts/out": false,
			} {
				method, path, _ := strings.Cut(request, " ")
				if code, text := callAPI(t, method, proxy+path, "shop", ""); (code == http.StatusForbidden) != (tt.forbidden && isProtected) {
					t.Errorf("%s: got %d, %.200s", request, code, text)
				}
			}

			conn, err := grpc.NewClient(s.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer shop", "x-forwarded-for", tt.client)
			want := codes.OK
			if tt.forbidden {
				want = codes.PermissionDenied
			}
			if _, err := pb.NewNotifierServiceClient(conn).ListPauses(ctx, &pb.ListPausesRequest{}); status.Code(err) != want {
				t.Errorf("gRPC: got %v, want %s", err, want)
			}
			if _, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{}); err != nil {
				t.Errorf("gRPC health check: %v", err)
			}
		})
	}
}

// startReverseProxy starts a reverse proxy that rewrites the Host header, and reports client as the source of every request.
func startReverseProxy(t *testing.T, server, client string) string {
	t.Helper()
	target, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.SetURL(target)
		r.SetXForwarded()
		r.Out.Header.Set("X-Forwarded-For", client)
	}})
	t.Cleanup(proxy.Close)
	return proxy.URL
}
