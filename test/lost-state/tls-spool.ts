// tls-rotator fills its spool only in a Kubernetes cluster, so these helpers run the spool by itself.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import path from 'node:path';
import { connectBus } from '@colonnade/bus';
import { EVENTS_STREAM, eventSubject, startCall } from '@colonnade/contracts';
import { openSpool } from '../../services/tls-rotator/src/record/spool.ts';
import type { Installation } from './installation.ts';

const SUBJECT = eventSubject('tls.node_rotated');

function connectAs({ stack }: Installation, user: 'tls-rotator' | 'pillar-api') {
  const logger = { info() {}, warn() {}, error() {} };
  return connectBus({
    servers: stack.nats.url,
    user,
    name: user,
    nkeySeed: stack.secrets.busNkeys[user].seed,
    logger,
  });
}

/** Spools an event, and returns a function that publishes the folder's content and expects that event in the stream. */
export async function spoolEvent(installation: Installation): Promise<() => Promise<void>> {
  const open = (publish: Parameters<typeof openSpool>[1]) =>
    openSpool(
      path.join(installation.stack.dir, 'tls-spool'),
      publish,
      { pending() {}, lost: () => assert.fail('lost') },
      () => {},
    );
  const msgId = randomUUID();
  const payload = Buffer.from(JSON.stringify({ id: msgId }));
  await (await open(async () => assert.fail('published early'))).put([{ subject: SUBJECT, msgId, payload }]);
  return async () => {
    await using rotator = await connectAs(installation, 'tls-rotator');
    const spool = await open(async (item) => void (await rotator.publishDurable(item, startCall(30_000))));
    await spool.drain(new AbortController().signal);
    await using reader = await connectAs(installation, 'pillar-api');
    const events = await reader.readStream(EVENTS_STREAM, {
      from: { afterSeq: 0 },
      limit: 100,
      subject: SUBJECT,
    });
    assert.equal(events.filter((event) => payload.equals(event.payload)).length, 1);
  };
}
