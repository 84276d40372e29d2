package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/testkit"
)

// newFilesTest returns a server whose type "bill" allows attachments of maxBytes, and a folder with the given files.
func newFilesTest(t *testing.T, maxBytes string, files map[string]string) (f *fanoutTest, folder string) {
	dir, sim := newSimulatedProject(t)
	testkit.WriteFiles(t, dir, map[string]string{
		"policies/bill.yaml":        "order: claim_first\nchannels: [{channel: email}]\nattachments: {max_bytes: " + maxBytes + "}\ndata: {name: {}}\n",
		"templates/bill/email.yaml": "{text: Hi, subject: Statement}",
	})
	c := newCLI(t, nil)
	c.env = map[string]string{"NOTIFIER_SERVER": c.serve(filepath.Join(dir, configName)).url}
	folder = t.TempDir()
	testkit.WriteFiles(t, folder, files)
	return &fanoutTest{c, sim}, folder
}

const filesHeader = "recipient,email,attachment\n"

func TestFanoutFiles_RejectsOnlyBadRows(t *testing.T) {
	t.Parallel()
	f, parent := newFilesTest(t, "10", map[string]string{
		"outside.pdf": "private", "pdf/good.pdf": "%PDF", "pdf/empty.pdf": "", "pdf/large.pdf": "12345678901", "pdf/eu/a.pdf": "%PDF",
	})
	dir := filepath.Join(parent, "pdf")
	if err := os.Symlink("../outside.pdf", filepath.Join(dir, "link.pdf")); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mkfifo(filepath.Join(dir, "pipe.pdf"), 0o600); err != nil {
		t.Fatal(err)
	}
	const escapes = ": path escapes from parent"
	outside := filepath.Join(parent, "outside.pdf")
	for path, want := range map[string]string{
		"../outside.pdf": "attachment: ../outside.pdf" + escapes,
		outside:          "attachment: " + outside + escapes,
		"link.pdf":       "attachment: link.pdf" + escapes,
		"missing.pdf":    "attachment: missing.pdf: no such file",
		"empty.pdf":      "attachment: empty.pdf: the file is empty",
		"pipe.pdf":       "attachment: pipe.pdf: is not a regular file",
		"eu":             "attachment: eu: is not a regular file",
		"":               "attachment: is empty",
		"large.pdf":      "payload_too_large",
	} {
		f.upload(filesHeader+"1,a@example.com,"+path+"\n2,b@example.com,good.pdf\n", "-attach-dir "+dir, 1, "f.csv:2: "+want, " 1 rejected")
	}
	f.upload(`{"recipient":"1","email":"a@example.com","attachment":["good.pdf"]}
		{"recipient":"1","to":{"email":"a@example.com"},"attachment":"good.pdf"}
		{"recipient":"3","email":"c@example.com","attachment":"eu/a.pdf"}`, "-attach-dir "+dir, 1,
		"f.csv:1: attachment: must be a string", "f.csv:2: -attach-dir requires flat objects", "1 added")
	f.wantEmails("b@example.com: Statement", "c@example.com: Statement")
}

func TestFanoutFiles_StopsBeforeSending(t *testing.T) {
	t.Parallel()
	f, dir := newFilesTest(t, "0", map[string]string{"1.pdf": "one", "2.pdf": "two"})
	const file = filesHeader + "1,a@example.com,1.pdf\n2,b@example.com,2.pdf\n"
	f.upload(file, "-attach-dir "+filepath.Join(dir, "missing"), 2, "-attach-dir", "no such file")
	f.upload(file, "-attach-dir=", 2, "-attach-dir")
	f.upload("recipient,email\n1,a@example.com\n", "-attach-dir "+dir, 1, `no column "attachment"`)
	f.upload(file, "", 1, "data.attachment", "add -attach-dir")
	f.upload(file, "-attach-dir "+dir, 1, "notifier: ", "f.csv:2:", "does not allow attachments")
	f.wantEmails()
}

