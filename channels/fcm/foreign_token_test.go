package fcm

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/notifier/notifier"
)

func TestSend_NamesAForeignToken(t *testing.T) {
	t.Parallel()
	s := startFakeGoogle(t, func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadRequest)
		io.WriteString(w, errorBody("INVALID_ARGUMENT", "INVALID_ARGUMENT", tokenMessage))
	}, nil).newSender(t)
	const (
		status = "400 INVALID_ARGUMENT token"
		apple  = status + ": this looks like an APNs device token"
		expo   = status + ": this is an Expo push token, which only Expo's service accepts"
	)
	for token, want := range map[string]string{
		strings.Repeat("0a", 32):                    apple,
		strings.Repeat("0A", 80):                    apple, // from Xcode's simulator
		"ExponentPushToken[xxxxxxxxxxxxxxxxxxxxxx]": expo,
		"ExpoPushToken[xxxxxxxxxxxxxxxxxxxxxx]":     expo,
		"fGh:APA91b" + strings.Repeat("0a", 70):     status,
		"c0a0a0a0a0a0a0a0a0a0aA":                    status, // an installation ID
	} {
		d := newDelivery(t)
		d.Address.Value = token
		got := sendAttempt(t, s, d)
		if kind, _, _ := strings.Cut(got.ProviderStatus, ";"); got.Outcome != notifier.OutcomeInvalidAddress || kind != want {
			t.Errorf("%s: got %+v, want an invalid address with the status %q", token, got, want)
		}
		if want == expo && !strings.HasSuffix(got.ProviderStatus, "; send it as expo") {
			t.Errorf("%s: got %q, want advice that names the channel", token, got.ProviderStatus)
		}
	}
}
