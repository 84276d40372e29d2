package simulate

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
)

// alertTitle returns the title that a device would display. Like a device, it
// tolerates duplicate keys and invalid UTF-8.
func alertTitle(payload []byte) string {
	var v struct {
		APS struct {
			Alert alert `json:"alert"`
		} `json:"aps"`
	}
	if json.Unmarshal(payload, &v, jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true)) != nil {
		return ""
	}
	return v.APS.Alert.Title
}

type alert struct {
	Title string `json:"title"`
}

func (a *alert) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	if d.PeekKind() == '"' {
		return json.UnmarshalDecode(d, &a.Title)
	}
	type fields alert
	return json.UnmarshalDecode(d, (*fields)(a))
}
