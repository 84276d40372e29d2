channels:
  email:
    main: {smtp: "smtp://smtp.invalid:587", from: no-reply@example.com}
tenants:
  default:
    events: {url: "${EVENTS_URL}", secret: "${EVENTS_SECRET}"}
