package deliverytest

import (
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

// QuietOutage describes a fault of an SMS account that has the default limits and little traffic.
type QuietOutage struct {
	Phases  []FaultPhase
	Traffic []MessageStream
	// Policies, if set, replaces QuietPolicies.
	Policies map[string]string
	// Nodes defaults to one. The first node accepts all messages, unless Spread is true.
	Nodes  int
	Spread bool
	// OutlastsHold is true if the fault lasts longer than a retry can be held.
	OutlastsHold bool
	// LastNodeOnly restricts the fault to the last node.
	LastNodeOnly bool
	// HasBackup gives the account a backup, whose faults are BackupPhases. BreakerAfter, if set, then replaces the
	// primary's default breaker.after of one.
	HasBackup    bool
	BackupPhases []FaultPhase
	BreakerAfter int
	// Restarts lists when the first node is replaced.
	Restarts     []time.Duration
	MaxInFlight  int
	MaxPerSecond float64
	// ProbeInterval, if set, replaces the default breaker.probe.
	ProbeInterval time.Duration
	// IgnoresKeys is true if the providers have no key window.
	IgnoresKeys bool
	// KeyWindow, if set, replaces QuietKeyWindow.
	KeyWindow time.Duration
	// ListedAfter is how long the provider's lookups take to find a message.
	ListedAfter time.Duration
	Seed        uint64
	// Check, if set, gives the primary a live check. Its argument is the result that a send would have.
	Check func(send channels.Result) channels.Result
}

// FaultPhase lasts from the end of the previous phase. Times are offsets from the start of the run.
type FaultPhase struct {
	Until  time.Duration
	Result channels.Result
	// Percent is the share of requests that fail. Zero means all.
	Percent int
	// Times, if set, ends the phase after that many failures.
	Times int
	// Arrives is true if the failed requests reach their recipients.
	Arrives bool
}

func (f *FaultPhase) countFailure() {
	if f.Times == 0 {
		return
	}
	f.Times--
	if f.Times == 0 {
		f.Until = 0
	}
}

// MessageStream accepts Count messages at From, and again at intervals of Every before Until. A suffix of the name
// after "/" only groups the results, and the rest is the type.
type MessageStream struct {
	Name               string
	Count              int
	From, Until, Every time.Duration
}

// FailFor returns a fault in which every request has the given result until d has passed.
func FailFor(d time.Duration, result channels.Result) []FaultPhase {
	return []FaultPhase{{Until: d, Result: result}}
}

// SendAt returns a stream that accepts count messages at once.
func SendAt(name string, at time.Duration, count int) MessageStream {
	return MessageStream{Name: name, Count: count, From: at}
}

// SendEvery returns a stream that accepts one message at each interval.
func SendEvery(name string, every, from, until time.Duration) MessageStream {
	return MessageStream{Name: name, Count: 1, From: from, Until: until, Every: every}
}

// QuietPolicies returns the message types. Virtual time starts at midnight UTC.
func QuietPolicies(t *testing.T) map[string]string {
	const (
		data       = "data: {n: {required: true}}\n"
		sms        = data + "channels: [{channel: sms, account: main}]\n"
		sendFirst  = sms + "order: send_first\nexpires_after: 24h\n"
		claimFirst = sms + "order: claim_first\n"
		fiveTries  = sendFirst + "retry: {max_unknown: 5}\n"
	)
	return map[string]string{
		"alert":              sendFirst,
		"broken":             sendFirst,                                                               // the provider fails every request for it
		"broken_push":        sms + "order: send_first\nexpires_after: 6m\nretry: {max_unknown: 5}\n", // likewise
		"broken_for_an_hour": sms + "order: send_first\nexpires_after: 1h\n",                          // likewise
		"capped":             fiveTries + "caps: [{name: hourly, per: [recipient], limit: 3, window: 1h}]\n",
		"capped_briefly":     fiveTries + "caps: [{name: brief, per: [recipient], limit: 3, window: 1m}]\n",
		"three_attempts":     sendFirst + "retry: {max_unknown: 5, max_attempts: 3}\n",
		"two_attempts":       sendFirst + "retry: {max_unknown: 2}\n",
		"looked_up":          sms + "order: send_first\nexpires_after: 6h\nunknown: lookup\n",
		"daytime":            sms + "order: send_first\nexpires_after: 6h\nquiet_hours: {from: \"00:10\", to: \"10:00\", zone: UTC}\n",
		"keyed":              data + "channels: [email]\norder: send_first\nexpires_after: 24h\nunknown: resend_keyed\nretry: {max_unknown: 3}\n",
		"routed":             data + "order: send_first\nexpires_after: 24h\nroute: first\nchannels: [{channel: sms, account: main, give_up_after: 30m}, apns]\n",
		"code":               sms + ExampleTiming(t, "login_code"),
		"brief_code":         sms + "order: send_first\npriority: high\nexpires_after: 30s\n",
		"reset":              sms + "order: send_first\npriority: high\nexpires_after: 30m\n",
		"cooldown_code":      sms + "order: send_first\npriority: high\nexpires_after: 3m\ncaps: [{name: cooldown, per: [recipient], limit: 1, window: 5m}]\n",
		"single_try":         sendFirst + "retry: {max_attempts: 1}\n",
		"four_attempts":      sms + "order: send_first\nexpires_after: 8m\nretry: {max_unknown: 4, initial: 1s, factor: 2}\n",
		"no_retry":           sendFirst + "unknown: stop\n",
		"reminder":           claimFirst + "expires_after: 24h\n",
		"short_reminder":     claimFirst + "expires_after: 2m\n",
		"day_reminder":       claimFirst + "expires_after: 6h\nquiet_hours: {from: \"00:10\", to: \"10:00\", zone: UTC}\n",
		"urgent":             claimFirst + "expires_after: 1h\npriority: high\n",
	}
}

// FailsWithSends is a live check that fails whenever a send would.
func FailsWithSends(send channels.Result) channels.Result { return send }

// AlwaysReturns returns a live check whose result does not depend on the fault.
func AlwaysReturns(res channels.Result) func(channels.Result) channels.Result {
	return func(channels.Result) channels.Result { return res }
}

// CheckPassed is the result of a live check that finds no outage.
var CheckPassed = channels.Result{Outcome: notifier.OutcomeSent}
