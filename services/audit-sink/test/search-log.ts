import path from 'node:path';
import { type EventFilter, type KnownStretches, namesOf } from '@colonnade/audit-log';
import type { Delivery } from '@colonnade/bus';
import { AUDIT_DRY_RUN } from '@colonnade/contracts';
import { tempDir } from '../../../test/support/temp.ts';
import { planBatch } from '../src/file/plan.ts';
import { recover } from '../src/file/recover.ts';
import { createWriter } from '../src/file/writer.ts';
import { createKnownStretches } from '../src/search.ts';

const REVEAL = { verb: 'create', objectRef: { resource: 'pillars', subresource: 'reveal' } };

/** The fields in which each kind of event differs from a plain read. */
export const SORTS = {
  read: {},
  change: { verb: 'update' },
  reveal: REVEAL,
  refused: { responseStatus: { code: 403 } },
  failed: { responseStatus: { code: 503 } },
  begun: { verb: 'update', stage: 'RequestReceived' },
  dryRun: { verb: 'update', annotations: { [AUDIT_DRY_RUN]: 'true' } },
  revealOverBus: { ...REVEAL, requestURI: 'bus' },
  imported: { stageTimestamp: '2020-01-01T00:00:00.000Z' },
  fromFastClock: { stageTimestamp: timeOf(400) },
  withOffset: { stageTimestamp: '2025-12-31T20:00:00-05:00' },
  oddTime: { stageTimestamp: ['Jan 1 2026 00:30 GMT'] },
  oddStatus: { responseStatus: { code: { toString: 1, valueOf: 1 } } },
  noEvent: { kind: 'Other' },
};
export type Sort = keyof typeof SORTS;

/** Returns the timestamp for a sequence number. Records are ten seconds apart. */
export function timeOf(seq: number): string {
  return new Date(Date.UTC(2026, 0, 1) + seq * 10_000).toISOString();
}

function buildEvent(seq: number, kind: Sort): object {
  return {
    kind: 'Event',
    apiVersion: 'audit.k8s.io/v1',
    level: 'Metadata',
    auditID: `${seq}`,
    stage: 'ResponseComplete',
    requestURI: '/',
    stageTimestamp: timeOf(seq),
    ...SORTS[kind],
  };
}

function buildDelivery(seq: number, kinds: Sort | Sort[]): Delivery {
  const message = Array.isArray(kinds)
    ? { kind: 'EventList', apiVersion: 'audit.k8s.io/v1', items: kinds.map((kind) => buildEvent(seq, kind)) }
    : buildEvent(seq, kinds);
  const storedAtNs = BigInt(Date.parse(timeOf(seq))) * 1_000_000n;
  return { seq, storedAtNs, payload: Buffer.from(JSON.stringify(message)) } as Partial<Delivery> as Delivery;
}

export type SearchedLog = Awaited<ReturnType<typeof openSearchedLog>>;

/** Opens a log with the real writer but no bus. `known` is the cache that the writer fills. */
export async function openSearchedLog() {
  const dir = await tempDir('search');
  const file = path.join(dir.path, 'audit.log');
  const names = namesOf(file);
  const stretchCache: KnownStretches = createKnownStretches();
  const open = async () => {
    const { files } = await recover(file, names, { stream: 'made', seq: 0, storedAtNs: 0n });
    return createWriter(files, {
      path: file,
      names,
      known: stretchCache,
      maxBytes: Number.POSITIVE_INFINITY,
      sync: false,
      onRotated() {},
      onReplaced() {},
      describeLoss: async () => [],
    });
  };
  let writer = await open();
  return {
    file,
    names,
    known: stretchCache,
    lastSeq: () => writer.point().seq,
    /** Writes one batch. A nested array becomes a single message. */
    async write(kinds: readonly (Sort | Sort[])[], filter?: EventFilter) {
      const point = writer.point();
      const batch = kinds.map((kind, i) => buildDelivery(point.seq + 1 + i, kind));
      await writer.append(planBatch(batch, point, { format: 'json', filter }).entries);
    },
    async rotate() {
      await writer.reopen();
      await writer.startOver(writer.point());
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
