package config

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/text/strictyaml"
)

func TestLoad_LiveActivity(t *testing.T) {
	t.Parallel()
	const (
		update = "live_activity:\n  event: update\n  content-state: {status: 'Order {{.id}}', none: ''}\n"
		start  = "live_activity:\n  event: start\n  content-state: {}\n  attributes-type: Order\n  attributes: {id: '{{.id}}'}\n"
		alert  = "title: Order {{.id}}\n"
	)
	withProps := func(props string) string {
		return "live_activity:\n  event: update\n  content-state: {name: Order, props: '" + props + "'}\n"
	}
	for name, tc := range map[string]struct {
		policy, apns string
		dropsOverCap bool
		other        map[string]string
		want         string
	}{
		"update":                     {apns: update},
		"optional alert":             {apns: update + "title: '{{if eq .id 0}}Here{{end}}'\nsound: default\nlocale: en\n"},
		"dates":                      {apns: update + "  stale-date: 2026-11-03T08:00:00Z\n  dismissal-date: '{{if .id}}0{{end}}'\n"},
		"claim_first start":          {policy: "order: claim_first\n", apns: alert + start},
		"start with unknown: stop":   {policy: "order: send_first\nunknown: stop\n", apns: alert + start},
		"translated activity":        {apns: update, other: map[string]string{"de/apns.yaml": update}},
		"start with a dropping cap":  {policy: "order: claim_first\n", apns: alert + start, dropsOverCap: true},
		"update with a dropping cap": {apns: update, dropsOverCap: true, want: "warning: caps[0]: this cap could drop"},
		"retried start":              {apns: alert + start, want: "order.yaml:1: warning: order: a retry after a lost response"},
		"start without an alert":     {policy: "order: claim_first\n", apns: start, want: "apns.yaml:2: live_activity.event: start requires an alert"},
		"expo-widgets":               {apns: withProps(`{"id": {{json .id}}}`)},
		"unescaped JSON text":        {apns: withProps(`{"id": "{{.id}}"}`), want: "content-state.props: escape each value"},
		"no state":                   {apns: alert + "live_activity: {event: end}\n", want: "apns.yaml:2: live_activity: requires content-state"},
		"no event":                   {apns: alert + "live_activity: {content-state: {}}\n", want: "apns.yaml:2: live_activity: requires event"},
		"unknown event":              {apns: strings.Replace(update, "update", "stop", 1), want: "apns.yaml:2: live_activity.event: must be start, update or end"},
		"state as text":              {apns: "live_activity:\n  event: end\n  content-state: 'id {{.id}}'\n", want: "apns.yaml:3: live_activity.content-state: must be a constant or a single action"},
		"milliseconds":               {apns: update + "  stale-date: 1793692800000\n", want: "apns.yaml:4: live_activity.stale-date: must be a time"},
		"link":                       {apns: update + "url: https://example.com\n", want: "apns.yaml:4: url: cannot be combined with live_activity"},
		"translated push":            {apns: update, other: map[string]string{"de/push.yaml": alert}, want: "de/push.yaml, which is not; give that folder an apns.yaml"},
		"in push.yaml":               {other: map[string]string{"push.yaml": alert + update}, want: `push.yaml:2: unknown field "live_activity"`},
	} {
		if tc.policy == "" {
			tc.policy = "order: send_first\n"
		}
		then := ", then: defer"
		if tc.dropsOverCap {
			then = ""
		}
		files := map[string]string{
			FileName:              "",
			"policies/order.yaml": tc.policy + "expires_after: 1h\nchannels: [apns]\ndata: {id: {filled: true, example: 7}}\ncaps: [{name: c, limit: 9, window: 1h" + then + "}]\n",
		}
		if tc.apns != "" {
			files["templates/order/apns.yaml"] = tc.apns
		}
		for file, text := range tc.other {
			files["templates/order/"+file] = text
		}
		got := loadProject(t, Sources{File: filepath.Join(writeFiles(t, files), FileName)}).Problems
		got = slices.DeleteFunc(got, func(p strictyaml.Problem) bool {
			return strings.Contains(p.Message, "no account") || filepath.Base(p.File) == FileName
		})
		if len(got) != min(len(tc.want), 1) || !strings.Contains(fmt.Sprint(got), tc.want) {
			t.Errorf("%s: got %v, want %q", name, got, tc.want)
		}
	}
}

// Only a cap that counts apns gets a warning, and following its advice ends the warning.
func TestLoad_LiveActivityCaps(t *testing.T) {
	t.Parallel()
	for settings, want := range map[string]string{
		"on: [apns, sms]":             "set then: defer",
		"scope: address":              "set then: defer",
		"scope: tenant":               "set then: pause",
		"scope: address, then: defer": "",
		"scope: tenant, then: pause":  "",
		"scope: tenant, on: [sms]":    "",
		"scope: country":              "",
		"on: [sms]":                   "",
	} {
		dir := writeFiles(t, map[string]string{
			FileName:                    "",
			"policies/order.yaml":       "order: claim_first\nexpires_after: 24h\nchannels: [apns, sms]\ncaps: [{name: c, limit: 9, window: 1m, " + settings + "}]\n",
			"templates/order/apns.yaml": "live_activity: {event: update, content-state: {status: ready}}\n",
			"templates/order/sms.yaml":  "text: Your order is ready.\n",
		})
		got := loadProject(t, Sources{File: filepath.Join(dir, FileName)}).Problems
		got = slices.DeleteFunc(got, func(p strictyaml.Problem) bool { return !strings.HasPrefix(p.Message, "caps") })
		if len(got) != min(len(want), 1) || !strings.Contains(fmt.Sprint(got), want) {
			t.Errorf("%s: got %v, want %q", settings, got, want)
		}
	}
}
