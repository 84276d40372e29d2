package manual

import (
	"fmt"

	"github.com/notifier/notifier/internal/testkit"
)

// tenantKeysConfig returns an api_keys setting. Each tenant has a confined key, "key-of-TENANT". The tenant "default" has
// the operator's key, "everyday-key", which is not confined.
func tenantKeysConfig(tenants ...string) string {
	const entry = "  - {name: %[1]s, tenant: %[1]s, scopes: [send, read, operate], tenant_only: %t, sha256: %q}\n"
	config := "api_keys:\n" + fmt.Sprintf(entry, "default", false, testkit.HashKey("everyday-key"))
	for _, tenant := range tenants {
		config += fmt.Sprintf(entry, tenant, true, testkit.HashKey("key-of-"+tenant))
	}
	return config
}
