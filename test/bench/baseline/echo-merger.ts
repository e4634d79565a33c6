// The other half of the merge baseline: reads requests from a Redis stream, calls echo-kms over NATS, and writes the
// reply to Redis.
import process from 'node:process';
import { connect } from '@nats-io/transport-node';
import { Redis } from 'ioredis';
import { MongoClient } from 'mongodb';

type StreamReadReply = [stream: string, entries: [id: string, fields: string[]][]][] | null;

const { FLOOR_REDIS = '', FLOOR_NATS, FLOOR_MONGO, FLOOR_ENVELOPES = '', FLOOR_REPLY_BYTES } = process.env;
const options = { protocol: 2, disableClientInfo: true } as const;
const reader = new Redis(FLOOR_REDIS, options);
const commands = new Redis(FLOOR_REDIS, { ...options, enableAutoPipelining: true });
const nats = await connect({ servers: FLOOR_NATS ?? '' });
const padding = 'x'.repeat(Number(FLOOR_REPLY_BYTES));
const readClock = FLOOR_MONGO === undefined ? undefined : await openClock(FLOOR_MONGO);

await commands.xgroup('CREATE', 'floor:req', 'floor', '0', 'MKSTREAM').catch(() => {});
process.stdout.write('ready\n');
for (;;) {
  const streams = (await reader.xreadgroup(
    'GROUP',
    'floor',
    String(process.pid),
    'COUNT',
    16,
    'BLOCK',
    500,
    'STREAMS',
    'floor:req',
    '>',
  )) as StreamReadReply;
  for (const [, entries] of streams ?? []) for (const [id] of entries) void handleRequest(id);
}

/** Returns a read from the primary. Requests that arrive during one read share the next, as they do in a merger. */
async function openClock(url: string): Promise<() => Promise<unknown>> {
  const meta = (await MongoClient.connect(url)).db('floor').collection<{ _id: string }>('meta');
  await meta.replaceOne({ _id: 'clock' }, {}, { upsert: true });
  let running: Promise<unknown> = Promise.resolve();
  let next: Promise<unknown> | undefined;
  return () => {
    next ??= running.then(() => {
      next = undefined;
      running = meta.findOne({ _id: 'clock' }, { readConcern: { level: 'majority' } });
      return running;
    });
    return next;
  };
}

async function handleRequest(id: string): Promise<void> {
  await readClock?.();
  const message = await nats.request('floor.open', FLOOR_ENVELOPES, { timeout: 10_000 });
  const reply = JSON.stringify({ id, ok: true, pillar: { opened: message.json<string[]>(), padding } });
  const key = `floor:rep:${id}`;
  await Promise.all([
    commands.xack('floor:req', 'floor', id),
    commands.xdel('floor:req', id),
    commands.rpush(key, reply),
    commands.pexpire(key, 10_000),
  ]);
}
