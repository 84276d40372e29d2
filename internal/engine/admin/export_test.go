package admin

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/engine/enginetest"
	"github.com/notifier/notifier/internal/engine/request"
	"github.com/notifier/notifier/internal/engine/store"
	"github.com/notifier/notifier/internal/storage/ledger"
	"github.com/notifier/notifier/internal/storage/sqlite"
	"github.com/notifier/notifier/policy"
)

// emailTranscript returns the transcript of an email with a file, and a push.
func emailTranscript() *ledger.Transcript {
	return &ledger.Transcript{
		Notification: &notifier.Notification{Recipient: "u_1", Deliveries: []notifier.DeliveryState{
			{Channel: notifier.ChannelEmail, Address: "a…m"}, {Channel: notifier.ChannelAPNs, Address: "t…n"},
		}},
		Records: ledger.Records{
			{Delivery: notifier.Delivery{Address: notifier.Address{Value: "ann@example.com"}, Content: []byte(`{"a":1,"a":2}`), Terms: notifier.Terms{Attachments: true, TemplateVersion: "v"}}},
			{Delivery: notifier.Delivery{Address: notifier.Address{Value: "device-token"}, Content: []byte(`{}`)}},
		},
		Attachments: []notifier.Attachment{{Filename: "a.txt", ContentType: "text/plain", Content: []byte("abc")}},
	}
}

func TestAppendRecords(t *testing.T) {
	t.Parallel()
	want := []request.Record{
		{Recipient: "u_1", TemplateVersion: "v", Channel: notifier.ChannelEmail, Address: "ann@example.com", Content: []byte(`{"a":1,"a":2}`),
			Attachments: []request.RecordedFile{{
				AttachmentView: notifier.AttachmentView{Filename: "a.txt", ContentType: "text/plain", Size: 3},
				SHA256:         "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad",
			}}},
		{Recipient: "u_1", Channel: notifier.ChannelAPNs, Address: "t…n", Content: []byte(`{}`)},
	}
	if diff := cmp.Diff(want, appendRecords(nil, emailTranscript(), false)); diff != "" {
		t.Errorf("records (-want +got):\n%s", diff)
	}
}

func TestAppendRecords_OmitsContentAndHashes(t *testing.T) {
	t.Parallel()
	type change func(*ledger.Transcript, *notifier.Delivery)
	for name, tc := range map[string]struct {
		change    change
		secretNow bool
		want      request.Omission
	}{
		"secret now":           {func(*ledger.Transcript, *notifier.Delivery) {}, true, request.OmittedSecret},
		"secret at acceptance": {func(_ *ledger.Transcript, d *notifier.Delivery) { d.Terms.Secret = true }, false, request.OmittedSecret},
		"expired secret":       {func(_ *ledger.Transcript, d *notifier.Delivery) { d.Terms.Secret, d.Content = true, nil }, false, request.OmittedSecret},
		"expired":              {func(_ *ledger.Transcript, d *notifier.Delivery) { d.Content = nil }, false, request.OmittedExpired},
		"erased": {func(t *ledger.Transcript, d *notifier.Delivery) {
			t.Notification.Recipient, *d = "", notifier.Delivery{}
		}, false, request.OmittedErased},
		"cancellation": {func(_ *ledger.Transcript, d *notifier.Delivery) {
			*d = notifier.Delivery{Terms: notifier.Terms{Cancellation: true}}
		}, false, request.OmittedCancellation},
		"truncated content":  {func(_ *ledger.Transcript, d *notifier.Delivery) { d.Content = d.Content[:3] }, false, request.OmittedDamaged},
		"unreadable address": {func(_ *ledger.Transcript, d *notifier.Delivery) { d.Address.Value = "" }, false, request.OmittedDamaged},
		"unreadable file":    {func(t *ledger.Transcript, _ *notifier.Delivery) { t.Damaged = true }, false, request.OmittedDamaged},
	} {
		in := emailTranscript()
		tc.change(in, &in.Records[0].Delivery)
		if got := appendRecords(nil, in, tc.secretNow)[0]; got.ContentOmitted != tc.want || got.Content != nil || got.Attachments != nil {
			t.Errorf("%s: got %+v, want only the reason %s", name, got, tc.want)
		}
	}
}

func TestAppendRecords_RedactsFailuresOfATypeThatBecameSecret(t *testing.T) {
	t.Parallel()
	const rejection, acceptance = "554 blocked: your PIN is 4711", "250 queued as A1"
	for secretNow, want := range map[bool]string{false: rejection, true: "554"} {
		in := emailTranscript()
		d := &in.Notification.Deliveries[0]
		d.Attempts = []notifier.AttemptView{{Outcome: "unknown", ProviderStatus: rejection}, {Outcome: "sent", ProviderStatus: acceptance}}
		d.Receipts = []notifier.ReceiptView{{State: notifier.StateRejected, ProviderStatus: rejection}}
		r := appendRecords(nil, in, secretNow)[0]
		got := []string{r.Attempts[0].ProviderStatus, r.Attempts[1].ProviderStatus, r.Receipts[0].ProviderStatus}
		if diff := cmp.Diff([]string{want, acceptance, want}, got); diff != "" {
			t.Errorf("secret now %t: statuses (-want +got):\n%s", secretNow, diff)
		}
	}
}

