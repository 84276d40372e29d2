package webpush

import (
	"crypto/ecdh"
	"encoding/base64"
	"testing"

	"github.com/notifier/notifier"
)

// The values are the example of RFC 8291 section 5.
func TestEncrypt_RFCExample(t *testing.T) {
	t.Parallel()
	const want = "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_" +
		"yl95bQpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN"
	private, _ := decodeKey("yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw")
	salt, _ := decodeKey("DGv6ra1nlYgDCS1FRnbzlw")
	key, err := ecdh.P256().NewPrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	body, err := encryptWith(key, salt, []byte("When I grow up, I want to be a watermelon"), notifier.PushKeys{
		P256dh: "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4", Auth: "BTBZMqHH6r4Tts7J_aSIgg"})
	if got := base64.RawURLEncoding.EncodeToString(body); got != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}
