package compression

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/corrupt"
)

// newsletter returns content of about size bytes. Its text depends on issue, and is interrupted by name every 2 KB.
func newsletter(issue uint64, size int, name string) []byte {
	random := rand.New(rand.NewPCG(issue, 1))
	text := []byte(`{"html":"`)
	for i := 0; len(text) < size; i++ {
		text = fmt.Appendf(text, "%x ", random.Uint32())
		if i%230 == 0 {
			text = append(text, name...)
		}
	}
	return append(text, `"}`...)
}

func compressOne(c *Codec, channel notifier.Channel, content []byte, d *Dictionary) Value {
	delivery := notifier.Delivery{Lane: notifier.Lane{Channel: channel}, Content: content, Terms: notifier.Terms{TemplateVersion: "v"}}
	return c.Compress([]notifier.Delivery{delivery}, map[string]*Dictionary{"v": d})[0]
}

// One codec alternates between dictionaries and sizes, and another one, as on a second node, reads the result.
func TestCodec_RoundTrip(t *testing.T) {
	t.Parallel()
	var writer, reader Codec
	sizes := []int{100, MinSize, 60_000, 300_000, 2 * windowSize}
	dictionaries := []*Dictionary{nil}
	for _, size := range sizes {
		dictionaries = append(dictionaries, writer.NewDictionary(newsletter(uint64(size), size, "Example")))
	}
	for _, size := range sizes {
		for _, d := range dictionaries {
			content := newsletter(uint64(size), size, "Ann")
			stored := compressOne(&writer, notifier.ChannelEmail, content, d)
			loaded, err := reader.LoadDictionary(stored.Dictionary.Hash(), func() ([]byte, error) { return d.Stored(), nil })
			if err != nil {
				t.Fatal(err)
			}
			if got, err := reader.Decompress(Value{stored.Bytes, loaded}); err != nil || !bytes.Equal(got, content) {
				t.Errorf("%d bytes with dictionary %x: got %d bytes, %v", size, d.Hash(), len(got), err)
			}
		}
	}
}

func TestCodec_Sizes(t *testing.T) {
	t.Parallel()
	var c Codec
	d := c.NewDictionary(newsletter(1, 60_000, "Example"))
	if got := len(compressOne(&c, notifier.ChannelEmail, newsletter(1, 60_000, "Ann"), d).Bytes); got > 700 {
		t.Errorf("a newsletter takes %d bytes, want at most 700", got)
	}
	for channel, size := range map[notifier.Channel]int{notifier.ChannelEmail: MinSize - 100, notifier.ChannelSMS: 2 * MinSize} {
		content := newsletter(1, size, "Ann")
		if got := compressOne(&c, channel, content, d); !bytes.Equal(got.Bytes, content) || got.Dictionary != nil {
			t.Errorf("%s of %d bytes was compressed", channel, size)
		}
	}
}

func TestCodec_DamagedData(t *testing.T) {
	t.Parallel()
	var c Codec
	own, other := c.NewDictionary(newsletter(1, 9000, "Example")), c.NewDictionary(newsletter(2, 9000, "Example"))
	frame := compressOne(&c, notifier.ChannelEmail, newsletter(1, 9000, "Ann"), own).Bytes
	for name, stored := range map[string][]byte{"missing": nil, "truncated": own.Stored()[:100], "another": other.Stored()} {
		loaded, err := c.LoadDictionary(own.Hash(), func() ([]byte, error) { return stored, nil })
		if loaded != nil || err != nil {
			t.Errorf("%s dictionary: got one, or %v", name, err)
		}
	}
	for name, v := range map[string]Value{"no dictionary": {frame, nil}, "another dictionary": {frame, other}, "truncated frame": {frame[:len(frame)-1], own}} {
		if _, err := c.Decompress(Value{frame, own}); err != nil { // a reused decoder must not keep this dictionary
			t.Fatal(err)
		}
		if got, err := c.Decompress(v); got != nil || !errors.Is(err, corrupt.Err) {
			t.Errorf("%s: got %d bytes, %v; want corrupt", name, len(got), err)
		}
	}
	// A ledger that is unavailable must not make content corrupt.
	if _, err := c.LoadDictionary(own.Hash(), func() ([]byte, error) { return nil, errors.ErrUnsupported }); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("got %v, want the error of the read", err)
	}
}
