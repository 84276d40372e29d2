package request

import (
	"cmp"
	"crypto/sha256"
	"strings"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

// maxEntity is the length limit of an entity, in bytes.
const maxEntity = 255

// VersionRange describes the valid values of a request's version.
const VersionRange = "must be an integer between 1 and 9223372036854775807"

// checkEntity validates entity and version, which must be set together, and a cancellation of them.
func checkEntity(req *notifier.Request) error {
	if err := checkCancellation(req); err != nil {
		return err
	}
	if req.Entity == "" && req.Version == 0 {
		return nil
	}
	switch problem := TextProblem(req.Entity, maxEntity); {
	case problem != "":
		return invalidField("entity", problem)
	case req.Version < 0:
		return invalidField("version", VersionRange)
	case req.Version == 0:
		return invalidField("version", "version is required with entity and "+VersionRange)
	case strings.TrimSpace(req.Entity) == "":
		return invalidField("entity", "entity is required with version and must not be blank; use your application's id for the object, such as order-42")
	}
	return nil
}

// entityDigest identifies the notifications whose versions are compared. The ledger
// stores it, so it must be stable across releases.
func entityDigest(p *policy.Policy, req *notifier.Request) [32]byte {
	return sha256.Sum256([]byte(notifier.Child(req.Tenant, cmp.Or(p.Sequence, p.Type), req.Recipient, req.Entity)))
}
