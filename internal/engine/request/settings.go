package request

import (
	"cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/policy"
)

// Setting is the effective value of a policy field.
type Setting struct {
	// Path is the field's location in the policy file, as Policy.Source takes it.
	Path []any
	// Value has the type of the field in policy.Policy.
	Value any
}

// Settings lists the settings that "policy show" and the dashboard display.
func Settings(p *policy.Policy) []Setting {
	at := func(path ...any) []any { return path }
	return []Setting{
		{at("order"), p.Order},
		{at("description"), p.Description},
		{at("route"), p.Route},
		{at("channels"), p.Channels},
		{at("data"), p.Data},
		{at("sequence"), cmp.Or(p.Sequence, p.Type)},
		{at("expires_after"), p.ExpiresAfter},
		{at("dedupe_window"), p.DedupeWindow},
		{at("unknown"), p.Unknown},
		{at("redis_down"), p.RedisDown},
		{at("lease"), p.Lease},
		{at("tombstone"), p.Tombstone},
		{at("sign_in"), p.SignIn},
		{at("priority"), p.Priority},
		{at("unsubscribe"), p.Unsubscribe},
		{at("ignore_complaints"), p.IgnoreComplaints},
		{at("ignore_unsubscribes"), p.IgnoreUnsubscribes},
		{at("renamed_from"), p.RenamedFrom},
		{at("resend"), p.Resend},
		{at("attachments", "max_bytes"), p.Attachments.MaxBytes},
		{at("attachments", "required"), p.Attachments.Required},
		{at("require_entity"), p.RequireEntity},
		{at("retry"), p.Retry},
		{at("caps"), p.Caps},
		{at("quiet_hours"), p.QuietHours},
	}
}

// ChannelRetry holds the effective retry settings of one entry in a policy's channels. A limit of zero means none.
type ChannelRetry struct {
	// Name is the channel, followed by the account if the policy lists the channel more than once.
	Name string
	notifier.Retry
}

// ChannelRetries returns the retry settings of each of p's channels, for a request that has an address for all of them.
func ChannelRetries(p *policy.Policy) []ChannelRetry {
	entries := map[notifier.Channel]int{}
	for _, c := range p.Channels {
		entries[c.Channel]++
	}
	var all []ChannelRetry
	for _, c := range p.Channels {
		r := ChannelRetry{Name: string(c.Channel), Retry: p.RetryFor(c.Channel)}
		if entries[c.Channel] > 1 {
			r.Name += "." + c.Account
		}
		if c.GiveUpAfter == 0 {
			r.Retry = p.LastHopRetryFor(c.Channel)
		}
		all = append(all, r)
	}
	return all
}
