package service_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels/simulate"
	"github.com/notifier/notifier/internal/testkit"
)

var (
	contentSeed  = flag.Uint64("content.seed", 1, "first seed of TestContent_Random")
	contentSeeds = flag.Uint64("content.seeds", 0, "number of seeds of TestContent_Random, if not the default")
)

// Whatever the API accepts reaches the provider, and decodes to what was submitted. Each seed generates one message, which
// is sent through every provider. To repeat a failure, pass -content.seed=N -content.seeds=1.
func TestContent_Random(t *testing.T) {
	t.Parallel()
	seeds := *contentSeeds
	if seeds == 0 {
		seeds = testkit.Size[uint64](60, 1000)
	}
	var arrived sync.Map // the simulator's entries, by delivery ID
	sim, err := simulate.Start(simulate.Config{Dir: t.TempDir(), Arrived: func(e simulate.Entry) { arrived.Store(e.Delivery, e) }})
	noError(t, err)
	t.Cleanup(func() { noError(t, sim.Close()) })
	n := startContentNode(t, sim)

	// send returns what the provider received, or false if the API rejected the request for a documented reason.
	send := func(t *testing.T, to contentTarget, s *submission) (simulate.Entry, bool) {
		request, err := json.Marshal(s.request(t.Name(), to))
		noError(t, err)
		body := n.expectResponse("", postNotification, string(request))
		var response struct {
			Code       notifier.Code
			Deliveries []notifier.DeliveryState
		}
		noError(t, json.Unmarshal([]byte(body), &response))
		if s.mayBeRejected(to.channel, response.Code) {
			return simulate.Entry{}, false
		}
		if len(response.Deliveries) != 1 || response.Deliveries[0].State != notifier.StateSent {
			t.Fatalf("the message was not sent\nrequest: %s\nresponse: %s", request, body)
		}
		stored, _ := arrived.LoadAndDelete(response.Deliveries[0].ID.String())
		entry, _ := stored.(simulate.Entry)
		if !entry.TookEffect {
			t.Fatalf("the provider did not deliver the message\nrequest: %s\nentry: %+v", request, entry)
		}
		return entry, true
	}
	for name, to := range contentTargets(sim) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := *contentSeed; seed < *contentSeed+seeds; seed++ {
				t.Run(fmt.Sprint("seed_", seed), func(t *testing.T) {
					s := newSubmission(rand.New(rand.NewPCG(seed, 0)))
					if entry, accepted := send(t, to, s); accepted {
						to.check(t, s, entry.Text)
					}
				})
			}
		})
	}
}

// contentTarget is an address at one provider.
type contentTarget struct {
	channel notifier.Channel
	address map[string]any
	// check compares the payload that the provider received with the submission.
	check func(t *testing.T, s *submission, payload string)
}

func contentTargets(sim *simulate.Server) map[string]contentTarget {
	browser := sim.Subscription("ann")
	targets := map[string]contentTarget{
		"apns":    {"apns", map[string]any{"token": strings.Repeat("ab", 32)}, checkAPNsContent},
		"fcm":     {"fcm", map[string]any{"token": "device:APA91b" + strings.Repeat("x", 134)}, checkFCMContent},
		"expo":    {"expo", map[string]any{"token": expoToken}, checkExpoContent},
		"webpush": {"webpush", map[string]any{"endpoint": browser.Endpoint, "keys": browser.Keys}, checkWebPushContent},
		"webhook": {"webhook", map[string]any{"url": sim.HTTPURL() + "/hook"}, checkWebhookContent},
	}
	for _, account := range []string{"main", "ses", "mailgun"} {
		targets["email_"+account] = contentTarget{"email", map[string]any{"account": account}, checkMIMEEmail}
	}
	for _, account := range []string{"sendgrid", "postmark", "resend"} {
		targets["email_"+account] = contentTarget{"email", map[string]any{"account": account}, checkAssembledEmail}
	}
	for _, account := range []string{"main", "vonage", "telnyx"} {
		targets["sms_"+account] = contentTarget{"sms", map[string]any{"account": account, "number": "+15555550123"}, checkSMSContent}
	}
	return targets
}

// contentAccounts returns the settings of every provider. The main accounts use SMTP and Twilio.
func contentAccounts(sim *simulate.Server) string {
	f := sim.Files()
	account := func(provider, from, settings string) string {
		return fmt.Sprintf("%s: {provider: %[1]s, from: %q, endpoint: %q, allow_private: true, %s}, ", provider, from, sim.HTTPURL(), settings)
	}
	const from = "a@example.com"
	key := fmt.Sprintf("api_key: %q", f.SMTPPassword)
	email := account("ses", from, fmt.Sprintf("region: eu-west-1, aws: {access_key_id: %q, secret_access_key: %q}", f.SMTPUser, f.SMTPPassword)) +
		account("sendgrid", from, key) +
		account("mailgun", from, key+", domain: example.com") +
		account("postmark", from, key) +
		account("resend", from, key+", max_per_second: 10000")
	sms := account("vonage", f.TwilioFrom, "vars: {key: the-key, secret: the-secret}") +
		account("telnyx", f.TwilioFrom, "vars: {key: the-key, profile: the-profile}")
	addAccounts := strings.NewReplacer("  email: {", "  email: {"+email, "  sms: {", "  sms: {"+sms)
	return addAccounts.Replace(simulatedAccounts(sim, "")) + expoAccount(sim, "")
}

const contentPolicy = `
order: claim_first
channels: [apns, fcm, expo, webpush, webhook, {channel: email, account: main}, {channel: sms, account: main}]
attachments: {max_bytes: 1000}
data:
  name: {required: true}
  title: {required: true}
  text: {required: true}
  link: {required: true}
  path: {required: true}
  image: {required: true}
  count: {required: true}
  order: {required: true}
`

// contentTemplates returns the template files, in which LINK stands for the template of a linkForm.
func contentTemplates() map[string]string {
	return map[string]string{
		"push.yaml": `
title: '{{.title}}'
subtitle: '{{.name}}'
body: '{{.text}}'
url: 'LINK'
image: '{{.image}}'
badge: '{{.count}}'
data: {order: '{{.order}}'}
`,
		"email.yaml": `
from: '{{.name}} <shop@example.com>'
reply_to: '{{.name}} <host@example.com>'
subject: '{{.title}}'
text: "{{.text}}\nOpen: LINK"
html: '<p>{{.text}}</p><a href="LINK"><img src="{{.image}}"></a>'
`,
		"sms.yaml":     `text: "{{.text}}\nOpen: LINK"`,
		"webhook.yaml": `body: {title: '{{.title}}', text: '{{.text}}', link: 'LINK', image: '{{.image}}', order: '{{.order}}'}`,
	}
}

// startContentNode starts a node with one message type per linkForm.
func startContentNode(t *testing.T, sim *simulate.Server) *node {
	files := fstest.MapFS{}
	for _, form := range linkForms() {
		files["policies/"+form.name+".yaml"] = &fstest.MapFile{Data: []byte(contentPolicy)}
		for name, template := range contentTemplates() {
			files["templates/"+form.name+"/"+name] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(template, "LINK", form.template))}
		}
	}
	settings := contentAccounts(sim)
	n := startNode(t, settings, "apns")
	noError(t, os.CopyFS(n.dir, files))
	n.reload(settings)
	return n
}
