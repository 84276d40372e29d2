package providerlog

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/text/encoding/unicode"
)

var placeholders = strings.NewReplacer("$D", "dlv_06h2vpm4j1o01719i8kufcr8u0000", "$S", "SM0123456789abcdef0123456789abcdef", "$T", "2026-12-01T09:00:00Z", "$U", "1796115600")

// describe returns one line for each record and error in a log.
func describe(f Format, text string) (got []string) {
	err := f.Read(strings.NewReader(text), func(e Entry) error {
		for _, r := range e.Records {
			line := fmt.Sprintf("%d %s %s", e.Line, r.At.UTC().Format(time.RFC3339), r.Message)
			if !r.Delivery.Notification.IsZero() {
				line += " " + r.Delivery.String()
			}
			if r.Failed {
				line += " failed"
			}
			got = append(got, line)
		}
		if e.Err != nil {
			got = append(got, fmt.Sprintf("%d: %v", e.Line, e.Err))
		}
		return nil
	})
	if err != nil {
		got = append(got, err.Error())
	}
	return got
}

func gzipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return b.String()
}

func TestRead(t *testing.T) {
	custom := Format{Columns: Columns{fieldTime: {"at"}, fieldMessage: {"id"}}}
	for name, tc := range map[string]struct {
		format     Format
		text, want string
	}{
		"simulator": {Format{}, `{"time":"$T","delivery":"$D","took_effect":true}` + "\n" + `{"time":"$T","delivery":"$D","took_effect":false}`, "1 $T  $D"},
		"twilio CSV": {Format{}, "Body,Status,SentDate,Sid,Direction\n\"a,\nb\",undelivered,2026-12-01T01:00:00-08:00,$S,outbound-api\nSTOP,received,$T,SM2,inbound\n",
			"2 $T $S failed"},
		"twilio page": {Format{}, "{\n \"messages\": [\n  {\"sid\": \"$S\", \"date_created\": \"Tue, 01 Dec 2026 09:00:00 +0000\", \"body\": \"}\\\"\"},\n  {}\n ]\n}",
			"1 $T $S\n1: messages[1]: no ID in \"sid\" or \"MessageSid\""},
		"ses": {Format{Name: "ses"}, `{"eventType":"Send","mail":{"timestamp":"$T","messageId":"m","tags":{"delivery":["$D"]}}}`, "1 $T m $D"},
		"sendgrid": {Format{Name: "sendgrid"}, `[{"event":"dropped","timestamp":$U,"sg_message_id":"m.1","delivery":"$D"},{"event":"open","sg_message_id":"m.1"}]`,
			"1 $T m $D failed"},
		"mailgun":  {Format{Name: "mailgun"}, `{"event-data":{"id":"e","event":"accepted","timestamp":$U,"message":{"headers":{"message-id":"m"}}}}`, "1 $T m"},
		"postmark": {Format{Name: "postmark"}, `{"RecordType":"Delivery","MessageID":"m","DeliveredAt":"$T","Metadata":{"delivery":"$D"}}`, "1 $T m $D"},
		"resend":   {Format{Name: "resend"}, `{"type":"email.sent","created_at":"$T","data":{"email_id":"m"}}`, "1 $T m"},
		"nested JSON": {Format{Columns: Columns{fieldTime: {"at"}, fieldDelivery: {"meta.ref"}}}, `{"at":$U000,"meta":{"ref":"$D"}}` + "\n" + `{"at":$U,"meta":{"ref":"x"}}`,
			"1 $T  $D\n2: \"meta.ref\": invalid id \"x\": must begin with dlv_"},
		"damaged JSON": {custom, "oops\n{\"id\":\"a\n{\"id\":\n{\"id\":7,\"at\":$U}\n{",
			"1: not a JSON object\n2: incomplete JSON object\n3: incomplete JSON object\n4 $T 7\n5: incomplete JSON object"},
		"spreadsheet": {custom, "Report\n\n ID ;At\n;\n m ;$T;\n ID ;At\n", "5 $T m"},
		"damaged CSV": {custom, "id,at\na\nb,$T,x\nc,2026-12-01 09:00\nd,$T\n\"e,$T\nf,$T\n",
			"2: the header has 2 columns, but the row has 1\n3: the header has 2 columns, but the row has 3\n" +
				"4: \"at\": time \"2026-12-01 09:00\" has no offset; set -time-zone\n5 $T d\n6: unbalanced double quote\n7 $T f"},
		"time zone":      {Format{Columns: custom.Columns, Zone: time.FixedZone("", 3600)}, "id\tat\nm\t2026-12-01 10:00:00", "2 $T m"},
		"missing column": {custom, "id,date\nm,$T", `the CSV header has no column "at"; check -format or -columns`},
		"binary":         {custom, "\x14\x00", "the file is not a text file; save it as UTF-8 CSV"},
		"empty":          {Format{}, "\n", ""},
	} {
		text := placeholders.Replace(tc.text)
		utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(text)
		for encoding, text := range map[string]string{"plain": text, "gzip": gzipped(text), "UTF-16": utf16,
			"BOM and CRLF": "\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"), "CR": strings.ReplaceAll(text, "\n", "\r")} {
			if diff := cmp.Diff(placeholders.Replace(tc.want), strings.Join(describe(tc.format, text), "\n")); diff != "" {
				t.Errorf("%s, %s (-want +got):\n%s", name, encoding, diff)
			}
		}
	}
}

func TestRead_TruncatedArchive(t *testing.T) {
	for _, rows := range []int{1, 5000} {
		text := gzipped(placeholders.Replace("Sid,SentDate\n" + strings.Repeat("$S,$T\n", rows)))
		if got := describe(Format{}, text[:len(text)-4]); got[len(got)-1] != "unexpected EOF" {
			t.Errorf("%d rows: got %q, want an error", rows, got[len(got)-1])
		}
	}
}
