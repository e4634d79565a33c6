// The JavaScript client of NATS has no snapshots, so this file speaks that part of the JetStream API.
import { createReadStream } from 'node:fs';
import { open, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';
import { createInbox, type NatsConnection } from '@nats-io/transport-node';

const SILENCE_MS = 60_000;
/** The answer to the last chunk comes when the whole stream is unpacked. */
const UNPACK_MS = 30 * 60_000;

async function ask(nats: NatsConnection, subject: string, body: string | Uint8Array, timeout = SILENCE_MS) {
  const text = (await nats.request(subject, body, { timeout })).string();
  const answer = text.startsWith('-ERR') ? { error: { description: text } } : JSON.parse(text || '{}');
  if (answer.error)
    throw new ColonnadeError('unavailable', `NATS refuses ${subject}: ${answer.error.description}`);
  return answer;
}

/** Writes a stream with the positions of its readers to NAME.json and NAME.snapshot. @throws ColonnadeError `unavailable` */
export async function saveStream(nats: NatsConnection, name: string, dir: string): Promise<void> {
  const chunks = nats.subscribe(createInbox('_INBOX.backup'));
  const request = JSON.stringify({ deliver_subject: chunks.getSubject() });
  const { config, state } = await ask(nats, `$JS.API.STREAM.SNAPSHOT.${name}`, request);
  await writeFile(path.join(dir, `${name}.json`), JSON.stringify({ config, state }), { mode: 0o600 });
  await using file = await open(path.join(dir, `${name}.snapshot`), 'wx', 0o600);
  using silence = setTimeout(() => chunks.unsubscribe(), SILENCE_MS);
  for await (const chunk of chunks) {
    if ((chunk.headers?.code ?? 0) >= 300) break;
    if (chunk.data.length === 0) return;
    await file.appendFile(chunk.data);
    chunk.respond();
    silence.refresh();
  }
  throw new ColonnadeError('unavailable', `NATS broke off the snapshot of ${name}`);
}

/** Creates a stream from what `saveStream` wrote, with one copy. Provisioning adds the others. @throws ColonnadeError `unavailable` */
export async function loadStream(nats: NatsConnection, name: string, dir: string): Promise<void> {
  const { config, state } = JSON.parse(await readFile(path.join(dir, `${name}.json`), 'utf8'));
  const request = JSON.stringify({ config: { ...config, num_replicas: 1 }, state });
  const { deliver_subject: subject } = await ask(nats, `$JS.API.STREAM.RESTORE.${name}`, request);
  for await (const chunk of createReadStream(path.join(dir, `${name}.snapshot`)))
    await ask(nats, subject, chunk);
  await ask(nats, subject, '', UNPACK_MS);
}
