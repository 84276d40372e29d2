package fcm

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
)

func TestClassify_AppleError(t *testing.T) {
	t.Parallel()
	const detail = `"@type":"type.googleapis.com/google.firebase.fcm.v1.`
	const blamesToken = `,{"@type":"type.googleapis.com/google.rpc.BadRequest","fieldViolations":[{"field":"message.token"}]}`
	invalid := channels.Result{Outcome: dead, Reason: notifier.ReasonInvalidAddress}
	forbidden := channels.Result{Outcome: rejected, Reason: notifier.ReasonForbiddenAddress}
	refused := channels.Result{Outcome: rejected, Reason: notifier.ReasonRefused}
	misconfigured := channels.Result{Outcome: notSent, Reason: notifier.ReasonBadCredentials, AddressOnly: true}
	for _, test := range []struct {
		status      int
		code        string
		appleStatus int
		appleName   string
		moreDetails string
		want        channels.Result
	}{
		{400, "INVALID_ARGUMENT", 410, "Unregistered", "", invalid},
		{400, "INVALID_ARGUMENT", 410, "ExpiredToken", "", invalid},
		{404, "UNREGISTERED", 410, "Unregistered", "", invalid},
		{404, "UNREGISTERED", 400, "SomethingNew", "", invalid},
		{400, "INVALID_ARGUMENT", 400, "BadDeviceToken", "", forbidden},
		{400, "INVALID_ARGUMENT", 400, "DeviceTokenNotForTopic", "", forbidden},
		// FCM also blames a good token that belongs to the other APNs environment.
		{400, badToken, 400, "BadDeviceToken", blamesToken, forbidden},
		{400, badToken, 400, "SomethingNew", blamesToken, refused},
		{400, "INVALID_ARGUMENT", 400, "BadCollapseId", "", refused},
		{400, "INVALID_ARGUMENT", 413, "PayloadTooLarge", "", channels.Result{Outcome: rejected, Reason: notifier.ReasonBadContent}},
		{400, "INVALID_ARGUMENT", 400, "TopicDisallowed", "", misconfigured},
		{401, thirdParty, 403, "BadEnvironmentKeyInToken", "", misconfigured},
		{401, thirdParty, 403, "ExpiredProviderToken", "", misconfigured},
		{401, thirdParty, 400, "SomethingNew", "", misconfigured},
		{429, "QUOTA_EXCEEDED", 429, "TooManyRequests", "",
			channels.Result{Outcome: notSent, Reason: notifier.ReasonThrottled, RetryAfter: quotaWait, AddressOnly: true, Routine: true}},
		{400, "INVALID_ARGUMENT", 500, "InternalServerError", "",
			channels.Result{Outcome: unknown, Reason: notifier.ReasonProviderError, RetryAfter: troubleWait, AddressOnly: true}},
		{503, "UNAVAILABLE", 429, "TooManyRequests", "",
			channels.Result{Outcome: unknown, Reason: notifier.ReasonProviderError, RetryAfter: troubleWait}},
	} {
		body := fmt.Sprintf(`{"error":{"details":[{%sFcmError","errorCode":%q},{%sApnsError","statusCode":%d,"reason":%q}%s]}}`,
			detail, strings.TrimSuffix(test.code, " token"), detail, test.appleStatus, test.appleName, test.moreDetails)
		want := test.want
		want.ProviderStatus = fmt.Sprintf("%d %s APNs %d %s", test.status, test.code, test.appleStatus, test.appleName)
		got, unauthenticated := classifyResponse(&channels.Answer{Status: test.status, Body: []byte(body)}, time.Now())
		if diff := cmp.Diff(want, got); diff != "" || unauthenticated {
			t.Errorf("%s: unauthenticated %v, result (-want +got):\n%s", want.ProviderStatus, unauthenticated, diff)
		}
	}
}

func TestClassify_MalformedAppleError(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		fields string
		reason notifier.Reason
		status string
	}{
		{`"statusCode":200`, notifier.ReasonRefused, "400"},
		{`"reason":"Unregistered"`, notifier.ReasonRefused, "400"},
		{`"statusCode":410,"reason":"no device 740f4707"`, notifier.ReasonInvalidAddress, "400 APNs 410"},
	} {
		body := `{"error":{"details":[{"@type":"type.googleapis.com/google.firebase.fcm.v1.ApnsError",` + test.fields + `}]}}`
		got, _ := classifyResponse(&channels.Answer{Status: 400, Body: []byte(body)}, time.Now())
		if got.Reason != test.reason || got.ProviderStatus != test.status {
			t.Errorf("%s: got %+v, want %s and %q", test.fields, got, test.reason, test.status)
		}
	}
}
