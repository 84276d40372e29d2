package dashboard_test

import (
	"net/http"
	"net/url"
	"testing"
)

func TestSuppressions_FilterFindsWhatBlocksCustomer(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	for _, body := range []string{
		`{"recipient": "u_eve"}`,
		`{"recipient": "u_eve", "type": "news"}`,
		`{"recipient": "u_eve", "channel": "sms", "type": "appointment"}`,
		`{"recipient": "u_bob", "cause": "unsubscribe"}`,
		`{"address": "ann@example.com"}`,
		`{"address": "tel:+1.202.555.0143"}`,
	} {
		s.callAPI(t, apiKey, http.MethodPost, "/v1/suppressions", body, nil)
	}
	site := s.signInWith(t, supportKey)
	for query, want := range map[string]int{
		"recipient=u_eve":                                 3,
		"recipient=u_eve&type=receipt":                    1,
		"recipient=u_eve&type=news":                       2,
		"recipient=u_eve&channel=email":                   2,
		"recipient=u_bob&type=news":                       1,
		"recipient=u_bob&type=login_code":                 0, // it ignores unsubscribes
		"address=ann@example.com&channel=email&type=news": 1,
		"address=ann@example.com&channel=sms":             0,
		"address=%2B12025550143&channel=sms":              1,
		"type=news":                                       1,
	} {
		if page := site.get(t, "/suppressions?"+query); page.countRows() != want {
			t.Errorf("%s: want %d rows, got %s", query, want, page.text("main"))
		}
	}
	s.signInWith(t, ordersKey).get(t, "/suppressions?recipient=u_eve&type=news").wantText(t, http.StatusOK, "cannot access this message type")
}

func TestSuppressions_TypoIsNotAPushToken(t *testing.T) {
	t.Parallel()
	site := startShop(t).signInWith(t, supportKey)
	for _, typo := range []string{"zedexample.com", "u_eve"} {
		site.submitForm(t, "/suppressions", "add", url.Values{"address": {typo}}).wantText(t, http.StatusBadRequest, "has no @", "No suppressions found.")
	}
	token := url.Values{"address": {"fGh-12345678:APA91b_0123456789abcdefghij"}, "channel": {"fcm"}}
	for _, form := range []url.Values{token, {"address": {"+12025550123"}}, {"address": {"tel:+1.202.555.0143"}}, {"recipient": {"u_eve"}}} {
		site.submitForm(t, "/suppressions", "add", form).wantText(t, http.StatusOK, "Suppression added.")
	}
}
