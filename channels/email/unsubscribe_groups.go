package email

import (
	"cmp"
	"encoding/json"
	"strconv"
	"strings"

	"github.com/notifier/notifier"
)

// UnsubscribeGroups returns the SendGrid group and the SES topic that an email names, in its own headers or in the
// account's id_header. It is meant for the delivery engine.
func (s *Sender) UnsubscribeGroups(stored notifier.Content) (groups []string) {
	var c content
	if json.Unmarshal(stored, &c) != nil {
		return nil
	}
	own, _, _ := translateSendGridHeader(c.header(sendGridHeader))
	var shared sendGridSettings
	if strings.EqualFold(s.id.name, sendGridHeader) {
		shared, _, _ = translateSendGridHeader(s.id.text)
	}
	if id := cmp.Or(shared.Groups.ID, own.Groups.ID); id != 0 {
		groups = append(groups, strconv.Itoa(id))
	}
	if list, _ := parseSESList(c.header(sesListHeader)); list.TopicName != "" {
		groups = append(groups, list.TopicName)
	}
	return groups
}
