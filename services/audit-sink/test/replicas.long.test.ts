import assert from 'node:assert/strict';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { type AuditEvent, auditFileConsumer, auditWebhookConsumer } from '@colonnade/contracts';
import { type ServiceProcess, startService } from '@colonnade/embedded';
import {
  buildAuditEvent,
  type PreparedSink,
  prepareSink,
  publish,
  readLines,
} from '@colonnade/test-support/audit/sink';
import { startFakeWebhook, writeKubeconfig } from '@colonnade/test-support/fake-webhook';
import { waitFor } from '@colonnade/test-support/wait-for';

const WAIT_OPTIONS = { limitMs: 30_000, everyMs: 100 };
const BATCH = 100;

/** Two processes share a consumer and a directory. `hasty` gives up on a dead webhook much sooner than `patient`. */
let sink: PreparedSink;
let webhook: Awaited<ReturnType<typeof startFakeWebhook>>;
let hasty: ServiceProcess;
const resources = new AsyncDisposableStack();
const seqs = new Map<string, number>();

before(async () => {
  sink = resources.use(await prepareSink({ auditWebhook: true }));
  webhook = resources.use(await startFakeWebhook());
  await webhook.stop();
  const kubeconfig = await writeKubeconfig(sink.dir, { server: webhook.url });
  const startReplica = async (name: string, maxBacklog: string) =>
    resources.use(
      await startService({
        name: 'audit-sink',
        portVariable: 'OPS_PORT',
        logFile: path.join(sink.dir, `${name}.log`),
        env: {
          ...sink.env,
          AUDIT_WEBHOOK_CONFIG_FILE: kubeconfig,
          AUDIT_WEBHOOK_MAX_BACKLOG: maxBacklog,
          AUDIT_WEBHOOK_BATCH_MAX_SIZE: String(BATCH),
          AUDIT_WEBHOOK_INITIAL_BACKOFF_MS: '200',
          AUDIT_WEBHOOK_BATCH_MAX_WAIT_MS: '50',
          AUDIT_WEBHOOK_BATCH_THROTTLE_QPS: '1000',
        },
      }),
    );
  // Store these before the replica starts, so that it pulls full batches: one to send now and one to send next.
  await store('early', 3 * BATCH);
  await startReplica('patient', '100000');
  await waitFor(
    'it to hold two lists',
    async () => (await fetchConsumerInfo()).num_ack_pending === 2 * BATCH,
    WAIT_OPTIONS,
  );
  hasty = await startReplica('hasty', '400');
});
after(() => resources.disposeAsync());

const store = async (prefix: string, count: number) => {
  for (let i = 0; i < count; i += 1) {
    const id = `${prefix}-${i}`;
    seqs.set(id, await publish(sink.publisher, buildAuditEvent(id)));
  }
};

type Info = { num_pending: number; num_ack_pending: number; delivered: { consumer_seq: number } };
async function fetchConsumerInfo({ stream, durable } = auditWebhookConsumer): Promise<Info> {
  const observer = await sink.bus.connectObserver();
  const info = await observer.request(`$JS.API.CONSUMER.INFO.${stream}.${durable}`);
  await observer.close();
  return info.json<Info>();
}

async function readGaps(): Promise<{ from: number; to: number; count: number }[]> {
  const events = (await readLines(sink.logPath)).map((line) => JSON.parse(line) as AuditEvent);
  const numbers = events
    .filter(({ verb }) => verb === 'gap')
    .map(({ annotations = {} }) =>
      ['from', 'to', 'count'].map((key) => Number(annotations[`colonnade/gap-${key}`])),
    );
  return numbers.map(([from = 0, to = 0, count = 0]) => ({ from, to, count }));
}

test('every record is either skipped by one replica or held by the other, exactly once', async () => {
  await store('late', 2000);
  const countPending = async (reader = auditWebhookConsumer) => {
    const { num_pending, num_ack_pending } = await fetchConsumerInfo(reader);
    return num_pending + num_ack_pending;
  };
  // The hasty replica cannot skip messages that the patient one holds.
  await waitFor('little to wait', async () => (await countPending()) <= 400 + 2 * BATCH, WAIT_OPTIONS);
  await hasty.kill('SIGKILL');
  await store('meanwhile', 600);
  await hasty.restart();
  // Allow for the 400 messages that the killed replica may have held, and for 40 more, which is the minimum between
  // skips.
  await waitFor(
    'little to wait again',
    async () => (await countPending()) <= 400 + 4 * BATCH + 40,
    WAIT_OPTIONS,
  );
  const before = (await fetchConsumerInfo()).delivered.consumer_seq;
  await store('quiet', 20);
  const measuredUntil = performance.now() + 5000;
  await waitFor('the time to be over', () => performance.now() > measuredUntil, WAIT_OPTIONS);
  const redeliveries = (await fetchConsumerInfo()).delivered.consumer_seq - before;
  assert.ok(
    redeliveries < 1500,
    `${redeliveries} deliveries in 5 s while 20 records came: it turns in circles`,
  );
  await webhook.start();
  await store('last', 10);
  await waitFor('nothing to wait', async () => (await countPending()) === 0, { limitMs: 60_000 });
  await waitFor(
    'the gap records to be in the file',
    async () => (await countPending(auditFileConsumer)) === 0,
    WAIT_OPTIONS,
  );
  const sortedGaps = (await readGaps()).toSorted((a, b) => a.from - b.from);
  assert.ok(sortedGaps.length > 0);
  for (const [i, gap] of sortedGaps.entries()) {
    assert.equal(gap.count, gap.to - gap.from + 1);
    // If a replica is killed after writing a gap record but before acknowledging the messages, the gap is reported
    // twice.
    if (gap.from < (seqs.get('meanwhile-0') ?? 0)) continue;
    assert.ok(gap.from > (sortedGaps[i - 1]?.to ?? 0), 'a record is given up twice');
  }
  const receivedIds = new Set(webhook.ids());
  const missed = [...seqs].filter(([, seq]) => sortedGaps.some(({ from, to }) => seq >= from && seq <= to));
  const lost = [...seqs.keys()].filter(
    (id) => !receivedIds.has(id) && !missed.some(([missedId]) => missedId === id),
  );
  assert.deepEqual(lost, []);
  assert.ok(missed.length > 1500, `${missed.length} given up`);
  // Two replicas that take turns reading the stream skip interleaved ranges.
  assert.ok(sortedGaps.length < missed.length / 4, `${sortedGaps.length} gap records of ${missed.length}`);
  assert.ok(
    [...receivedIds].some((id) => id.startsWith('early-')),
    'the patient one gave up what it held',
  );
});
