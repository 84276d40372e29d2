// Sends one SMS with Twilio's SDK, redirected to the given server, and prints the SDK's result.
const twilio = require('twilio');

const {base, sid, token, message} = JSON.parse(process.argv[2]);

class Local extends twilio.RequestClient {
	request(options) {
		return super.request({...options, uri: options.uri.replace('https://api.twilio.com', base)});
	}
}

twilio(sid, token, {httpClient: new Local()}).messages.create(message).then(
	(m) => console.log(JSON.stringify({sid: m.sid, status: m.status, segments: m.numSegments, created: m.dateCreated})),
	(err) => console.log(JSON.stringify({code: err.code, status: err.status, message: err.message})),
);