func TestFanoutFiles_ReportsFileThatIsNotSent(t *testing.T) {
	t.Parallel()
	f, dir := newFilesTest(t, "10", map[string]string{"1.pdf": "one", "1b.pdf": "savings", "2.pdf": "two"})
	const file = "recipient,email,PDF\n1,a@example.com,1.pdf\n1,a@example.com,1b.pdf\n1,a@example.com,./1.pdf\n2,b@example.com,2.pdf\n"
	const second = "f.csv:3: line 2 has the same recipient with different data"
	flags := "-column attachment=PDF -attach-dir " + dir
	f.upload(file, flags+" -dry-run", 1, second, "2 valid, 1 duplicate, 1 rejected")
	f.upload(file, flags, 1, second, "2 added, 1 already added, 1 rejected")
	testkit.WriteFiles(t, dir, map[string]string{"2.pdf": "changed"})
	f.upload(file, flags, 1, "f.csv:5: the recipient was already added with another file", "0 added, 2 already added, 2 rejected")
	const inline = `{"recipient":"3","to":{"email":"c@example.com"},"attachments":[{"filename":"a.txt","content_type":"text/plain","content":"QQ=="}]}` + "\n"
	f.upload(inline+strings.Replace(inline, "QQ==", "Qg==", 1), "", 1, "f.csv:2: line 1 has the same recipient with different data")
	f.wantEmails("a@example.com: Statement", "b@example.com: Statement", "c@example.com: Statement")
}

func TestFanoutFiles_WarnsOnceAboutSharedFile(t *testing.T) {
	t.Parallel()
	f, dir := newFilesTest(t, "10", map[string]string{
		"1.pdf": "one", "2.pdf": "two", "copy.pdf": "one",
		"copied.csv": filesHeader + "1,a@example.com,1.pdf\n2,b@example.com,copy.pdf\n",
		"own.csv":    filesHeader + "1,a@example.com,1.pdf\n1,a@example.com,1.pdf\n2,b@example.com,2.pdf\n",
		"shared.csv": filesHeader + "1,a@example.com,1.pdf\n2,b@example.com,./1.pdf\n3,c@example.com,1.pdf\n",
	})
	for name, want := range map[string]int{"own.csv": 0, "shared.csv": 1, "copied.csv": 1} {
		_, stderr, code := f.run("fanout", filepath.Join(dir, name), "-type", "bill", "-key", "k", "-attach-dir", dir, "-dry-run")
		found := regexp.MustCompile(`\.csv:3: \S+ is identical to the file that line 2 sends`).FindAllString(stderr, -1)
		if code != 0 || strings.Count(stderr, "warning:") != want || len(found) != want {
			t.Errorf("%s: got exit code %d and %q, want %d warnings", name, code, stderr, want)
		}
	}
}

// The largest file exceeds the body limit of a fan-out without attachments, and the other fields keep their own limit.
func TestFanoutFiles_Sizes(t *testing.T) {
	t.Parallel()
	f, dir := newFilesTest(t, "10485760", map[string]string{"small.pdf": "one", "large.pdf": strings.Repeat("x", notifier.MaxAttachmentBytes)})
	const row = `{"recipient":"%s","email":"a@example.com","attachment":"%s","name":"%s"}` + "\n"
	file := fmt.Sprintf(row+row+row, "1", "small.pdf", "", "2", "large.pdf", "", "3", "small.pdf", strings.Repeat("x", 257<<10))
	tomorrow := time.Now().Add(24 * time.Hour).Format(time.RFC3339)
	f.upload(file, "-attach-dir "+dir+" -send-at "+tomorrow, 1, "f.csv:3: request_too_large", "2 added")
	id := regexp.MustCompile(`fan_\w+`).FindString(f.mustRun("fanouts"))
	if got := f.mustRun("cancel", "-fanout", id, "-yes"); !strings.Contains(got, "2 cancelled") {
		t.Errorf("got %q, want both members cancelled", got)
	}
}
