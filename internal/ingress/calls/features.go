package calls

// Backend has every optional capability of a Reader, Waiter, Canceller and Suppressor. The server asserts it at compile
// time, so that a changed method cannot disable a feature.
type Backend interface {
	policyReader
	accountChecker
	capReader
	dryRunner
	eventReader
	rejectionRecorder
	FormerHome
	batchReader
	resultWaiter
	forgetter
	resender
	usageReader
	importer
	suppressionSearcher
}

// features holds the optional capabilities of a Config's dependencies. Those that they lack are nil.
type features struct {
	policies     policyReader
	accounts     accountChecker
	caps         capReader
	dryRunner    dryRunner
	events       eventReader
	rejections   rejectionRecorder
	formerHome   FormerHome
	batchReader  batchReader
	resultWaiter resultWaiter
	forgetter    forgetter
	resender     resender
	usage        usageReader
	importer     importer
	suppressions suppressionSearcher
	explainer    Explainer
}

func resolveFeatures(cfg *Config) (f features) {
	f.policies, _ = cfg.Reader.(policyReader)
	f.accounts, _ = cfg.Reader.(accountChecker)
	f.caps, _ = cfg.Reader.(capReader)
	f.dryRunner, _ = cfg.Reader.(dryRunner)
	f.events, _ = cfg.Reader.(eventReader)
	f.rejections, _ = cfg.Reader.(rejectionRecorder)
	f.formerHome, _ = cfg.Reader.(FormerHome)
	f.batchReader, _ = cfg.Reader.(batchReader)
	f.resender, _ = cfg.Reader.(resender)
	f.usage, _ = cfg.Reader.(usageReader)
	f.resultWaiter, _ = cfg.Waiter.(resultWaiter)
	f.forgetter, _ = cfg.Canceller.(forgetter)
	f.importer, _ = cfg.Suppressor.(importer)
	f.suppressions, _ = cfg.Suppressor.(suppressionSearcher)
	f.explainer, _ = cfg.Health.(Explainer)
	return f
}
