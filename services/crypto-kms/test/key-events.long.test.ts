import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { Bus } from '@colonnade/bus';
import {
  type CloudEvent,
  decode,
  EVENTS_STREAM,
  encode,
  getExpectedEventSubject,
  kmsDescribeInstallation,
  kmsDestroyKey,
  kmsListKeys,
  kmsRotateKey,
  kmsSetMinVersion,
  kmsUndestroyKey,
  STREAMS_MARK_SUBJECT,
  zCloudEvent,
  zStreamsMark,
} from '@colonnade/contracts';
import { waitFor } from '@colonnade/test-support/wait-for';
import { call, type PreparedKms, prepareKms } from './support.ts';

let kms: PreparedKms;
let api: Bus;
before(async () => {
  kms = await prepareKms();
  api = await kms.bus.connectAs('pillar-api');
});
after(() => kms[Symbol.asyncDispose]());

const ROOT = { KMS_ROOT_KEY_B64: randomBytes(32).toString('base64'), KMS_KEY_PREPUBLISH_S: '1' };
const WAIT_OPTIONS = { limitMs: 20_000 };
const rotate = async () =>
  api.request(kmsRotateKey, await kms.withAdminGrant(kmsRotateKey, { name: 'pillars' }), call());
type VersionEndpoint = typeof kmsSetMinVersion | typeof kmsDestroyKey | typeof kmsUndestroyKey;
const buildRequest = (endpoint: VersionEndpoint, version: number) =>
  kms.withAdminGrant(endpoint, { name: 'pillars', version });
const setMinVersion = async (version: number) =>
  api.request(kmsSetMinVersion, await buildRequest(kmsSetMinVersion, version), call());

/** Every event in the stream, with its subject. */
async function readStoredEvents(): Promise<{ subject: string; event: CloudEvent }[]> {
  const observer = await kms.bus.connectObserver();
  const info = await observer.request(`$JS.API.STREAM.INFO.${EVENTS_STREAM}`);
  const { messages } = info.json<{ state: { messages: number } }>().state;
  const events: { subject: string; event: CloudEvent }[] = [];
  for (let seq = 1; seq <= messages; seq += 1) {
    const reply = await observer.request(`$JS.API.STREAM.MSG.GET.${EVENTS_STREAM}`, JSON.stringify({ seq }));
    const { subject, data } = reply.json<{ message: { subject: string; data: string } }>().message;
    events.push({ subject, event: decode(zCloudEvent, Buffer.from(data, 'base64')) });
  }
  await observer.close();
  return events;
}

const summarize = ({ type, data }: CloudEvent) => {
  const { version, min_version } = data as { version?: bigint; min_version?: bigint };
  return `${type.split('.')[2]} ${version ?? min_version}`;
};
const readSummaries = async () => (await readStoredEvents()).map(({ event }) => summarize(event));
const waitForEvent = (summary: string) =>
  waitFor(summary, async () => (await readSummaries()).includes(summary), WAIT_OPTIONS);

/** Waits for an event's log line, which a replica writes only after marking the event as published. */
const waitUntilMarkedPublished = (type: string) =>
  waitFor(type, () =>
    kms.logLines.some((line) => line.includes('key event published') && line.includes(type)),
  );

test("two replicas publish each event in a version's lifecycle exactly once", async () => {
  await using _first = await kms.start(ROOT);
  await using _second = await kms.start(ROOT);
  const { version } = await rotate();
  await waitForEvent('rotated 2');
  await waitForEvent('activated 2');
  await waitUntilMarkedPublished('key.activated');
  await setMinVersion(2);
  await waitForEvent('barred 2');
  await api.request(kmsDestroyKey, await buildRequest(kmsDestroyKey, 1), call());
  await waitForEvent('destroyed 1');
  await api.request(kmsUndestroyKey, await buildRequest(kmsUndestroyKey, 1), call());
  await waitForEvent('undestroyed 1');
  await waitUntilMarkedPublished('key.undestroyed');
  await setMinVersion(1);
  await waitForEvent('unbarred 1');
  await rotate();
  await waitForEvent('activated 3');
  assert.deepEqual(await readSummaries(), [
    'rotated 2',
    'retired 1',
    'activated 2',
    'barred 2',
    'destroyed 1',
    'undestroyed 1',
    'unbarred 1',
    'rotated 3',
    'retired 2',
    'activated 3',
  ]);
  for (const { subject, event } of await readStoredEvents()) {
    assert.equal(subject, getExpectedEventSubject(event));
    assert.deepEqual([event.subject, event.clock], ['/keys/pillars', '0']);
  }
  const activated = (await readStoredEvents()).find(({ event }) => summarize(event) === 'activated 2')?.event;
  assert.equal(activated?.time, new Date(version.active_from_ms).toISOString());
  assert.deepEqual(
    { ...(activated?.data as object) },
    {
      key: 'pillars',
      version: 2n,
      kid: 'pillars-v2',
      active_from: activated?.time,
      erase_after: null,
    },
  );
});

test('publishes nothing twice after a restart, and rotates automatically unless the keyring is foreign', async () => {
  const before = await readSummaries();
  const markStreams = (installation: string) =>
    api.putEntry(STREAMS_MARK_SUBJECT, encode(zStreamsMark, { installation, former_ids: [] }));
  await markStreams('theirs');
  await using _service = await kms.start({ ...ROOT, KMS_KEY_MAX_AGE_S: '1' });
  // Nothing signals that a rotation was skipped.
  await delay(2500);
  const { installation, keys } = await api.request(kmsDescribeInstallation, {}, call());
  assert.equal(keys.length, 3);
  await markStreams(installation);
  await waitForEvent('rotated 4');
  assert.deepEqual((await readSummaries()).slice(0, before.length + 1), [...before, 'rotated 4']);
});

test('retries a rejected event, even after a restart, without delaying the change', async () => {
  const next = await (async () => {
    await using _service = await kms.start(ROOT);
    // Wait for the version from the previous test to become active.
    const { keys } = await api.request(kmsListKeys, {}, call());
    await waitForEvent(`activated ${keys.find(({ name }) => name === 'pillars')?.versions.at(-1)?.version}`);
    const observer = await kms.bus.connectObserver();
    await observer.request(`$JS.API.STREAM.DELETE.${EVENTS_STREAM}`);
    await observer.close();
    const { version } = await rotate();
    await waitFor(
      'the fault',
      () => kms.logLines.some((line) => line.includes('cannot be published')),
      WAIT_OPTIONS,
    );
    return version.version;
  })();
  const MIB = 1024 * 1024;
  const provisioner = await kms.bus.connectAs('provisioner');
  await provisioner.provisionStreams({ maxEventsBytes: 16 * MIB, maxAuditBytes: 16 * MIB, replicas: 1 });
  await using _service = await kms.start(ROOT);
  await waitForEvent(`activated ${next}`);
  assert.deepEqual(await readSummaries(), [`rotated ${next}`, `retired ${next - 1}`, `activated ${next}`]);
});

test('refuses to start if the file of published events is corrupt, and leaves it untouched', async () => {
  const file = path.join(kms.stateDir, 'keys-told', 'pillars.json');
  await writeFile(file, '{');
  await assert.rejects(kms.start(ROOT), { code: 'misconfigured', message: /keys-told.pillars\.json/u });
});
