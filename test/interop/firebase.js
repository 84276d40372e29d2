// Sends one message with the Admin SDK, redirected to the given server, and prints the SDK's result.
const fs = require('fs');
const https = require('https');
const tls = require('tls');
const {initializeApp} = require('firebase-admin/app');
const {getMessaging} = require('firebase-admin/messaging');

const {port, ca, project, token, message} = JSON.parse(process.argv[2]);

class Agent extends https.Agent {
	createConnection() {
		return tls.connect({host: '127.0.0.1', port, servername: 'localhost', ca: fs.readFileSync(ca)});
	}
}

const app = initializeApp({
	projectId: project,
	httpAgent: new Agent(),
	credential: {getAccessToken: async () => ({access_token: token, expires_in: 3600})},
});
getMessaging(app).send(message).then(
	(id) => console.log(JSON.stringify({id})),
	(err) => console.log(JSON.stringify({code: err.code, message: err.message})),
);
