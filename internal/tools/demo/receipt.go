package demo

import (
	"fmt"
	"time"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/client"
)

func receiptMessage(n int, address string) *client.Message {
	return &client.Message{
		Type: receipt, Recipient: customerID(n), To: emailTo(address),
		Data: map[string]any{
			"name": "Alex", "order_id": orderID(n), "paid_at": time.Now().Format(time.RFC3339), "currency": "EUR", "total": 149,
			"items": []map[string]any{{"name": "Tent", "quantity": 1, "price": 149, "amount": 149}},
		},
		Attachments: []notifier.Attachment{{
			Filename: "receipt-" + orderID(n) + ".pdf", ContentType: "application/pdf", Content: receiptPDF(n),
		}},
	}
}

// receiptPDF returns a one-line PDF document.
func receiptPDF(n int) []byte {
	text := "BT /F1 16 Tf 72 770 Td (Receipt for order " + orderID(n) + ") Tj ET"
	objects := []string{
		"<</Type/Catalog/Pages 2 0 R>>",
		"<</Type/Pages/Kids[3 0 R]/Count 1>>",
		"<</Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]/Resources<</Font<</F1 4 0 R>>>>/Contents 5 0 R>>",
		"<</Type/Font/Subtype/Type1/BaseFont/Helvetica>>",
		fmt.Sprintf("<</Length %d>>\nstream\n%s\nendstream", len(text), text),
	}
	pdf, xref := []byte("%PDF-1.4\n"), []byte("0000000000 65535 f \n")
	for i, object := range objects {
		xref = fmt.Appendf(xref, "%010d 00000 n \n", len(pdf))
		pdf = fmt.Appendf(pdf, "%d 0 obj\n%s\nendobj\n", i+1, object)
	}
	size := len(objects) + 1
	return fmt.Appendf(pdf, "xref\n0 %d\n%strailer\n<</Size %d/Root 1 0 R>>\nstartxref\n%d\n%%%%EOF\n", size, xref, size, len(pdf))
}
