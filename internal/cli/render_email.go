package cli

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/channels"
	"github.com/notifier/notifier/channels/email"
	"github.com/notifier/notifier/internal/text/lazyregexp"
)

// emailPreview holds the flags with which render writes an email to files.
type emailPreview struct {
	eml, html string
	files     []notifier.Attachment
}

func (e *emailPreview) define(f *flag.FlagSet) {
	f.StringVar(&e.eml, "eml", "", "write the email to this `file`, to open in an email client")
	f.StringVar(&e.html, "html", "", "write the email's HTML to this `file`, to open in a browser")
	attachmentFlags(f, &e.files)
}

func (e *emailPreview) isRequested() bool { return e.eml != "" || e.html != "" }

// write writes the requested files for the type's first email channel.
func (e *emailPreview) write(all *renderedType) error {
	i := slices.IndexFunc(all.Channels, func(c renderedChannel) bool { return c.Channel == notifier.ChannelEmail })
	if i < 0 {
		return fmt.Errorf("-eml and -html require an email channel, and type %s has none", all.Type)
	}
	if e.html != "" {
		if err := e.writeHTML(&all.Channels[i]); err != nil {
			return fmt.Errorf("-html: %w", err)
		}
	}
	if e.eml != "" {
		if err := e.writeEML(all.Channels[i].Content); err != nil {
			return fmt.Errorf("-eml: %w", err)
		}
	}
	return nil
}

func (e *emailPreview) writeEML(content notifier.Content) error {
	d := notifier.Delivery{Address: notifier.Address{Value: "recipient@example.com"}, Content: content, AcceptedAt: time.Now(),
		EffectKey: notifier.Child("preview", string(content)), Terms: notifier.Terms{Attachments: len(e.files) > 0}}
	var eml bytes.Buffer
	if err := email.Preview(&eml, &channels.Call{Delivery: &d, Fence: 1, Attachments: &e.files}); err != nil {
		return err
	}
	return os.WriteFile(e.eml, eml.Bytes(), 0o600)
}

var cidURL = lazyregexp.New(`cid:[\w.@-]+`)

// writeHTML embeds inline images, because browsers cannot resolve cid: URLs.
func (e *emailPreview) writeHTML(c *renderedChannel) error {
	var content struct{ HTML string }
	if err := json.Unmarshal(c.Content, &content); err != nil {
		return err
	}
	if content.HTML == "" {
		return fmt.Errorf("%s has no HTML body; use -eml", c.Template)
	}
	page := cidURL.ReplaceAllStringFunc(content.HTML, func(url string) string {
		for _, f := range e.files {
			if url == "cid:"+f.ContentID {
				media, _, _ := strings.Cut(f.ContentType, ";")
				return "data:" + media + ";base64," + base64.StdEncoding.EncodeToString(f.Content)
			}
		}
		return url
	})
	// The byte-order mark declares the encoding, as the MIME header does in an email.
	return os.WriteFile(e.html, []byte("\ufeff"+page), 0o600)
}
