package delivery

// step names a place just before or after one stage of a delivery where the crash tests can stop
// the process. Every step must have a case in those tests.
type step string

const (
	acceptBefore    step = "accept.before"
	acceptAfter     step = "accept.after"
	leaseBefore     step = "lease.before"
	leaseAfter      step = "lease.after"
	admitBefore     step = "admit.before"
	admitAfter      step = "admit.after"
	claimBefore     step = "claim.before"
	claimAfter      step = "claim.after"
	routeBefore     step = "route.before"
	routeAfter      step = "route.after"
	capsBefore      step = "caps.before"
	capsAfter       step = "caps.after"
	permitBefore    step = "permit.before"
	permitAfter     step = "permit.after"
	callBefore      step = "call.before"
	callAfter       step = "call.after"
	completeBefore  step = "complete.before"
	completeAfter   step = "complete.after"
	tombstoneBefore step = "tombstone.before"
	tombstoneAfter  step = "tombstone.after"
	advanceBefore   step = "advance.before"
	advanceAfter    step = "advance.after"
)
