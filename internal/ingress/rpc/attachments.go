package rpc

import (
	"google.golang.org/protobuf/proto"

	"github.com/notifier/notifier"
	"github.com/notifier/notifier/internal/ingress/calls"
	notifierv1 "github.com/notifier/notifier/proto/notifier/v1"
)

// readAttachments returns a request's attachments. It fails if the rest of the request exceeds its size limit.
func readAttachments(in *notifierv1.SendRequest) (files []notifier.Attachment, err error) {
	size := proto.Size(in)
	for _, f := range in.Attachments {
		size -= proto.Size(f)
		files = append(files, notifier.Attachment{Filename: f.Filename, ContentType: f.ContentType, ContentID: f.ContentId, Content: f.Content})
	}
	return files, calls.CheckSize(size)
}

func encodeAttachments(files []notifier.AttachmentView) (out []*notifierv1.AttachmentView) {
	for _, f := range files {
		out = append(out, &notifierv1.AttachmentView{Filename: f.Filename, ContentType: f.ContentType, ContentId: f.ContentID, Size: int32(f.Size)})
	}
	return out
}
