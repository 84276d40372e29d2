//go:build interop

package interop

import (
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	grpcmetadata "google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
	pb "github.com/notifier/notifier/proto/notifier/v1"
)

const postmarkPassword = "a-secret-for-the-receipts"

// publishedProject is a running project of "init -smtp" with unsubscribe links and receipts.
type publishedProject struct {
	url, grpcAddr, apiKey string
	providers             *simulate.Server
}

func startPublishedProject(t *testing.T) *publishedProject {
	t.Helper()
	providers, err := simulate.Start(simulate.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = providers.Close() })
	dir := t.TempDir()
	files := providers.Files()
	smtp := fmt.Sprintf("smtp://%s:%s@%s", files.SMTPUser, files.SMTPPassword, providers.SMTPAddr())
	if out, err := exec.Command(testkit.Binary(t), "init", "-smtp", smtp, "-from", "shop@example.com", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	read := func(name string) string { return readText(t, filepath.Join(dir, name)) }
	p := &publishedProject{grpcAddr: testkit.FreeAddress(t), apiKey: strings.TrimSpace(read("api.key")), providers: providers}
	config := strings.Replace(read("notifier.yaml"), `"127.0.0.1:8080"`, fmt.Sprintf(`"127.0.0.1:0", grpc: %q`, p.grpcAddr), 1)
	config += fmt.Sprintf("      ca_file: %q\n      receipt_provider: postmark\n      receipt_secrets: [%s]\n", files.CAFile, postmarkPassword)
	testkit.WriteFiles(t, dir, map[string]string{
		"notifier.yaml":       config + "public_url: https://notify.example.com\n",
		"policies/hello.yaml": read("policies/hello.yaml") + "unsubscribe: true\n",
	})
	p.url, _ = startServer(t, dir, testkit.Binary(t))
	return p
}

// These proxies add no header, so their requests look like those of a local client.
func TestProxy_VisitorGetsOnlyLinksAndReceipts(t *testing.T) {
	t.Parallel()
	p := startPublishedProject(t)
	nginx, _ := startNginxWith(t, "", "location / { proxy_pass "+p.url+"; }")
	tunnel := "http://" + servertest.NewProxy(t, strings.TrimPrefix(p.url, "http://")).Addr()
	for name, proxy := range map[string]string{"nginx": nginx, "tunnel": tunnel} {
		address := name + "@example.com"
		send := fmt.Sprintf(`{"key": %q, "type": "hello", "recipient": %[1]q, "to": {"email": %q}, "data": {"name": "Ann"}}`, name, address)
		if got := postWithKey(t, p.url+"/v1/notifications", p.apiKey, send); got != http.StatusAccepted {
			t.Fatalf("%s: got %d for a send with the API key, want 202", name, got)
		}
		email := string(download(t, p.providers.HTTPURL()+"/_simulate/inbox?wait=30s&address="+address))

		for _, request := range []string{"POST /v1/notifications", "GET /v1/notifications", "GET /v1/export", "GET /v1/events", "POST /v1/pauses", "GET /metrics"} {
			method, path, _ := strings.Cut(request, " ")
			if got := requestJSON(t, method, proxy+path, "application/json", "", nil); got != http.StatusUnauthorized {
				t.Errorf("%s: got %d for %s, want 401", name, got, request)
			}
		}
		if page := readPageOfAnyStatus(t, proxy+"/"); !strings.Contains(page, "<h1>Sign in</h1>") {
			t.Errorf("%s: the dashboard does not ask for an API key:\n%s", name, page)
		}

		link := regexp.MustCompile(`/unsubscribe/[\w-]+`).FindString(email)
		if got := requestJSON(t, http.MethodPost, proxy+link, "application/x-www-form-urlencoded", "List-Unsubscribe=One-Click", nil); got != http.StatusOK {
			t.Errorf("%s: got %d for the link %q, want 200", name, got, link)
		}
		delivery := regexp.MustCompile(`"delivery":"([^"]+)"`).FindStringSubmatch(email)[1]
		receipt := fmt.Sprintf(`{"RecordType": "Delivery", "Recipient": %q, "Metadata": {"delivery": %q}}`, address, delivery)
		webhook := strings.Replace(proxy, "://", "://postmark:"+postmarkPassword+"@", 1) + "/v1/receipts/email.main"
		if got := requestJSON(t, http.MethodPost, webhook, "application/json", receipt, nil); got/100 != 2 {
			t.Errorf("%s: got %d for a receipt, want success", name, got)
		}
	}
}

// readPageOfAnyStatus returns the body of a page, whatever its status.
func readPageOfAnyStatus(t *testing.T, url string) string {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	page, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return string(page)
}

func TestProxy_GRPCNeedsAPIKey(t *testing.T) {
	t.Parallel()
	p := startPublishedProject(t)
	proxy, _ := startNginxWith(t, "", "http2 on; location / { grpc_pass "+p.grpcAddr+"; }")
	conn, err := grpc.NewClient(strings.TrimPrefix(proxy, "http://"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	client := pb.NewNotifierServiceClient(conn)
	if _, err := client.ListPauses(t.Context(), &pb.ListPausesRequest{}); status.Code(err) != codes.Unauthenticated {
		t.Errorf("without an API key: got %v, want Unauthenticated", err)
	}
	withKey := grpcmetadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+p.apiKey)
	if _, err := client.ListPauses(withKey, &pb.ListPausesRequest{}); err != nil {
		t.Errorf("with the API key: %v", err)
	}
}
