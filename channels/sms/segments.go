package sms

import (
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// SMS encodings (3GPP TS 23.038).
const (
	gsm7 = "GSM-7"
	ucs2 = "UCS-2"
)

// These are the capacities of one 140-byte SMS segment, in 7-bit characters for GSM-7
// and 16-bit units for UCS-2. The smaller values apply to a message that is split into
// several segments, because each then needs a 6-byte header (3GPP TS 23.040 section
// 9.2.3.24.1).
const (
	gsm7Alone, gsm7Long = 160, 153
	ucs2Alone, ucs2Long = 70, 67
)

// These are the characters that the 7-bit SMS encoding supports (3GPP TS 23.038
// section 6.2.1). Each character in gsmExtension counts as two. Form feed is omitted
// because it is not allowed in message text.
const (
	gsmBasic = "@£$¥èéùìòÇ\nØø\rÅå" + "Δ_ΦΓΛΩΠΨΣΘΞÆæßÉ" + " !\"#¤%&'()*+,-./" + "0123456789:;<=>?" +
		"¡ABCDEFGHIJKLMNO" + "PQRSTUVWXYZÄÖÑÜ§" + "¿abcdefghijklmno" + "pqrstuvwxyzäöñüà"
	gsmExtension = "^{}\\[~]|€"
)

// countSegments returns the encoding and segment count of text. One character outside
// the GSM alphabet makes the whole message UCS-2.
func countSegments(text string) (encoding string, n int) {
	if strings.ContainsFunc(text, func(r rune) bool { return septetCount(r) == 0 }) {
		return ucs2, packSegments(text, utf16Length, ucs2Alone, ucs2Long)
	}
	return gsm7, packSegments(text, septetCount, gsm7Alone, gsm7Long)
}

// septetCount returns the number of 7-bit units that r takes in the GSM-7 SMS encoding, or
// 0 if r cannot be encoded.
func septetCount(r rune) int {
	switch {
	case strings.ContainsRune(gsmBasic, r):
		return 1
	case strings.ContainsRune(gsmExtension, r):
		return 2
	default:
		return 0
	}
}

// utf16Length returns the length of r in UTF-16 code units. Phones decode UCS-2 as
// UTF-16.
func utf16Length(r rune) int {
	if r > 0xffff {
		return 2
	}
	return 1
}

// packSegments returns the number of SMS segments needed for text. A character that counts as
// two, such as an emoji, is never split across segments.
func packSegments(text string, size func(rune) int, alone, long int) int {
	total, n, used := 0, 1, 0
	for _, r := range text {
		s := size(r)
		total += s
		if used+s > long {
			n, used = n+1, 0
		}
		used += s
	}
	if total <= alone {
		return 1
	}
	return n
}

// Advice warns if one character, or only punctuation, forces UCS-2 and thereby raises the number of segments. It
// returns "" otherwise.
func (Kind) Advice(fields map[string]any) string {
	text, _ := fields["text"].(string)
	text = normalizeText(text)
	var foreign []rune
	plain := strings.Map(func(r rune) rune {
		if septetCount(r) > 0 {
			return r
		}
		if !slices.Contains(foreign, r) {
			foreign = append(foreign, r)
		}
		return '?'
	}, text)
	_, segments := countSegments(text)
	_, fewer := countSegments(plain)
	if fewer >= segments || len(foreign) > 1 && slices.ContainsFunc(foreign, func(r rune) bool { return !unicode.IsPunct(r) }) {
		return ""
	}
	return fmt.Sprintf("%#U forces UCS-2, so the example needs %d segments instead of %d; use only characters of the GSM alphabet", foreign, segments, fewer)
}
