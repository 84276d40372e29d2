package webpush

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ecdh"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/notifier/notifier"
)

// encrypt returns the request body for a subscription, with a new key pair and salt.
func encrypt(plaintext []byte, to notifier.PushKeys) ([]byte, error) {
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	salt := make([]byte, 16)
	_, _ = rand.Read(salt) // never fails
	return encryptWith(key, salt, plaintext, to)
}

// encryptWith encodes plaintext as one aes128gcm record without padding (RFC 8291 section 3.4).
// A push service can therefore see a message's length.
func encryptWith(key *ecdh.PrivateKey, salt, plaintext []byte, to notifier.PushKeys) ([]byte, error) {
	point, errPoint := decodeKey(to.P256dh)
	auth, errAuth := decodeKey(to.Auth)
	browser, err := ecdh.P256().NewPublicKey(point)
	if err := errors.Join(errPoint, errAuth, err); err != nil {
		return nil, err
	}
	shared, err := key.ECDH(browser)
	if err != nil {
		return nil, err
	}
	public := key.PublicKey().Bytes()
	secret, errSecret := hkdf.Key(sha256.New, shared, auth, "WebPush: info\x00"+string(point)+string(public), 32)
	contentKey, errKey := hkdf.Key(sha256.New, secret, salt, "Content-Encoding: aes128gcm\x00", 16)
	nonce, errNonce := hkdf.Key(sha256.New, secret, salt, "Content-Encoding: nonce\x00", 12)
	block, err := aes.NewCipher(contentKey)
	if err := errors.Join(errSecret, errKey, errNonce, err); err != nil {
		return nil, err
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		return nil, err
	}
	const lastRecord = 2
	header := slices.Concat(salt, binary.BigEndian.AppendUint32(nil, maxBodyBytes), []byte{byte(len(public))}, public)
	return gcm.Seal(header, nonce, append(slices.Clip(plaintext), lastRecord), nil), nil
}
