package cli

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestSend_VersionAndTimeZone(t *testing.T) {
	t.Parallel()
	dir, _ := newSimulatedProject(t)
	c := newCLI(t, nil)
	s := c.serve(filepath.Join(dir, configName))
	for _, tc := range []struct {
		flags map[string]string
		ok    bool
		want  string
	}{
		{map[string]string{"-key": "a", "-entity": "e", "-version": "010", "-time-zone": "Asia/Tokyo"}, true, `"state":"sent"`},
		{map[string]string{"-key": "b", "-entity": "e", "-version": "9"}, false, `"reason":"stale"`},
		{map[string]string{"-entity": "e"}, false, "must be used together"},
		{map[string]string{"-entity": "e", "-version": "0"}, false, "must be a positive"},
		{map[string]string{"-time-zone": "Paris"}, true, `"ignored":["time_zone"]`}, // the type uses no time zone
	} {
		stdout, stderr, code := c.run(sendArgs(s.url, tc.flags)...)
		if (code == 0) != tc.ok || !strings.Contains(stdout+stderr, tc.want) {
			t.Errorf("%v: got exit code %d, %q, %q; want %s", tc.flags, code, stdout, stderr, tc.want)
		}
	}
}
