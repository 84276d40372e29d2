//go:build interop

// Package kubernetes tests the Helm chart on a real API server, scheduler and controller manager.
// The kubelets are simulated, so no container runs. "make kubernetes" installs the programs.
package kubernetes

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/servertest"
)

const nodeCount = 3

// cluster is a control plane on loopback.
type cluster struct {
	dir, url, token string
	client          *http.Client
	// outages holds the namespaces in which no pod is ready and no job ends.
	outages sync.Map
}

func startCluster(t *testing.T) *cluster {
	api, etcd, peer := testkit.FreeAddress(t), "http://"+testkit.FreeAddress(t), "http://"+testkit.FreeAddress(t)
	c := &cluster{dir: t.TempDir(), url: "https://" + api, token: rand.Text()}
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	testkit.WriteFiles(t, c.dir, map[string]string{
		"tokens.csv":  c.token + ",admin,admin,system:masters\n",
		"account.key": string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})),
		"kubeconfig": fmt.Sprintf(`{apiVersion: v1, kind: Config, current-context: test, contexts: [{name: test, context: {cluster: test, user: admin}}],
  clusters: [{name: test, cluster: {server: %q, certificate-authority: apiserver.crt}}], users: [{name: admin, user: {token: %q}}]}`, c.url, c.token),
	})
	c.start(t, "etcd", "--data-dir=etcd", "--listen-client-urls="+etcd, "--advertise-client-urls="+etcd,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=default="+peer)
	host, port, _ := net.SplitHostPort(api) // the address is valid
	// Without the node controller, nothing would remove the taint of a new node.
	c.start(t, "kube-apiserver", "--etcd-servers="+etcd, "--bind-address="+host, "--advertise-address="+host, "--secure-port="+port, "--cert-dir=.",
		"--token-auth-file=tokens.csv", "--authorization-mode=RBAC", "--service-account-issuer="+c.url, "--service-account-key-file=account.key",
		"--service-account-signing-key-file=account.key", "--service-cluster-ip-range=10.0.0.0/24", "--endpoint-reconciler-type=none",
		"--disable-admission-plugins=TaintNodesByCondition")
	testkit.Eventually(t, "the API server is ready", func() bool {
		roots := x509.NewCertPool()
		if certs, err := os.ReadFile(filepath.Join(c.dir, "apiserver.crt")); err != nil || !roots.AppendCertsFromPEM(certs) {
			return false
		}
		c.client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}, Timeout: testkit.Timeout}
		defer c.client.CloseIdleConnections()
		_, err := c.request(http.MethodGet, "/readyz", "")
		return err == nil
	})
	c.start(t, "kube-scheduler", "--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false")
	c.start(t, "kube-controller-manager", "--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false",
		"--controllers=deployment,replicaset,statefulset,job,ttl-after-finished,disruption,garbagecollector,serviceaccount,persistentvolume-binder")
	c.startKubelets(t)
	return c
}

// command returns a command that can reach only this cluster.
func (c *cluster) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + c.dir, "KUBECONFIG=" + filepath.Join(c.dir, "kubeconfig")}
	return cmd
}

// start runs a server until the test ends. The end of its output is logged if the test fails.
func (c *cluster) start(t *testing.T, name string, args ...string) {
	t.Helper()
	var out strings.Builder
	cmd := c.command(name, args...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = c.dir, &out, &out
	if err := servertest.Start(cmd); err != nil {
		t.Fatalf("%v: run make kubernetes, which installs it", err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
		if t.Failed() {
			t.Logf("%s:\n%s", name, out.String()[max(0, out.Len()-1000):])
		}
	})
}

// request calls the API server. A status other than 2xx is an error.
func (c *cluster) request(method, path, body string) ([]byte, error) {
	req, err := http.NewRequest(method, c.url+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+c.token)
	req.Header.Set("Content-Type", "application/json")
	if method == http.MethodPatch {
		req.Header.Set("Content-Type", "application/strategic-merge-patch+json")
	}
	res, err := c.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %s", method, path, res.Status, text)
	}
	return text, err
}
