package config

import (
	"fmt"
	"path/filepath"
	"testing"
)

// Earlier releases reserved these settings, and accepted any empty value for them.
func TestRead_FormerlyReservedSettings(t *testing.T) {
	t.Parallel()
	for _, value := range []string{"[]", `""`, "{}", "null"} {
		dir := writeFiles(t, map[string]string{FileName: fmt.Sprintf("seal_keys: %[1]s\nretention: {content: %[1]s}\ntenants: {default: {events: %[1]s}}\n", value)})
		c, problems, err := Read(filepath.Join(dir, FileName), true, testEnv)
		if err != nil || len(problems) > 0 {
			t.Fatalf("%s: got %v, %v", value, problems, err)
		}
		if feed := c.Tenants["default"].Events != nil; feed != (value == "{}") {
			t.Errorf("%s: got feed %v", value, feed)
		}
	}
}
