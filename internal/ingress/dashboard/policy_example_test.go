package dashboard_test

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/notifier/notifier"
)

func TestPolicyPage_SampleRequestReachesTheSimulator(t *testing.T) {
	t.Parallel()
	s := startProject(t, map[string]string{
		"policies/note.yaml":          "order: claim_first\nchannels: [apns, fcm, expo, webpush]\n",
		"templates/note/push.yaml":    "title: Hello\nbody: Hello\n",
		"templates/note/fr/push.yaml": "title: Bonjour\nbody: Bonjour\n",
	})
	site := s.signIn(t)
	request := regexp.MustCompile(`'Idempotency-Key: (.*?)'.* -d '(.*)'`)
	for locale, title := range map[string]string{"": "Hello", "fr": "Bonjour"} {
		command := request.FindStringSubmatch(site.get(t, "/policies?type=note&locale="+locale).text("pre"))
		var n notifier.Notification
		eventually(t, func() bool {
			s.callAPI(t, apiKey, http.MethodPost, "/v1/notifications", command[2], &n, "Idempotency-Key", command[1], "Prefer", "wait=5")
			return n.State.Finished()
		}, func() string { return command[1] + " has finished" })
		for _, d := range n.Deliveries {
			if !d.Arrived() {
				t.Errorf("%s did not arrive: %+v", d.Channel, d.Attempts)
			}
		}
		site.get(t, "/notifications/"+n.ID.String()).wantText(t, http.StatusOK, "Sent to all 4 addresses", title)
	}
}
