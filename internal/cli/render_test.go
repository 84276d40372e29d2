package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier/internal/testkit"
)

func TestRender_EveryChannel(t *testing.T) {
	t.Parallel()
	got := newCLI(t, nil).mustRun("render", "order_shipped", "-policies", "../../examples/policies", "-templates", "../../examples/templates",
		"-data", "order_id=42", "-data", "carrier=DHL & Sons", "-data", "tracking_url:=null", "-locale", "fr-CA")
	want := `apns, 174 bytes, from ../../examples/templates/order_shipped/fr/push.yaml
  collapse id: order-42
  {
    "push_type": "alert",
    "payload": {
      "aps": {
        "alert": {
          "body": "Votre colis est chez DHL & Sons.",
          "title": "La commande 42 est en route"
        },
        "sound": "default"
      },
      "data": {
        "order_id": "42"
      }
    }
  }
fcm, 217 bytes, from ../../examples/templates/order_shipped/fr/push.yaml
  collapse id: order-42
  {
    "notification": {
      "title": "La commande 42 est en route",
      "body": "Votre colis est chez DHL & Sons."
    },
    "data": {
      "order_id": "42"
    },
    "android": {
      "notification": {
        "sound": "default"
      }
    },
    "apns": {
      "payload": {
        "aps": {
          "sound": "default"
        }
      }
    }
  }
webpush, 106 bytes, from ../../examples/templates/order_shipped/fr/push.yaml
  collapse id: order-42
  {
    "body": "Votre colis est chez DHL & Sons.",
    "data": {
      "order_id": "42"
    },
    "title": "La commande 42 est en route"
  }
email, 206 bytes, from ../../examples/templates/order_shipped/fr/email.yaml
  {
    "subject": "Votre commande 42 est en route",
    "text": "Votre commande 42 a quitté notre entrepôt avec DHL & Sons.\n",
    "html": "<p>Votre commande <b>42</b> a quitté notre entrepôt avec DHL &amp; Sons.</p>\n"
  }
sms, 89 bytes, from ../../examples/templates/order_shipped/fr/sms.yaml
  segments: 1
  {
    "text": "Commande 42 : votre colis est chez DHL & Sons.",
    "encoding": "GSM-7",
    "segments": 1
  }
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("render (-want +got):\n%s", diff)
	}
}

func TestRender_DataFromAFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{"data.json": `{"payment_id": "p_1", "status": "paid", "amount": 1999, "currency": "EUR"}`})
	got := newCLI(t, nil).mustRun("render", "payment_event", "-policies", "../../examples/policies", "-templates", "../../examples/templates",
		"-data", "@"+filepath.Join(dir, "data.json"), "-data", "status=refunded")
	for _, want := range []string{`"amount": 1999`, `"status": "refunded"`} {
		if !strings.Contains(got, want) {
			t.Errorf("got\n%s\nwithout %s", got, want)
		}
	}
}

func TestRender_EveryExample(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	articles := `{"week": "49", "articles": [{"title": "Tea & talk", "url": "https://example.com/1"}, {"title": "Rain", "url": "https://example.com/2"}]}`
	testkit.WriteFiles(t, dir, map[string]string{"digest.json": articles})
	for typ, tc := range map[string]struct {
		data []string
		want string
	}{
		"order_shipped": {[]string{"order_id=42", "carrier=DHL", "tracking_url=https://example.com/t"}, `Follow it here: https://example.com/t`},
		"login_code":    {[]string{"code=123456"}, `123456 is your code`},
		"weekly_digest": {[]string{"@" + filepath.Join(dir, "digest.json")}, `Tea &amp; talk</a>`},
		"appointment":   {[]string{"at=Tue 12 May, 14:30", "with=Dr Lee"}, `Tue 12 May, 14:30, with Dr Lee.`},
		"price_drop":    {[]string{"article_id=1", "article=Kettle", "price=20 €", "dropped_by=5 €"}, `Now 20 €, 5 € less than before.`},
		"payment_event": {[]string{"payment_id=1", "status=paid", "amount=1", "currency=EUR"}, `"type": "payment.status"`},
	} {
		args := []string{"render", typ, "-policies", "../../examples/policies", "-templates", "../../examples/templates"}
		for _, d := range tc.data {
			args = append(args, "-data", d)
		}
		if got := newCLI(t, nil).mustRun(args...); !strings.Contains(got, tc.want) {
			t.Errorf("%s: got\n%s\nwithout %s", typ, got, tc.want)
		}
	}
}

func TestRender_ReportsLoadErrors(t *testing.T) {
	t.Parallel()
	const policy = "order: claim_first\nchannels: [{channel: email, template: shared}]\n"
	for _, tt := range []struct{ file, text, want string }{
		{"templates/shared/email.yaml", "subject: Hi\ntext: '{{shout 1}}'", "shout"},
		{"templates/shared/email.yaml", "subject: Hi\ntext: Hi\nhtml: '{{shout 1}}'", "shout"},
		{"templates/shared/email.yaml", "subject: Hi\ntext: Hi\nhmtl: Hi", "hmtl"},
		{"templates/shared/fr/email.yaml", "subject: [", "YAML"},
		{"templates/shared/fr/email.yml", "subject: Hi\ntext: Hi", ".yaml"},
		{"policies/note.yaml", strings.Replace(policy, "}", ", collapse: '{{shout 1}}'}", 1), "shout"},
		{"policies/_defaults.yaml", "unsubscrib: true", "unsubscrib"},
		// Errors in other types do not prevent the preview.
		{"templates/shared_2/email.yaml", "subject: [", ""},
		{"policies/other.yaml", "order: [", ""},
	} {
		dir := t.TempDir()
		files := map[string]string{"policies/note.yaml": policy, "templates/shared/email.yaml": "subject: Hi\ntext: Hi"}
		files[tt.file] = tt.text
		testkit.WriteFiles(t, dir, files)
		stdout, stderr, code := newCLI(t, nil).run("render", "note", "-locale", "fr", "-policies", dir+"/policies", "-templates", dir+"/templates")
		reported := code == 1 && stdout == "" && strings.Contains(stderr, dir+"/"+tt.file+":") && strings.Contains(stderr, tt.want)
		if tt.want == "" && code != 0 || tt.want != "" && !reported {
			t.Errorf("%s with %q: exit %d, stdout %q, stderr %q; want error %q", tt.file, tt.text, code, stdout, stderr, tt.want)
		}
	}
}

// Earlier releases did not test-render a template that uses %.2f, so "check" must keep accepting one.
func TestCheck_DecimalVerbStillPasses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	testkit.WriteFiles(t, dir, map[string]string{
		"policies/note.yaml":      "order: claim_first\nchannels: [{channel: sms}]\ndata: {total: {}}",
		"templates/note/sms.yaml": `text: Paid {{printf "%.2f" .total}}`,
	})
	newCLI(t, nil).mustRun("check", "-strict", "-policies", dir+"/policies", "-templates", dir+"/templates")
}
