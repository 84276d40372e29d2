package journal

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"

	"github.com/klauspost/compress/zstd"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/storage/ledger"
)

// Codec converts the entries that hold addresses. They are JSON, compressed with Zstandard and encrypted with AES-GCM.
type Codec struct {
	aead       cipher.AEAD
	compress   *zstd.Encoder
	decompress *zstd.Decoder
}

// NewCodec derives the key from the ledger's link secret, which every backup has.
func NewCodec(linkSecret []byte) (*Codec, error) {
	key, err := hkdf.Key(sha256.New, linkSecret, nil, "notifier journal", sha256.Size)
	if err != nil {
		return nil, err
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	c := new(Codec)
	if c.aead, err = cipher.NewGCMWithRandomNonce(block); err != nil {
		return nil, err
	}
	c.compress, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<16))
	if err != nil {
		return nil, err
	}
	c.decompress, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	return c, err
}

// storedChoices is the stored form of Choices. Its rows add the fields that their API representation omits.
type storedChoices struct {
	Suppressions []storedSuppression
	Consents     []ledger.Consent
	Reports      []string
	Pauses       []storedPause
	Fanouts      []storedFanout
	Versions     []Version
	Backlogs     []Doubt
	Records      []byte
}

type storedSuppression struct {
	Row             notifier.Suppression
	Tenant, Address string
	Origin          notifier.SuppressionOrigin
}

type storedPause struct {
	Row      notifier.Pause
	Declined bool
}

type storedFanout struct {
	Row         CancelledFanout
	Tenant      string
	Fingerprint []byte
}

// EncodeChoices returns an entry of PartChoices.
func (c *Codec) EncodeChoices(all *Choices) ([]byte, error) {
	stored := storedChoices{Consents: all.Consents, Reports: all.Reports, Versions: all.Versions, Backlogs: all.Backlogs}
	for _, s := range all.Suppressions {
		stored.Suppressions = append(stored.Suppressions, storedSuppression{s, s.Tenant, s.Address.Value, s.Origin})
	}
	for _, p := range all.Pauses {
		stored.Pauses = append(stored.Pauses, storedPause{p, p.Declined})
	}
	for _, f := range all.Fanouts {
		stored.Fanouts = append(stored.Fanouts, storedFanout{f, f.Tenant, f.Fingerprint})
	}
	for i := range all.Records {
		stored.Records = all.Records[i].Append(stored.Records)
	}
	return c.seal(&stored)
}

// DecodeChoices reverses EncodeChoices. Its errors match ErrDamaged.
func (c *Codec) DecodeChoices(data []byte) (*Choices, error) {
	var stored storedChoices
	if err := c.open(data, &stored); err != nil {
		return nil, err
	}
	items, err := DecodeSends(stored.Records)
	all := &Choices{Consents: stored.Consents, Reports: stored.Reports, Versions: stored.Versions, Backlogs: stored.Backlogs, Records: items.Records}
	for _, s := range stored.Suppressions {
		s.Row.Tenant = s.Tenant
		s.Row.Address.Value = s.Address
		s.Row.Origin = s.Origin
		all.Suppressions = append(all.Suppressions, s.Row)
	}
	for _, p := range stored.Pauses {
		p.Row.Declined = p.Declined
		all.Pauses = append(all.Pauses, p.Row)
	}
	for _, f := range stored.Fanouts {
		f.Row.Tenant = f.Tenant
		f.Row.Fingerprint = f.Fingerprint
		all.Fanouts = append(all.Fanouts, f.Row)
	}
	return all, err
}

// EncodeUnstored returns an entry of PartUnstored.
func (c *Codec) EncodeUnstored(u *Unstored) ([]byte, error) { return c.seal(u) }

// DecodeUnstored reverses EncodeUnstored. Its errors match ErrDamaged.
func (c *Codec) DecodeUnstored(data []byte) (*Unstored, error) {
	u := new(Unstored)
	return u, c.open(data, u)
}

func (c *Codec) seal(value any) ([]byte, error) {
	text, err := json.Marshal(value, json.OmitZeroStructFields(true), jsontext.AllowInvalidUTF8(true))
	if err != nil {
		return nil, fmt.Errorf("encode a journal entry: %w", err)
	}
	return c.aead.Seal(nil, nil, c.compress.EncodeAll(text, nil), nil), nil
}

func (c *Codec) open(data []byte, value any) error {
	text, err := c.aead.Open(nil, nil, data, nil)
	if err == nil {
		text, err = c.decompress.DecodeAll(text, nil)
	}
	if err == nil {
		err = json.Unmarshal(text, value)
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return nil
}
