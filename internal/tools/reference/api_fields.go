package main

import (
	"io/fs"
	"slices"
)

func apiFieldsPage(repo fs.FS) (*page, error) {
	const source = "api/openapi.json"
	text, err := fs.ReadFile(repo, source)
	if err != nil {
		return nil, err
	}
	doc, err := parseOpenAPI(text)
	if err != nil {
		return nil, err
	}
	errorRows, err := doc.errorRows()
	if err != nil {
		return nil, err
	}
	p := apiPage{newPage("api-fields.md", "API fields", source), doc}
	p.text("[HTTP API](api.md) shows how to call the API. This page lists its endpoints, main fields and [error codes](#error-codes). " +
		"A server's `/openapi.json` has every field, with its limits. A field is a string unless its type is shown, and times use RFC 3339.")
	p.endpoints()
	p.send()
	p.fanout()
	p.search()
	p.actions()
	p.fieldSection(2, "Suppressions", "These are the fields of `POST /v1/suppressions`. "+p.schema("SuppressionRequest").Description,
		p.schemaFields("SuppressionRequest"))
	p.fieldSection(2, "Email reports", "A report that you forward to `POST /v1/receipts/{account}` has these fields.",
		p.schemaFields("MailReport"))
	p.responses()
	p.heading(2, "Error codes")
	p.text("A request that gets a 4xx stored nothing, so a corrected request can use the same idempotency key. " +
		"After a 5xx, the request may have been stored, so **retry only with the same idempotency key.**")
	p.table([]string{"Status", "Code", "Meaning"}, errorRows)
	return p.page, nil
}

// apiPage is the page with the document that it is built from.
type apiPage struct {
	*page
	doc *openAPI
}

func (p apiPage) schema(name string) *jsonSchema { return p.doc.Components.Schemas[name] }

func (p apiPage) schemaFields(name string) fieldList { return p.doc.fields(p.schema(name)) }

func (p apiPage) operation(endpoint string) operation {
	all := p.doc.operations()
	return all[slices.IndexFunc(all, func(op operation) bool { return op.endpoint == endpoint })]
}

func (p apiPage) endpoints() {
	var rows [][]string
	for _, op := range p.doc.operations() {
		var scopes []string
		for _, alternative := range op.Security {
			scopes = append(scopes, alternative["apiKey"]...)
		}
		rows = append(rows, []string{code(op.endpoint), op.Summary, code(scopes...)})
	}
	p.heading(2, "Endpoints")
	p.text("The [API key](authentication.md) needs one of the endpoint's scopes. An endpoint without scopes needs no API key.")
	p.table([]string{"Endpoint", "Purpose", "Scopes"}, rows)
}

func (p apiPage) send() {
	p.fieldSection(2, "Send a notification", "These are the fields of `POST /v1/notifications`, and of each item of a batch.",
		p.schemaFields("NotificationRequest"))

	// A field that several channels describe alike gets one row.
	var fields fieldList
	channels := map[field][]string{}
	for _, channel := range p.schema("Addresses").Properties {
		for _, f := range p.doc.fields(p.doc.resolve(*channel.value.Items)) {
			if channels[f] == nil {
				fields = append(fields, f)
			}
			channels[f] = append(channels[f], channel.name)
		}
	}
	slices.SortStableFunc(fields, func(a, b field) int { return len(channels[a]) - len(channels[b]) })
	var rows [][]string
	for _, f := range fields {
		rows = append(rows, append([]string{code(channels[f]...)}, f.row()...))
	}
	p.heading(3, "Addresses")
	p.table([]string{"Channel", "Field", "Description"}, rows)

	p.fieldSection(3, "Attachments", "", p.schemaFields("Attachment"))
}

func (p apiPage) fanout() {
	send := p.schemaFields("NotificationRequest")
	shared, own := p.schemaFields("FanoutRequest").splitShared(send)
	sharedByRecipient, ownByRecipient := p.schemaFields("FanoutRecipient").splitShared(send)
	for _, f := range ownByRecipient {
		f.path = "recipients[]." + f.path
		own = append(own, f)
	}
	p.fieldSection(2, "Fan-outs", p.schema("FanoutRequest").Description+"\n\n"+
		"As in a send, the request takes "+code(shared.paths()...)+", and each recipient takes "+code(sharedByRecipient.paths()...)+
		". These fields are added:", own)
}

func (p apiPage) search() {
	op := p.operation("GET /v1/notifications")
	p.selection(2, "Search", op.Description, p.doc.parameters(op), "state", "possibly", "since", "limit", "cursor")
}

// actions lists the fields of each action on deliveries, and then describes each field once.
func (p apiPage) actions() {
	var rows [][]string
	var all fieldList
	for _, path := range []string{
		"/v1/cancellations", "/v1/deliveries/{id}/resolve", "/v1/resolutions", "/v1/deliveries/{id}/redrive", "/v1/redrives",
	} {
		fields := p.doc.fields(p.doc.body(p.operation("POST " + path)))
		rows = append(rows, []string{code("POST " + path), code(fields.paths()...)})
		_, added := fields.splitShared(all)
		all = append(all, added...)
	}
	p.heading(2, "Actions")
	p.table([]string{"Endpoint", "Fields"}, rows)
	p.fields(all)
	p.selection(3, "Resend", "", p.schemaFields("ResendRequest"), "key", "address")
}

// selection adds a section that describes the fields named in shown, and only names the others.
func (p apiPage) selection(level int, title, intro string, fields fieldList, shown ...string) {
	described, others := fields.split(func(f field) bool { return slices.Contains(shown, f.path) })
	for i := range described {
		described[i].required = false // in a response, it only means that the field is never omitted
	}
	p.fieldSection(level, title, intro, described)
	p.text("The other fields are " + code(others.paths()...) + ".")
}

func (p apiPage) responses() {
	p.heading(2, "Responses")
	p.selection(3, "Notification", "", p.schemaFields("Notification"), "state", "repeats", "deliveries", "ignored")
	p.selection(3, "Delivery", "", p.schemaFields("Delivery"), "state", "reason", "possible_effects", "possibly", "cause")
	p.selection(3, "Attempt", "", p.schemaFields("Attempt"), "outcome", "provider_id", "late")
	p.selection(3, "Event", p.schema("Event").Description, p.schemaFields("Event"), "id", "sequence", "cause", "original_key", "address")
}
