package features

import (
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"

	"github.com/notifier/notifier/internal/testkit"
	"github.com/notifier/notifier/internal/testkit/e2e"
)

// A typo in a policy does not keep a replaced API key or its dashboard session valid.
func TestReload_FailureStillAppliesAPIKeys(t *testing.T) {
	t.Parallel()
	for _, trigger := range []string{"SIGHUP", "watch"} {
		t.Run(trigger, func(t *testing.T) {
			t.Parallel()
			s := newReloadServer(t, e2e.StartProviders(t))
			if trigger == "watch" {
				s.ReplaceInFile(t, e2e.ConfigName, "\nledger:", "\nwatch: true\nledger:")
			}
			s.Start()
			read := func(res *http.Response, err error) (status int, body string) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
				defer res.Body.Close()
				text, _ := io.ReadAll(res.Body)
				return res.StatusCode, string(text)
			}
			browsers := map[string]*http.Client{}
			for _, key := range []string{"stays", "goes"} {
				jar, _ := cookiejar.New(nil)
				browsers[key] = &http.Client{Transport: testkit.Client.Transport, Jar: jar}
				_, page := read(browsers[key].Get(s.URL() + "/sign-in"))
				form := url.Values{"token": {formToken.FindStringSubmatch(page)[1]}, "key": {key}}
				if status, page := read(browsers[key].PostForm(s.URL()+"/sign-in", form)); status != http.StatusOK {
					t.Fatalf("sign in as %s: got %d:\n%s", key, status, page)
				}
			}

			testkit.WriteFiles(t, s.Dir, map[string]string{"policies/fresh.yaml": "order: typo\n"})
			s.ReplaceInFile(t, e2e.ConfigName, testkit.HashKey("goes"), testkit.HashKey("comes"))
			if trigger == "SIGHUP" {
				s.HangUp()
			}
			testkit.Eventually(t, "the new API key works", func() bool {
				status, _ := read(clientWithKey("comes").Get(s.URL() + "/v1/pauses"))
				return status == http.StatusOK
			})
			for key, want := range map[string]int{"stays": http.StatusOK, "goes": http.StatusUnauthorized} {
				if status, _ := read(clientWithKey(key).Get(s.URL() + "/v1/pauses")); status != want {
					t.Errorf("the API key that %s: got %d, want %d", key, status, want)
				}
				if _, page := read(browsers[key].Get(s.URL() + "/pauses")); strings.Contains(page, `name="key"`) != (key == "goes") {
					t.Errorf("the session of the API key that %s: got\n%s", key, page)
				}
			}
			wantReloadState(t, s, "with the new API key", "reload_failed", "notifier_config_last_reload_successful 0", true)
		})
	}
}
