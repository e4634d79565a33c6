import { randomUUID } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { gunzipSync } from 'node:zlib';
import type { Bus } from '@colonnade/bus';
import {
  AUDIT_ANCHOR_STREAM,
  AUDIT_DEAD_STREAM,
  type AuditEvent,
  auditSubject,
  type BusUser,
  decode,
  encode,
  startCall,
  zAuditAnchor,
  zAuditEvent,
  zAuditEventList,
  zDeadLetter,
} from '@colonnade/contracts';
import { createLogger } from '@colonnade/service-kit';
import { createAuditSink, readAuditSinkConfig } from '../../../services/audit-sink/src/index.ts';
import { type RealBus, type RealBusOptions, startRealBus } from '../real-bus.ts';
import { tempDir } from '../temp.ts';

export type PreparedSink = Awaited<ReturnType<typeof prepareSink>>;

/** Sets up a real bus and a directory. `start` runs a sink on them in this process. */
export async function prepareSink(options: RealBusOptions = {}) {
  const stack = new AsyncDisposableStack();
  const dir = stack.use(await tempDir('sink'));
  const bus = stack.use(await startRealBus(options));
  const logPath = path.join(dir.path, 'audit', 'audit.log');
  const env: Record<string, string> = {
    AUDIT_LOG_PATH: logPath,
    NATS_URL: bus.nats.url,
    NATS_NKEY_SEED: bus.getNkeySeed('audit-sink'),
    OPS_PORT: '0',
  };
  const logLines: string[] = [];
  const destination = { write: (line: string) => void logLines.push(line) };
  const logger = createLogger({ service: 'audit-sink', level: 'debug', destination });
  return {
    bus,
    dir: dir.path,
    logPath,
    env,
    logLines,
    publisher: await bus.connectAs('pillar-api'),
    deadLetters: async () =>
      (await readStream(bus, AUDIT_DEAD_STREAM)).map((message) => decode(zDeadLetter, message)),
    anchors: async () =>
      (await readStream(bus, AUDIT_ANCHOR_STREAM)).map((message) => decode(zAuditAnchor, message)),
    async start(overrides: Record<string, string | undefined> = {}) {
      const config = readAuditSinkConfig({ ...env, ...overrides });
      return stack.use(await createAuditSink(config, { logger }));
    },
    [Symbol.asyncDispose]: () => stack.disposeAsync(),
  };
}

/** Returns every message that is still in a stream. */
export async function readStream(bus: RealBus, stream: string): Promise<Buffer[]> {
  const observer = await bus.connectObserver();
  const info = await observer.request(`$JS.API.STREAM.INFO.${stream}`);
  const { first_seq, last_seq } = info.json<{ state: { first_seq: number; last_seq: number } }>().state;
  const messages: Buffer[] = [];
  for (let seq = Math.max(first_seq, 1); seq <= last_seq; seq += 1) {
    const reply = await observer.request(`$JS.API.STREAM.MSG.GET.${stream}`, JSON.stringify({ seq }));
    messages.push(Buffer.from(reply.json<{ message: { data: string } }>().message.data, 'base64'));
  }
  await observer.close();
  return messages;
}

/** Builds an event with the given audit ID, so that a test can tell which events arrived. */
export function buildAuditEvent(id: string, overrides: Partial<AuditEvent> = {}): AuditEvent {
  return {
    kind: 'Event',
    apiVersion: 'audit.k8s.io/v1',
    level: 'Metadata',
    auditID: id,
    stage: 'ResponseComplete',
    requestURI: `/pillars/${id}`,
    verb: 'get',
    user: { username: 'alice', groups: ['operators'] },
    requestReceivedTimestamp: '2026-01-31T12:00:00.000100Z',
    stageTimestamp: '2026-01-31T12:00:00.000200Z',
    ...overrides,
  };
}

/** Stores a record as a service does, and resolves once the stream has acknowledged it. */
export async function publish(
  bus: Bus,
  payload: Uint8Array | AuditEvent,
  user: BusUser = 'pillar-api',
): Promise<number> {
  const bytes = payload instanceof Uint8Array ? payload : encode(zAuditEvent, payload);
  const ack = await bus.publishDurable(
    { subject: auditSubject(user), msgId: randomUUID(), payload: bytes },
    startCall(5000),
  );
  return ack.seq;
}

/** Stores several records in one message, as services do when they batch. */
export async function publishList(bus: Bus, events: readonly AuditEvent[]): Promise<number> {
  const items = [...events];
  return publish(bus, encode(zAuditEventList, { kind: 'EventList', apiVersion: 'audit.k8s.io/v1', items }));
}

/** Stores `count` events, a few at a time, and returns their IDs. */
export async function publishMany(bus: Bus, prefix: string, count: number, padding = ''): Promise<string[]> {
  const ids = Array.from({ length: count }, (_, i) => `${prefix}-${i}`);
  for (let i = 0; i < count; i += 64) {
    const batch = ids.slice(i, i + 64);
    await Promise.all(
      batch.map((id) => publish(bus, buildAuditEvent(id, padding ? { userAgent: padding } : {}))),
    );
  }
  return ids;
}

/** Every line of the log and of its rotated and compressed files, oldest first. */
export async function readLines(logPath: string, extra: readonly string[] = []): Promise<string[]> {
  const listFiles = () => readdir(path.dirname(logPath)).catch((): string[] => []);
  for (;;) {
    const names = await listFiles();
    const lines = await readListedFiles(logPath, names, extra);
    // Retry if a file was rotated or compressed in the meantime, because its lines would be missing.
    if (isDeepStrictEqual(await listFiles(), names)) return lines;
  }
}

async function readListedFiles(
  logPath: string,
  names: readonly string[],
  extra: readonly string[],
): Promise<string[]> {
  const dir = path.dirname(logPath);
  // While a file is being compressed, both versions exist.
  const uniqueNames = names.filter(
    (name) => !name.endsWith('.gz') || !names.includes(name.slice(0, -'.gz'.length)),
  );
  const rotated = uniqueNames.filter((name) => /^audit-.*\.log(\.gz)?$/u.test(name)).sort();
  const files = [...extra, ...rotated.map((name) => path.join(dir, name)), logPath];
  const lines: string[] = [];
  for (const file of files) {
    const bytes = await readFile(file).catch(() => Buffer.alloc(0));
    const text = (file.endsWith('.gz') ? gunzipSync(bytes) : bytes).toString('utf8');
    if (text !== '' && !text.endsWith('\n')) throw new Error(`${file} ends in a torn line`);
    lines.push(...text.split('\n').slice(0, -1));
  }
  return lines;
}

/** Returns the IDs of the log's events, in order. */
export async function readIds(logPath: string, extra: readonly string[] = []): Promise<string[]> {
  const lines = await readLines(logPath, extra);
  return lines.map((line) => (JSON.parse(line) as { auditID: string }).auditID);
}
