//go:build interop

package interop

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const nginxAPIKey = "ntk_a-key-for-the-test-behind-nginx"

// If a node resets a connection during an upload, nginx takes the node out of service for ten seconds. A client that
// retries its upload would take out every node.
func TestNginx_RejectedUploadsCostNoOtherRequest(t *testing.T) {
	t.Parallel()
	const rounds = 10
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(receiver.Close)
	nodes := startTwoNodes(t)
	for _, c := range []struct {
		name, path, apiKey string
		status             int
	}{
		{"oversized batch", "/v1/batches", nginxAPIKey, http.StatusRequestEntityTooLarge},
		{"wrong API key", "/v1/notifications", "ntk_wrong", http.StatusUnauthorized},
		{"unknown path", "/v1/typo", nginxAPIKey, http.StatusNotFound},
		{"dashboard form without a session", "/pauses", "", http.StatusUnauthorized},
		{"dashboard asset", "/assets/typo", "", http.StatusNotFound},
	} {
		t.Run(c.name, func(t *testing.T) {
			proxy, errorLog := startNginx(t, nodes)
			upload := strings.Repeat(" ", 12<<20)
			for round := range rounds {
				// Two uploads in a row reach both nodes.
				for range nodes {
					if got := postWithKey(t, proxy+c.path, c.apiKey, upload); got != c.status {
						t.Errorf("round %d: the upload got %d, want %d", round, got, c.status)
					}
				}
				send := helloRequest(fmt.Sprint(c.path, "/", round), fmt.Sprintf(`{"webhook": %q}`, receiver.URL))
				if got := postWithKey(t, proxy+"/v1/notifications", nginxAPIKey, send); got != http.StatusAccepted {
					t.Errorf("round %d: another client's request got %d, want 202", round, got)
				}
			}
			// One dropped node fails no request, so only the log shows it.
			if logged, err := os.ReadFile(errorLog); err != nil || len(logged) > 0 {
				t.Errorf("got %v and these errors from nginx, want none:\n%s", err, logged)
			}
		})
	}
}

func postWithKey(t *testing.T, url, apiKey, body string) (status int) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Authorization", "Bearer "+apiKey)
	resp, err := testkit.Client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err != nil {
		t.Errorf("read the response from %s: %v", url, err)
	}
	return resp.StatusCode
}

const nodeConfig = `listen: {http: "127.0.0.1:0"}
ledger: %s
claims: %s
api_keys: [{name: shop, tenant: default, scopes: [send], sha256: %q}]
channels: {webhook: {out: {secrets: {default: [whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwTESTTESTTEST]}, allow_private: true}}}
`

// startTwoNodes starts two nodes that share Postgres and Redis, and returns their addresses.
func startTwoNodes(t *testing.T) (addrs [2]string) {
	t.Helper()
	dir := t.TempDir()
	ledger := servertest.SharedPostgres(t).Database(t)
	testkit.WriteFiles(t, dir, map[string]string{
		"notifier.yaml":                fmt.Sprintf(nodeConfig, ledger, servertest.NewRedis(t).URL(), testkit.HashKey(nginxAPIKey)),
		"policies/hello.yaml":          "order: claim_first\nchannels: [webhook]\ndata: {name: {required: true}}\n",
		"templates/hello/webhook.yaml": "body: {text: \"{{.name}}\"}\n",
	})
	for i := range addrs {
		url, _ := startServer(t, dir, testkit.Binary(t))
		addrs[i] = strings.TrimPrefix(url, "http://")
	}
	return addrs
}

// nginxConfig keeps nginx's defaults for proxying, except for the body size that the manual requires. The other settings
// run one process that writes only to its own directory.
const nginxConfig = `daemon off;
master_process off;
pid nginx.pid;
events {}
http {
  access_log off;
  client_body_temp_path body;
  proxy_temp_path proxy;
  fastcgi_temp_path fastcgi;
  scgi_temp_path scgi;
  uwsgi_temp_path uwsgi;
  %s
  server {
    listen %s;
    client_max_body_size 16m;
    %s
  }
}
`

// startNginx starts a load balancer for nodes, and returns its URL and the path of its error log.
func startNginx(t *testing.T, nodes [2]string) (url, errorLog string) {
	t.Helper()
	const balancer = `upstream nodes { server %s; server %s; }`
	return startNginxWith(t, fmt.Sprintf(balancer, nodes[0], nodes[1]), "location / { proxy_pass http://nodes; }")
}

// startNginxWith is like startNginx, but takes the directives for the blocks http and server.
func startNginxWith(t *testing.T, httpBlock, serverBlock string) (url, errorLog string) {
	t.Helper()
	dir := t.TempDir()
	addr := testkit.FreeAddress(t)
	errorLog = filepath.Join(dir, "error.log")
	config := fmt.Sprintf(nginxConfig, httpBlock, addr, serverBlock)
	if os.Geteuid() == 0 { // nginx would look up the group nobody, which Debian lacks
		config = "user root;\n" + config
	}
	testkit.WriteFiles(t, dir, map[string]string{"nginx.conf": config})
	startProgram(t, dir, installedPath(t, "nginx"), "-p", dir, "-c", "nginx.conf", "-e", errorLog, "-g", "error_log error.log;")
	testkit.Eventually(t, "nginx is listening", func() bool {
		conn, err := net.Dial("tcp", addr)
		return err == nil && conn.Close() == nil
	})
	return "http://" + addr, errorLog
}
