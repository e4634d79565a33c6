// An audit webhook that prints each record as a line of JSON. It has no TLS or authentication, so it stays on loopback.
// Usage: node audit-receiver.mjs PORT
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';

createServer(async (request, response) => {
  try {
    const { items } = await json(request);
    for (const record of items) console.log(JSON.stringify(record));
    response.end();
  } catch (error) {
    response.writeHead(400).end(`expected an audit.k8s.io/v1 EventList: ${error.message}\n`);
  }
}).listen(Number(process.argv[2]), '127.0.0.1', () => console.error('listening for audit records'));
