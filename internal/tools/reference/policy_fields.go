package main

import (
	"cmp"
	"fmt"
	"io/fs"
	"strings"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/provider/channeltable"
	"github.com/notifier/notifier/policy"
)

func policyFieldsPage(fs.FS) (*page, error) {
	fields, err := fileFields("policy")
	if err != nil {
		return nil, err
	}
	inherited, err := fileFields("defaults")
	if err != nil {
		return nil, err
	}
	defaults, err := policyDefaults()
	if err != nil {
		return nil, err
	}
	if err := fields.setDefaults(defaults); err != nil {
		return nil, err
	}
	notInherited, _ := fields.split(func(f field) bool { return inherited.index(f.path) < 0 && !strings.Contains(f.path, ".") })
	channelsDoc, channels := fields.cut("channels")
	dataDoc, data := fields.cut("data")
	capsDoc, caps := fields.cut("caps")
	retryDoc, retry := fields.cut("retry")
	quietDoc, quiet := fields.cut("quiet_hours")

	p := newPage("policy-fields.md", "Policy fields", "internal/tools/schema/policy.go")
	p.text("These are the fields of `policies/TYPE.yaml`. [Policies](policies.md) shows how to use them. " +
		"A field is a string unless its type is shown, and a boolean is `false` unless you set it.")
	p.text("`policies/_defaults.yaml` can change the default of every field except " + code(notInherited.paths()...) + ". " +
		"`notifier policy show TYPE` prints the values in effect.")
	p.fields(fields.withoutGroups())
	p.fieldSection(2, "Channels", "Required. "+channelsDoc, channels)
	p.fieldSection(2, "Data", dataDoc, data)
	p.fieldSection(2, "Caps", capsDoc, caps)
	p.fieldSection(2, "Retry", retryDoc, retry)
	p.fieldSection(2, "Quiet hours", quietDoc, quiet)
	return p, nil
}

// policyDefaults returns the values that the loader gives to the fields that a policy omits.
func policyDefaults() (map[string]string, error) {
	set, problems := policy.Load(fstest.MapFS{
		"once.yaml":  {Data: []byte("{order: claim_first, channels: [email], caps: [{name: a, limit: 1, window: 1h}]}")},
		"again.yaml": {Data: []byte("{order: send_first, channels: [email], expires_after: 1h}")},
	}, ".")
	for _, problem := range problems {
		if !problem.Warning {
			return nil, fmt.Errorf("load the minimal policies: %s", problem)
		}
	}
	once, again := set.Policy("once"), set.Policy("again")
	byOrder := func(value func(*policy.Policy) string) string {
		if value(once) == value(again) {
			return value(once)
		}
		return value(once) + " with `claim_first`, " + value(again) + " with `send_first`"
	}
	return map[string]string{
		"route":                   defaultValue(once.Route),
		"lease":                   defaultValue(once.Lease),
		"dedupe_window":           defaultValue(once.DedupeWindow),
		"expires_after":           defaultValue(once.ExpiresAfter),
		"tombstone":               defaultValue(once.Tombstone),
		"priority":                defaultValue(once.Priority),
		"unknown":                 byOrder(func(p *policy.Policy) string { return defaultValue(p.Unknown) }),
		"redis_down":              byOrder(func(p *policy.Policy) string { return defaultValue(p.RedisDown) }),
		"resend":                  byOrder(func(p *policy.Policy) string { return defaultValue(p.Resend) }),
		"channels[].send_timeout": sendTimeouts(),
		"caps[].scope":            defaultValue(cmp.Or(once.Caps[0].Scope, "recipient")), // ScopeRecipient is empty
		"caps[].then":             defaultValue(once.Caps[0].Then),
		"retry.initial":           defaultValue(once.Retry.Initial),
		"retry.factor":            defaultValue(once.Retry.Factor),
		"retry.max":               defaultValue(once.Retry.Max),
		"retry.max_attempts":      byOrder(func(p *policy.Policy) string { return limitValue(request.ChannelRetries(p)[0].MaxAttempts) }),
		"retry.max_unknown":       limitValue(request.ChannelRetries(again)[0].MaxUnknown),
	}, nil
}

// sendTimeouts lists each default timeout with the channels that have it.
func sendTimeouts() string {
	var timeouts []string
	channels := map[string][]string{}
	for _, channel := range notifier.AllChannels() {
		timeout := defaultValue(channeltable.Rows[channel].SendTimeout)
		if channels[timeout] == nil {
			timeouts = append(timeouts, timeout)
		}
		channels[timeout] = append(channels[timeout], string(channel))
	}
	for i, timeout := range timeouts {
		timeouts[i] += " for " + code(channels[timeout]...)
	}
	return strings.Join(timeouts, "; ")
}
