// A client that is type-checked against the output of openapi-typescript for /openapi.json.
import createClient from "openapi-fetch";
import type { components, paths } from "./schema.js";

declare const process: { argv: string[] };

const api = createClient<paths>({ baseUrl: process.argv[2] });

type Data = components["schemas"]["NotificationRequest"]["data"];
({ order: { items: [{ price: 1.5, tags: ["a"] }], gift: true, note: null } }) satisfies Data;
// @ts-expect-error: template variables must be JSON values
({ order: { total: 1n } }) satisfies Data;

// An address is an object, not a union with the short form, so code can read its fields.
message("1").to?.email?.[0].address satisfies string | null | undefined;

function message(order_id: string): components["schemas"]["NotificationRequest"] {
	return {
		type: "order_shipped",
		recipient: "u_42",
		to: { email: [{ address: "ann@example.com", name: "Ann" }] },
		data: { order_id, carrier: "DHL" },
	};
}

const sent = await api.POST("/v1/notifications", {
	params: { header: { "Idempotency-Key": "order-200/shipped", Prefer: "wait=30" } },
	body: message("200"),
});
const found = await api.GET("/v1/notifications", { params: { query: { state: "sent", recipient: "u_42", limit: 10 } } });

const inAnHour = new Date(Date.now() + 3_600_000).toISOString();
const later = await api.POST("/v1/notifications", { body: { ...message("201"), key: "order-201/shipped", send_at: inAnHour } });
const cancelled = await api.DELETE("/v1/notifications/{id}", {
	params: { path: { id: later.data!.id }, query: { why: "returned" } },
});

// @ts-expect-error: a recipient is required
const refused = await api.POST("/v1/notifications", { body: { type: "order_shipped", key: "order-202/shipped" } });

console.log(JSON.stringify({
	sent: sent.data?.deliveries.map((delivery) => delivery.state),
	found: found.data?.notifications.map((notification) => notification.key),
	cancelled: cancelled.data?.deliveries.map((delivery) => delivery.result),
	refused: refused.error?.field,
}));
