package phrase

import "strings"

// CarrierError explains the error code in the status of an SMS receipt, such as "undelivered 30007". It knows the common
// codes of Twilio (300xx) and Telnyx (400xx), and returns "" for any other.
func CarrierError(status string) string {
	_, codes, _ := strings.Cut(status, " ")
	code, _, _ := strings.Cut(codes, ",")
	switch code {
	case "30001", "40011":
		return "The sender exceeded the rate that the provider or carrier allows. Lower the account's max_per_second."
	case "30002":
		return "The provider has suspended the account. Contact its support."
	case "30003":
		return "The phone was off or had no signal. Try again later, or use another channel."
	case "30004":
		return "The recipient or their carrier blocks these messages. Use another channel."
	case "30005", "40012":
		return "The carrier did not recognize the number, or the phone is out of service. Confirm the number with the recipient."
	case "30006", "40001":
		return "The number is a landline, or the provider cannot reach its carrier. Ask the recipient for a mobile number."
	case "30007", "40002", "40015":
		return "A spam filter of the carrier or provider blocked the message. Check its text and links, and the sender's registration."
	case "40003":
		return "The carrier's spam filter has blocked the sender's number permanently. Contact the provider."
	case "30008", "40004", "40008":
		return "The carrier did not deliver the message, and gave no reason. If this repeats, contact the provider."
	case "30032":
		return "The sender's toll-free number is not verified. Complete its verification with the provider."
	case "30034", "40010":
		return "The sender's number is not registered for US business messaging (A2P 10DLC). Register it with the provider."
	case "30036", "40005", "40014":
		return "The message expired in the queue of the provider or carrier. Check whether the sender's number has a backlog."
	}
	return ""
}
