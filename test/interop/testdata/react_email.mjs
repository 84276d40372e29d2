// Sends emails with examples/application-html. The argument is a sign-in token.
import { Body, Button, Column, Html, Img, Link, Row, Section, Text } from "@react-email/components";
import { createElement as h } from "react";
import { emailData } from "./email-data.mjs";

const token = process.argv[2];
const verify = "https://shop.example.com/verify?token=";

const signIn = [h(Button, { href: verify + token }, "Sign in"), h(Text, null, "Or paste this: ", verify, token)];

const style = { color: "#333333", fontFamily: "-apple-system, BlinkMacSystemFont, 'Segoe UI', Roboto, sans-serif" };
const cell = (text) => h(Column, null, h(Text, { style }, text));
const receipt = Array.from({ length: 80 }, (_, i) => h(Section, null, h(Row, null, cell(`Item ${i + 1}`), cell("2"), cell("$4.00"))));

// The newsletter is not secret, so the dashboard must mask its sign-in link.
const newsletter = [
  ...signIn,
  h(Img, { src: "https://eve.example/{{.unsubscribe_url}}" }),
  h(Link, { href: "{{.unsubscribe_url}}", "data-skip-in-text": "true" }, "Unsubscribe"),
];

for (const [key, type, content] of [
  ["sign-in", "account_email", signIn],
  ["receipt", "account_email", receipt],
  ["newsletter", "newsletter", newsletter],
]) {
  const data = await emailData(key, h(Html, null, h(Body, null, ...content)));
  const response = await fetch(`${process.env.NOTIFIER_SERVER}/v1/notifications`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ key, type, recipient: "u_42", to: { email: "ann@example.com" }, data }),
  });
  if (!response.ok) throw new Error(await response.text());
  console.log((await response.json()).id);
}
