// Package initial generates the files of a new installation: the configuration, policies and
// templates. The init command, the demo and the benchmark use it.
package initial

import (
	"bytes"
	"crypto/rand"
	"embed"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"text/template"

	"github.com/notifier/notifier/channels/simulate"
)

//go:embed notifier.yaml simulated.yaml
var configurations embed.FS

// The HTTP and gRPC listen addresses in the generated configurations.
const (
	HTTPAddress = "127.0.0.1:8080"
	GRPCAddress = "127.0.0.1:8090"
)

// Addresses holds the simulator's listeners as host:port. HTTP serves Web Push, SMS and webhooks, and FCM also
// serves Expo.
type Addresses struct{ APNs, FCM, SMTP, HTTP string }

type settings struct {
	simulate.Files
	APNsAddr, FCMAddr, SMTPAddr, HTTPAddr string
}

// Configuration returns a configuration with placeholder accounts. It refers to the file of WebhookSecret.
func Configuration() ([]byte, error) { return configurations.ReadFile("notifier.yaml") }

// WebhookSecret returns a file with a new secret for signing webhooks.
func WebhookSecret() File {
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	secret := "whsec_" + base64.StdEncoding.EncodeToString(key)
	return File{Name: "webhook.secret", Content: []byte(secret + "\n"), Secret: true}
}

// SimulatedConfiguration returns a configuration for dir in which every channel uses the simulator.
// It creates any missing keys and certificates in dir.
func SimulatedConfiguration(dir string, at Addresses) ([]byte, error) {
	if err := checkNoCredentialsOverwritten(dir); err != nil {
		return nil, err
	}
	files, err := simulate.Init(dir, simulate.Config{Dir: dir})
	if err != nil {
		return nil, fmt.Errorf("generate the simulator's key files in %s: %w", dir, err)
	}
	files.APNsKeyFile, files.CAFile = filepath.Base(files.APNsKeyFile), filepath.Base(files.CAFile)
	files.FCMCredentialsFile = filepath.Base(files.FCMCredentialsFile)
	return renderSimulated(&settings{Files: files, APNsAddr: at.APNs, FCMAddr: at.FCM, SMTPAddr: at.SMTP, HTTPAddr: at.HTTP})
}

// checkNoCredentialsOverwritten returns an error if setting up the simulator in dir would
// overwrite a file, such as a real APNs key.
func checkNoCredentialsOverwritten(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "simulate.json")); err == nil {
		return nil // already set up, so the simulator reuses its files
	}
	return RefuseExisting(dir, []File{
		{Name: "AuthKey.p8"}, {Name: "service-account.json"}, {Name: "ca.pem"}, {Name: "server.pem"}, {Name: "server-key.pem"},
	})
}

func renderSimulated(s *settings) ([]byte, error) {
	t, err := template.ParseFS(configurations, "simulated.yaml")
	if err != nil {
		return nil, fmt.Errorf("read the configuration to copy: %w", err)
	}
	var b bytes.Buffer
	if err := t.Execute(&b, s); err != nil {
		return nil, fmt.Errorf("fill in the configuration: %w", err)
	}
	return b.Bytes(), nil
}
