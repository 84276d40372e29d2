package initial

import (
	"fmt"

	"github.com/notifier/notifier/internal/server/config"
)

const keysFile = `# The server accepts these API keys, and those under api_keys in notifier.yaml.
# "notifier keys add" and "notifier keys remove" edit this file.
api_keys:
  - {name: admin, tenant: default, scopes: [send, read, operate, events, metrics, support, export], sha256: %q}
`

// APIKeyFiles returns the files that give a project its first API key, which has every scope.
func APIKeyFiles(key, hash string) []File {
	return []File{
		{Name: config.LocalKeyFileName, Content: []byte(key + "\n"), Secret: true},
		{Name: config.KeysFileName, Content: fmt.Appendf(nil, keysFile, hash)},
	}
}
