package cli

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/notifier/notifier/internal/testkit"
)

func serveSimulatedProject(t *testing.T) (c *cli, url string) {
	dir, _ := newSimulatedProject(t)
	c = newCLI(t, nil)
	url = c.serve(filepath.Join(dir, configName)).url
	return newCLI(t, map[string]string{"NOTIFIER_SERVER": url}), url
}

func TestRedrive_ReportsOmittedDeliveries(t *testing.T) {
	t.Parallel()
	c, url := serveSimulatedProject(t)
	c.mustRun("pause", "-type", "order_shipped")
	testkit.Eventually(t, "a message is accepted before it expires", func() bool {
		_, _, code := c.run(append(sendArgs(url, map[string]string{"-wait": ""}), "-expires-at", time.Now().Add(2*time.Second).Format(time.RFC3339Nano))...)
		return code == 0
	})
	testkit.Eventually(t, "it expires", func() bool { return strings.Contains(c.mustRun("list"), "email expired") })

	args := []string{"redrive", "-type", "order_shipped", "-why", "it's up", "-yes"}
	const want = `redrive: 1 expired not included; to include them, run: notifier redrive -state expired -type order_shipped -why 'it'\''s up' -yes -expires 1h` + "\n"
	if _, stderr, code := c.run(args...); code != 0 || stderr != want {
		t.Errorf("got %d, %q; want %q", code, stderr, want)
	}
	if got := c.mustRun(append(args, "-state", "expired", "-expires", "1h")...); got != "1 redriven\n" {
		t.Errorf("the suggested command printed %q", got)
	}
	if _, stderr, _ := c.run(args...); stderr != "" {
		t.Errorf("got %q after the redrive, want no advice", stderr)
	}
}

func TestList_WarnsAboutNumericIDs(t *testing.T) {
	t.Parallel()
	c, url := serveSimulatedProject(t)
	for id, warns := range map[string]bool{"1234567890123456789": true, "007": true, "12e3": true, "4711": false, "u_007": false} {
		c.mustRun(sendArgs(url, map[string]string{"-wait": "", "-recipient": id, "-key": "k" + id})...)
		stdout, stderr, _ := c.run("list", "-recipient", id, "-csv")
		if !strings.Contains(stdout, ","+id+",") || strings.Contains(stderr, "spreadsheet") != warns {
			t.Errorf("%s: got %q and %q; want the unchanged ID, and a warning: %v", id, stdout, stderr, warns)
		}
	}
}

func TestServe_ExtremeTimeRange(t *testing.T) {
	t.Parallel()
	_, url := serveSimulatedProject(t)
	for _, path := range []string{"/v1/usage", "/v1/notifications"} {
		response, err := http.Get(url + path + "?since=0000-01-01T00:00:00%2B05:00&until=9999-12-31T23:59:59-05:00")
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			t.Errorf("%s: got %s", path, response.Status)
		}
	}
}
