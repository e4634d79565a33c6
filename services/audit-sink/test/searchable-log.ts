import path from 'node:path';
import { type EventLevelFilter, getLogFileNames, type StretchCache } from '@colonnade/audit-log';
import type { Delivery } from '@colonnade/bus';
import { DRY_RUN_ANNOTATION } from '@colonnade/contracts';
import { tempDir } from '@colonnade/test-support/temp';
import { planBatch } from '../src/file/plan.ts';
import { recoverLog } from '../src/file/recover.ts';
import { createLogWriter } from '../src/file/writer.ts';
import { createStretchCache } from '../src/search.ts';

const REVEAL = { verb: 'create', objectRef: { resource: 'pillars', subresource: 'reveal' } };

/** The fields in which each kind of event differs from a plain read. */
export const EVENT_KINDS = {
  read: {},
  change: { verb: 'update' },
  reveal: REVEAL,
  published: { verb: 'create', objectRef: { resource: 'events' } },
  refused: { responseStatus: { code: 403 } },
  failed: { responseStatus: { code: 503 } },
  begun: { verb: 'update', stage: 'RequestReceived' },
  dryRun: { verb: 'update', annotations: { [DRY_RUN_ANNOTATION]: 'true' } },
  revealOverBus: { ...REVEAL, requestURI: 'bus' },
  imported: { stageTimestamp: '2020-01-01T00:00:00.000Z' },
  fromFastClock: { stageTimestamp: seqToTimestamp(400) },
  withOffset: { stageTimestamp: '2025-12-31T20:00:00-05:00' },
  oddTime: { stageTimestamp: ['Jan 1 2026 00:30 GMT'] },
  oddStatus: { responseStatus: { code: { toString: 1, valueOf: 1 } } },
  noEvent: { kind: 'Other' },
};
export type EventKind = keyof typeof EVENT_KINDS;

/** Returns the timestamp for a sequence number. Records are ten seconds apart. */
export function seqToTimestamp(seq: number): string {
  return new Date(Date.UTC(2026, 0, 1) + seq * 10_000).toISOString();
}

function buildEvent(seq: number, kind: EventKind): object {
  return {
    kind: 'Event',
    apiVersion: 'audit.k8s.io/v1',
    level: 'Metadata',
    auditID: `${seq}`,
    stage: 'ResponseComplete',
    requestURI: '/',
    stageTimestamp: seqToTimestamp(seq),
    ...EVENT_KINDS[kind],
  };
}

function buildDelivery(
  seq: number,
  kinds: EventKind | EventKind[],
  storedAt = seqToTimestamp(seq),
): Delivery {
  const message = Array.isArray(kinds)
    ? { kind: 'EventList', apiVersion: 'audit.k8s.io/v1', items: kinds.map((kind) => buildEvent(seq, kind)) }
    : buildEvent(seq, kinds);
  const storedAtNs = BigInt(Date.parse(storedAt)) * 1_000_000n;
  return { seq, storedAtNs, payload: Buffer.from(JSON.stringify(message)) } as Partial<Delivery> as Delivery;
}

export type SearchableLog = Awaited<ReturnType<typeof openSearchableLog>>;

/** Opens a log with the real writer but no bus. `stretchCache` is the cache that the writer fills. */
export async function openSearchableLog() {
  const dir = await tempDir('search');
  const file = path.join(dir.path, 'audit.log');
  const names = getLogFileNames(file);
  const stretchCache: StretchCache = createStretchCache();
  const open = async () => {
    const { files } = await recoverLog(file, names, { stream: 'made', seq: 0, storedAtNs: 0n });
    return createLogWriter(files, {
      path: file,
      names,
      stretchCache,
      maxBytes: Number.POSITIVE_INFINITY,
      sync: false,
      onRotated() {},
      onReplaced() {},
      buildLossEntries: async () => [],
    });
  };
  let writer = await open();
  return {
    file,
    names,
    stretchCache,
    lastSeq: () => writer.getPoint().seq,
    /** Writes one batch. A nested array becomes a single message. */
    async write(kinds: readonly (EventKind | EventKind[])[], filter?: EventLevelFilter, storedAt?: string) {
      const point = writer.getPoint();
      const batch = kinds.map((kind, i) => buildDelivery(point.seq + 1 + i, kind, storedAt));
      await writer.append(planBatch(batch, point, { format: 'json', filter }).entries);
    },
    async rotate() {
      await writer.reopen();
      await writer.startOver(writer.getPoint());
    },
    /** Reopens the files, like a writer that takes over. */
    async reopen() {
      await writer.close();
      writer = await open();
    },
    async [Symbol.asyncDispose]() {
      await writer.close();
      await dir[Symbol.asyncDispose]();
    },
  };
}
