package redisscript

import (
	"errors"
	"fmt"
)

// callsPerGroup limits how long one script execution blocks other Redis clients.
const callsPerGroup = 32

// group is one command in a pipeline. It serves one call, or several calls of the same script.
type group []*call

// errGroupFailed reports that a script failed while serving several calls. Some of them may have been
// executed, and each must be retried alone.
var errGroupFailed = errors.New("the script failed for one call in a batch")

// groupCalls combines the calls that can share one script execution. Groups are ordered by their first call.
func (r *Runner) groupCalls(batch []*call) []group {
	type kind struct {
		script     *Script
		withSource bool
	}
	groups := make([]group, 0, len(batch))
	open := map[kind]int{}
	for _, c := range batch {
		if !c.script.together || c.mode.alone || r.cluster != nil {
			groups = append(groups, group{c})
			continue
		}
		k := kind{c.script, c.mode.withSource}
		if i, ok := open[k]; ok && len(groups[i]) < callsPerGroup {
			groups[i] = append(groups[i], c)
			continue
		}
		open[k] = len(groups)
		groups = append(groups, group{c})
	}
	return groups
}

// commandArgs returns the group's command: the script, then the keys of all calls, then their arguments. The
// script is sent as a digest unless the server has to load its source.
func (g group) commandArgs() []any {
	script, keys, args := g[0].script, 0, 0
	for _, c := range g {
		keys, args = keys+len(c.keys), args+len(c.args)
	}
	cmd := make([]any, 0, 3+keys+args)
	switch {
	case script.digest == "":
		cmd = append(cmd, script.name)
	case g[0].mode.withSource:
		cmd = append(cmd, "eval", script.source, keys)
	default:
		cmd = append(cmd, "evalsha", script.digest, keys)
	}
	for _, c := range g {
		for _, k := range c.keys {
			cmd = append(cmd, k)
		}
	}
	for _, c := range g {
		cmd = append(cmd, c.args...)
	}
	return cmd
}

// distributeResult gives each call its part of the result.
func (g group) distributeResult(a result) {
	if !g[0].script.together {
		g[0].setResult(a)
		return
	}
	parts, ok := a.value.([]any)
	switch {
	case a.err != nil && len(g) > 1 && !isRetryable(a.err) && !isUnknownScript(a.err):
		a.err = errGroupFailed
	case a.err == nil && (!ok || len(parts) != len(g)):
		a.err = fmt.Errorf("unexpected reply from script %s for %d calls: %v", g[0].script.name, len(g), a.value)
	}
	for i, c := range g {
		if a.err != nil {
			c.setResult(result{err: a.err})
			continue
		}
		c.setResult(result{value: parts[i]})
	}
}
