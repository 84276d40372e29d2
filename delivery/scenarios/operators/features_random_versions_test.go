package operators

import (
	"fmt"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit/deliverytest"
)

// mixEntity is the entity of every versioned case. Each case has its own recipient.
const mixEntity = "booking"

// submitVersionedCases submits notifications with version 2. Some follow a cancellation, which stops them unless its
// version is 1.
func (m *featureMix) submitVersionedCases() (cases []*mixCase) {
	for i := range 33 {
		p := m.randomCase(len(m.plots))
		p.fixes = false
		p.version = 2
		if earlier := int64(i % 6); earlier >= 1 && earlier <= 3 {
			m.acceptCancellation(p, earlier)
			p.cancelled = earlier >= p.version
		}
		if p.cancelled {
			p.forbidden = append(p.forbidden, func(mixRequest) string { return "an earlier cancellation" })
		}
		m.submit(p)
		cases = append(cases, p)
	}
	return cases
}

func (m *featureMix) acceptCancellation(p *mixCase, version int64) {
	req := deliverytest.NewRequest(p.typ, fmt.Sprintf("%s/cancel/%d", p.key, version))
	m.Accept(notifier.Request{Tenant: req.Tenant, Key: req.Key, Type: p.typ, Recipient: p.key, Entity: mixEntity, Version: version, Cancel: true})
}

// cancelVersion cancels p with its own or the next version.
func (m *featureMix) cancelVersion(p *mixCase) {
	m.acceptCancellation(p, p.version+m.rand.Int64N(2))
	p.cancelled = true
	m.forbidRequests(p, "a cancellation of its version", func(mixRequest) bool { return false })
}
