package notifier

import "time"

// CapQuery selects frequency cap counters.
type CapQuery struct {
	Tenant string
	// Recipient selects a recipient's counters. If it is empty, the query selects those of the tenant
	// and of the countries that have a send.
	Recipient string
	// Type, if set, selects only the caps of that notification type.
	Type string
	// Types, if not empty, restricts the result to types that match one of these
	// path.Match patterns.
	Types []string
	// Data holds template variable values that select a counter. For example, a cap that
	// counts messages per order needs the order's ID.
	Data map[string]string
}

// CapUsage is the API representation of one frequency cap counter.
type CapUsage struct {
	Name string `json:"name"`
	// Types and Channels list the notification types and channels that share the counter.
	Types    []string  `json:"types"`
	Channels []Channel `json:"channels"`
	Per      []string  `json:"per"`
	Limit    int       `json:"limit"`
	// Window is a duration in the format of time.Duration.String.
	Window string  `json:"window"`
	Then   CapRule `json:"then"`
	// Country is the ISO code of a counter with ScopeCountry, or "001" for non-geographic numbers.
	Scope   CapScope `json:"scope,omitempty"`
	Country string   `json:"country,omitempty"`
	// Count is the number of messages in the cap's current window. It is nil if the query lacks
	// a variable that is needed to select the counter; see Missing.
	Count *int `json:"count,omitempty"`
	// FreesAt is when the remaining allowance next grows, because earlier sends
	// leave the cap's window. It is zero if no sends are counted.
	FreesAt time.Time `json:"frees_at,omitzero"`
	// RetryCount and RetryLimit describe the cap's retry counter; see [Cap.RetryCounter]. RetryLimit is zero if no
	// type uses it. RetryCount is nil then, and whenever Count is.
	RetryCount *int `json:"retry_count,omitempty"`
	RetryLimit int  `json:"retry_limit,omitempty"`
	// Missing lists the template variables that are needed to select the counter but that
	// the query did not supply.
	Missing []string `json:"missing,omitempty"`
}
