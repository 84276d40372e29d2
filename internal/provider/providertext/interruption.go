package providertext

import "github.com/notifier/notifier/internal/text/lazyregexp"

var interruptedText = lazyregexp.New(`(?i)abort|interrupt|request\W?(?:was )?cancel|time[d _-]*out|deadline|` +
	`internal[ _]?(?:server|service|error|failure)|(?:server|system|unexpected|unknown)[ _]?(?:error|failure|problem)`)

// ReportsInterruption reports whether an HTTP error's text shows that the request ended at an unknown point. The provider
// may then have sent the message despite a 4xx status. An example is AWS's RequestAbortedException, which has status 400.
func ReportsInterruption(text string) bool { return interruptedText.MatchString(text) }
