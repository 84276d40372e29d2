// A webhook receiver that verifies signatures with the reference library and prints a line per request.
const http = require('http');
const {Webhook} = require('standardwebhooks');

const hook = new Webhook(process.argv[2]);
const say = (v) => console.log(JSON.stringify(v));

const server = http.createServer((req, res) => {
	const parts = [];
	req.on('data', (part) => parts.push(part));
	req.on('end', () => {
		const id = req.headers['webhook-id'];
		try {
			say({id, said: hook.verify(Buffer.concat(parts).toString(), req.headers)});
			res.writeHead(204).end();
		} catch (err) {
			say({id, error: String(err)});
			res.writeHead(401).end();
		}
	});
});
server.listen(0, '127.0.0.1', () => say({port: server.address().port}));
