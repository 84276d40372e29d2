package channels

// FailoverConfig names the account that sends an email or SMS account's deliveries during an outage.
type FailoverConfig struct {
	// To is the name of another account of the same channel.
	To string `yaml:"to"`
	// Force diverts the deliveries even if the provider appears to work.
	Force bool `yaml:"force"`
}

// CallChecker is implemented by a Channel that cannot send every message of its kind. A backup
// account gets only the deliveries that pass this check and that of [AddressChecker].
type CallChecker interface {
	// CheckCall returns an error if the provider would reject the message or omit part of it.
	// It performs no I/O. c.Guard is nil.
	CheckCall(c *Call) error
}
