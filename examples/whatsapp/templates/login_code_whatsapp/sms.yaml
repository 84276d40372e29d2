# WhatsApp supplies the wording. This text holds the approved template's variables, as JSON.
text: '{"1": {{json .code}}}'
