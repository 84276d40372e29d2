package service_test

import (
	"strings"
	"testing"
)

func TestSecretInKey_OnlyTheSenderSeesIt(t *testing.T) {
	t.Parallel()
	onEachLedger(t, func(m *mailer) {
		const token = "9f8e7d6c5b4a39210"
		m.restart(emailTypes{"reset": "data: {token: {secret: true}}\n"})
		request := strings.Replace(notificationJSON("reset", "reset/"+token, toEmail("")), "{", `{"data": {"token": "`+token+`"}, `, 1)
		for range 2 { // the second is a replay
			m.expectResponse(`"key":"reset/`+token+`"`, postNotification, request)
		}
		if list := m.expectResponse(`"key":"reset/[secret]"`, "GET /v1/notifications", ""); strings.Contains(list, token) {
			m.t.Errorf("the list shows the token: %s", list)
		}
	})
}
