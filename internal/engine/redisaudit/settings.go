package redisaudit

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/notifier/notifier/redisscript"
)

// The settings whose warnings can be suppressed, because a managed Redis may not allow changing or reading
// them.
const (
	SettingInfo       = "info"
	SettingEviction   = "maxmemory-policy"
	SettingAppendOnly = "appendonly"
)

// Settings returns the names that Accept supports.
func Settings() []string { return []string{SettingAppendOnly, SettingEviction, SettingInfo} }

// Accept suppresses warnings about the given settings. Call it before using the Audit.
func (a *Audit) Accept(settings ...string) { a.accepted = append(a.accepted, settings...) }

func (a *Audit) isAccepted(setting string) bool { return slices.Contains(a.accepted, setting) }

// acceptHint explains how to suppress the warning about a setting.
func acceptHint(setting string) string {
	return fmt.Sprintf("; if you cannot change this, accept the risk in notifier.yaml: accepted_settings: [%s]", setting)
}

// minVersion is the first major version with PEXPIREAT GT, which the frequency caps need.
const minVersion = 7

// checkModeRoleAndVersion reports a server whose mode, role or version is unsuitable.
func (a *Audit) checkModeRoleAndVersion(info map[string]string) (faults []string) {
	_, cluster := a.client.(*redis.ClusterClient)
	switch {
	case info["redis_mode"] == "sentinel":
		return []string{"the Redis server is a sentinel and cannot store claims: set claims in notifier.yaml to redis+sentinel://host:26379/NAME, or rediss+sentinel:// for TLS, where NAME is the primary's name"}
	case !cluster && (info["redis_mode"] == "cluster" || info["cluster_enabled"] == "1"):
		faults = append(faults, "the Redis server is a cluster node and rejects other nodes' keys (MOVED): set claims in notifier.yaml to redis+cluster://HOST:PORT, or rediss+cluster:// for TLS")
	case info["role"] != "" && info["role"] != "master":
		return []string{"the Redis server is a read-only replica: point the URL at its primary or at the sentinels"}
	}
	version := info["redis_version"]
	major, _, _ := strings.Cut(version, ".")
	if n, err := strconv.Atoi(major); err == nil && n < minVersion {
		faults = append(faults, fmt.Sprintf("the Redis server version is %s, but frequency caps need %d or later, so recipients may get too many messages; upgrade Redis", version, minVersion))
	}
	return faults
}

// checkSettings reports the unsafe settings in a server's INFO fields.
func (a *Audit) checkSettings(info map[string]string) (faults []string) {
	add := func(setting, fault string) {
		if !a.isAccepted(setting) {
			faults = append(faults, fault+acceptHint(setting))
		}
	}
	switch policy := info["maxmemory_policy"]; policy {
	case "noeviction":
	case "":
		add(SettingEviction, "the Redis server does not report maxmemory-policy: unless it is noeviction, claims and caps are evicted when memory is low")
	default:
		add(SettingEviction, fmt.Sprintf("maxmemory-policy is %s: claims and caps are evicted when memory is low; set noeviction", policy))
	}
	switch {
	case info["aof_enabled"] == "":
		add(SettingAppendOnly, "the Redis server does not report whether appendonly is on: without it, a restart loses claims and caps")
	case info["aof_enabled"] != "1":
		add(SettingAppendOnly, "appendonly is not on: a restart loses claims and caps; set appendonly yes")
	case info["aof_last_write_status"] == "err":
		faults = append(faults, "the last write to the append-only file failed: check the Redis server's disk")
	}
	return faults
}

// explainWrongScheme returns advice if err shows that the URL's scheme does not match the kind of server, and
// "" otherwise.
func (a *Audit) explainWrongScheme(err error) string {
	_, cluster := a.client.(*redis.ClusterClient)
	switch {
	case !redisscript.Refuses(err):
		return ""
	case cluster:
		return "the Redis server is not a cluster or does not allow listing its nodes: for a single server, set claims in notifier.yaml to redis://HOST:PORT, or rediss:// for TLS"
	case errors.Is(err, redis.Nil):
		return "the sentinels do not monitor the primary named in the URL: check the name with SENTINEL MASTERS"
	case strings.Contains(err.Error(), "all sentinels"): // go-redis has no type for this error
		return "the hosts in the URL are not sentinels: for a single server, set claims in notifier.yaml to redis://HOST:PORT, or rediss:// for TLS"
	}
	return ""
}

// parseInfo parses the "name:value" lines of an INFO reply.
func parseInfo(text string) map[string]string {
	info := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			info[name] = value
		}
	}
	return info
}

// parseHello parses a HELLO reply into the corresponding INFO fields.
func parseHello(greeting any) map[string]string {
	fields := map[any]any{}
	switch g := greeting.(type) {
	case map[any]any:
		fields = g
	case []any: // RESP2
		for i := 0; i+1 < len(g); i += 2 {
			fields[g[i]] = g[i+1]
		}
	}
	info := map[string]string{}
	for name, as := range map[string]string{"version": "redis_version", "mode": "redis_mode", "role": "role"} {
		info[as], _ = fields[name].(string)
	}
	return info
}