func TestIsSecretNow(t *testing.T) {
	t.Parallel()
	const common = "order: claim_first\nchannels: [sms]\n"
	policies, _ := policy.Load(fstest.MapFS{
		"alert.yaml": {Data: []byte(common + "renamed_from: [old_alert, split]\n")},
		"pin.yaml":   {Data: []byte(common + "renamed_from: [old_pin, split]\ndata: {pin: {filled: true, secret: true}}\n")},
	}, ".")
	for typ, want := range map[string]bool{"alert": false, "old_alert": false, "pin": true, "old_pin": true, "split": true, "removed": false} {
		if got := isSecretNow(policies, typ); got != want {
			t.Errorf("%s: got %t, want %t", typ, got, want)
		}
	}
}

// generatedTranscripts is a ledger in which every ID has deliveries with the same content, and every read takes delay.
type generatedTranscripts struct {
	store.Database
	deliveries, contentBytes int
	delay                    time.Duration
}

func (l generatedTranscripts) Transcripts(_ context.Context, _ string, ids []notifier.ID, maxBytes int) (found []ledger.Transcript, read int, _ error) {
	time.Sleep(l.delay)
	content := make([]byte, l.contentBytes)
	for size := 0; read < len(ids) && size < maxBytes; read++ {
		n := &notifier.Notification{ID: ids[read], Recipient: "u_1", Deliveries: make([]notifier.DeliveryState, l.deliveries)}
		found = append(found, ledger.Transcript{Notification: n, Records: make(ledger.Records, l.deliveries)})
		found[read].Records[0].Delivery.Content = content
		size += len(content)
	}
	return found, read, nil
}

func TestExport_EndsAPageEarly(t *testing.T) {
	t.Parallel()
	ids := make([]notifier.ID, 500)
	for i := range ids {
		ids[i] = notifier.ID{byte(i >> 8), byte(i)}
	}
	for name, tc := range map[string]struct {
		ledger generatedTranscripts
		want   int
	}{
		"ordinary messages":        {generatedTranscripts{deliveries: 3, contentBytes: 10_000, delay: time.Second}, 500},
		"one message above 8 MiB":  {generatedTranscripts{deliveries: 1, contentBytes: 12 << 20}, 1},
		"messages of 1 MiB":        {generatedTranscripts{deliveries: 1, contentBytes: 1 << 20}, 8},
		"100 deliveries each":      {generatedTranscripts{deliveries: 100}, 210},
		"three seconds each batch": {generatedTranscripts{deliveries: 1, delay: 3 * time.Second}, 2 * exportBatch},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := enginetest.New(t, sqlite.Open)
			tc.ledger.Database = f.Ledger.Database
			f.Ledger.Database = tc.ledger
			records, read, err := newService(f).Export(t.Context(), tenant, "archive", ids)
			if err != nil || read != tc.want || len(records) != read*tc.ledger.deliveries {
				t.Errorf("%s: got %d records of %d notifications, %v; want all of %d", name, len(records), read, err, tc.want)
			}
		})
	}
}

func TestExport_AppliesPoliciesAndAuditsEveryBatch(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	f := enginetest.New(t, sqlite.Open)
	f.Log = slog.New(slog.NewTextHandler(&log, nil))
	f.Ledger.Database = generatedTranscripts{Database: f.Ledger.Database, deliveries: 1}
	ids := make([]notifier.ID, 2*exportBatch+1)
	for i := range ids {
		ids[i][0] = byte(i)
	}
	records, _, err := newService(f).Export(t.Context(), tenant, "archive", ids)
	if err != nil || len(records) <= exportBatch {
		t.Fatalf("got %d records, %v; want more than one batch", len(records), err)
	}
	if got := strings.Count(log.String(), notifier.IDPrefix); got != len(records) {
		t.Errorf("got %d audited IDs, want %d", got, len(records))
	}
	if got := records[0].ContentOmitted; got == request.OmittedSecret {
		t.Errorf("got the omission %q for a type without a policy, whose delivery was not secret", got)
	}
}

func TestRecordView_KeepsLinesShort(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	(&Service{log: slog.New(slog.NewJSONHandler(&log, nil))}).RecordView(tenant, "sam", make([]notifier.ID, 1001))
	if got := strings.Count(log.String(), notifier.IDPrefix); got != 1001 {
		t.Errorf("got %d IDs, want all 1001", got)
	}
	for line := range strings.Lines(log.String()) {
		if len(line) > 16<<10 {
			t.Errorf("got a line of %d bytes, want at most 16 KiB", len(line))
		}
	}
}

func TestExport_IsAudited(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	f := enginetest.New(t, sqlite.Open)
	f.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelError}))
	s, first, second := newService(f), f.Accept("first").Notification, f.Accept("second").Notification
	for name, want := range map[string]int{tenant: 2, "other": 0} {
		if records, _, err := s.Export(t.Context(), name, "archive", []notifier.ID{second, {1}, first}); err != nil || len(records) != want {
			t.Errorf("tenant %s: got %d records, %v; want %d", name, len(records), err, want)
		}
	}
	s.RecordView(tenant, "sam", nil)
	s.RecordView(tenant, "sam", []notifier.ID{first})
	var got []string
	for line := range strings.Lines(log.String()) {
		_, record, _ := strings.Cut(strings.TrimSpace(line), "msg=audit ")
		got = append(got, record)
	}
	want := []string{
		fmt.Sprintf(`action=export tenant=shop target=%s,%s by=archive why=""`, second, first),
		fmt.Sprintf(`action=view tenant=shop target=%s by=sam why=""`, first),
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("audit records (-want +got):\n%s", diff)
	}
}
