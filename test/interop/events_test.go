//go:build interop

package interop

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/notifier/notifier/internal/testkit"
)

// eventsApplication completes the guide's Node receiver. It prints its URL, logs each event and response status to
// events.log, and fails to process its first webhook.
const eventsApplication = `
import { appendFileSync } from "node:fs";
import { createServer } from "node:http";

const log = (line) => appendFileSync("events.log", line + "\n");
let calls = 0;

async function processEvents(events) {
  calls++;
  if (calls === 1) throw new Error("database unavailable");
  for (const event of events) log(event.recipient + " " + event.state);
}

const server = createServer(async (request, response) => {
  await receive(request, response);
  log(response.statusCode);
});
server.listen(0, "127.0.0.1", () => console.log("http://127.0.0.1:" + server.address().port));
`

// The guide's Node receiver rejects a wrong signature, accepts the server's, and gets a retry after a processing error.
func TestEvents_NodeReceiver(t *testing.T) {
	t.Parallel()
	_, example, _ := strings.Cut(readText(t, "../../docs/guides/events.md"), "```js\n")
	example, _, _ = strings.Cut(example, "```")
	dir := t.TempDir()
	// The package's source stands in for the installed package, which test/sdk covers. Imports ignore NODE_PATH.
	if err := errors.Join(os.CopyFS(filepath.Join(dir, "src"), os.DirFS("../../sdk/typescript/src")),
		os.Symlink(installedPath(t, "node_modules"), filepath.Join(dir, "node_modules"))); err != nil {
		t.Fatal(err)
	}
	testkit.WriteFiles(t, dir, map[string]string{"package.json": `{"name": "@notifier/client", "type": "module", "exports": "./src/index.ts"}`})
	out := startProgram(t, dir, "env", "EVENTS_SECRET="+newSecret, "node", "--input-type=module", "-e", example+eventsApplication)
	var url string
	if _, err := fmt.Fscanln(out, &url); err != nil {
		t.Fatal(err)
	}

	postSignedEvent(t, url, oldSecret)
	customer := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer customer.Close()
	const script = `cat >notifier.yaml <<END
listen: {http: "127.0.0.1:8080"}
channels: {webhook: {main: {secrets: {default: [$SECRET]}, allow_private: true}}}
tenants: {default: {events: {url: "$URL", secret: $SECRET, allow_private: true}}}
END
mkdir -p policies templates/hello
echo '{order: send_first, expires_after: 1h, channels: [webhook]}' >policies/hello.yaml
echo 'body: {hello: world}' >templates/hello/webhook.yaml
notifier migrate
notifier serve &
notifier send -type hello -recipient Zoë -key hello-1 -to "webhook=$CUSTOMER"
until [ "$(wc -l <events.log)" -ge 4 ]; do sleep 0.1; done`
	runShell(t, dir, script, testkit.AllowKeyless, "URL="+url, "CUSTOMER="+customer.URL, "SECRET="+newSecret, "no_proxy=127.0.0.1")

	const want = "400\n500\nZoë sent\n200\n"
	if got := readText(t, filepath.Join(dir, "events.log")); got != want {
		t.Errorf("the receiver logged %q, want %q", got, want)
	}
}

func postSignedEvent(t *testing.T, url, secret string) {
	t.Helper()
	const id = "evt_1"
	const body = `{"events": [{"recipient": "u_42", "state": "sent"}]}`
	hook, err := standardwebhooks.NewWebhook(secret)
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	signature, err := hook.Sign(id, now, []byte(body))
	if err != nil {
		t.Fatal(err)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("webhook-id", id)
	req.Header.Set("webhook-timestamp", fmt.Sprint(now.Unix()))
	req.Header.Set("webhook-signature", signature)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
}
