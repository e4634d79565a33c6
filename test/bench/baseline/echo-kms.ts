// One half of the merge baseline: takes requests over plain NATS and decrypts their envelopes with node:crypto.
import process from 'node:process';
import { connect } from '@nats-io/transport-node';
import { decryptEnvelope, type Envelope, parseKek } from './envelope.ts';

const kek = parseKek(process.env.FLOOR_KEK ?? '');
const nats = await connect({ servers: process.env.FLOOR_NATS ?? '' });
const isRecorded = process.env.FLOOR_RECORDED === 'true';
const record = Buffer.alloc(750, 'x');
if (isRecorded) {
  const stream = { name: 'FLOOR', subjects: ['floor.record'], storage: 'file' };
  await nats.request('$JS.API.STREAM.CREATE.FLOOR', JSON.stringify(stream), { timeout: 10_000 });
}
nats.subscribe('floor.open', {
  callback: (_, message) => {
    const envelopes = message.json<Envelope[]>();
    const plaintexts = envelopes.map((envelope) => decryptEnvelope(kek, envelope).toString('utf8'));
    const respond = () => message.respond(JSON.stringify(plaintexts));
    if (isRecorded) void nats.request('floor.record', record, { timeout: 10_000 }).then(respond);
    else respond();
  },
});
await nats.flush();
process.stdout.write('ready\n');
