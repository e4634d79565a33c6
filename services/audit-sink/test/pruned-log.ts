import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { findEvents, getLogFileNames, readKeptIndex, toKeptSegment } from '@colonnade/audit-log';
import type { AuditEvent } from '@colonnade/contracts';
import { buildAuditEvent } from '@colonnade/test-support/audit/sink';
import { createRecordKeeper, type KeeperOptions } from '../src/file/kept/keeper.ts';
import { buildRemovalEntry } from '../src/file/open-log.ts';
import { pruneRotated, type RetentionOptions } from '../src/file/prune.ts';
import { recoverLog } from '../src/file/recover.ts';
import { createLogWriter } from '../src/file/writer.ts';
import { searchLog } from '../src/search.ts';

const START_MS = Date.UTC(2026, 0, 1);

/** Returns the time of a message. Messages are a second apart. */
export const seqToTime = (seq: number): string => new Date(START_MS + seq * 1000).toISOString();

export function buildRequest(id: string, verb: string, target: string, code = 200, more = {}): AuditEvent {
  const [resource = '', subresource] = target.split('/');
  const objectRef = { resource, name: id, ...(subresource && { subresource }) };
  return buildAuditEvent(id, { verb, objectRef, responseStatus: { code }, ...more });
}

export const change = (id: string): AuditEvent => buildRequest(id, 'update', 'pillars');
export const reveal = (id: string): AuditEvent => buildRequest(id, 'create', 'pillars/reveal');
export const publish = (id: string): AuditEvent => buildRequest(id, 'create', 'events');
export const lookup = (id: string, minion: string, secret: string): AuditEvent =>
  buildRequest(id, 'get', '', 200, {
    objectRef: { resource: 'minions', subresource: 'secret', namespace: 'm', name: minion, uid: secret },
    annotations: { 'colonnade/secret': secret },
  });

export type PrunedLog = Awaited<ReturnType<typeof openPrunedLog>>;

/** Opens a log with the real writer and retention, but no bus. By default, it keeps one rotated file. */
export async function openPrunedLog(dir: string, overrides: Partial<KeeperOptions & RetentionOptions> = {}) {
  await mkdir(dir, { recursive: true });
  const file = path.join(dir, 'audit.log');
  const names = getLogFileNames(file);
  const settings = { isEnabled: true, maxBytes: 2 ** 30, maxAgeDays: 366, maxBackups: 1, compress: false };
  const options = { ...settings, ...overrides };
  const keeper = createRecordKeeper(file, options);
  const toNs = (seq: number) => BigInt(Date.parse(seqToTime(seq))) * 1_000_000n;
  const { files } = await recoverLog(file, names, { stream: 'made', seq: 0, storedAtNs: toNs(0) });
  const writer = createLogWriter(files, {
    path: file,
    names,
    maxBytes: Number.POSITIVE_INFINITY,
    sync: false,
    onRotated() {},
    onReplaced() {},
    buildLossEntries: async () => [],
  });
  const recordRemoval = (removal: Parameters<typeof buildRemovalEntry>[0]) =>
    writer.append([buildRemovalEntry(removal, writer.getPoint(), 'json')]);
  const round = { signal: new AbortController().signal, recordRemoval };
  const log = {
    file,
    names,
    keeper,
    writer,
    recordRemoval,
    /** A nested array becomes a single message. */
    async append(...messages: (AuditEvent | AuditEvent[])[]) {
      const entries = messages.map((events, i) => {
        const seq = writer.getPoint().seq + 1 + i;
        const toLine = (event: AuditEvent) =>
          Buffer.from(JSON.stringify({ ...event, stageTimestamp: seqToTime(seq) }));
        return { kind: 'e' as const, seq, storedAtNs: toNs(seq), lines: [events].flat().map(toLine) };
      });
      await writer.append(entries);
    },
    /** Writes a file and rotates it. */
    async addFile(...messages: (AuditEvent | AuditEvent[])[]) {
      await log.append(...messages);
      await writer.startOver(writer.getPoint());
    },
    prune: (date: { nowMs: number | undefined } = { nowMs: Date.now() }) =>
      pruneRotated(names, options, { ...round, ...date }, keeper),
    /** Adds each file and prunes after it. */
    async rotateThrough(...fileContents: (AuditEvent | AuditEvent[])[][]) {
      for (const messages of fileContents) {
        await log.addFile(...messages);
        await log.prune();
      }
    },
    listKept: async () =>
      (await readKeptIndex(names.keptIndex))?.index?.files.map((kept) => toKeptSegment(names, kept)) ?? [],
    [Symbol.asyncDispose]: () => writer.close(),
  };
  return log;
}

const isRequest = (id: string) => !id.startsWith('gap-');

/** The IDs that `audit find` shows, without the records of removals. */
export async function findIds(file: string): Promise<string[]> {
  return (await Array.fromAsync(findEvents(file, {}), ({ event }) => event.auditID)).filter(isRequest);
}

/** The IDs that `audit list` shows, reversed so that they are oldest first too. */
export async function listIds(file: string, limit = 2): Promise<string[]> {
  const ids: string[] = [];
  let after: string | undefined;
  do {
    const page = await searchLog(file, { limit, ...(after && { after }) }, 60_000);
    ids.unshift(...page.items.map(({ audit_id }) => audit_id).reverse());
    after = page.next;
  } while (after !== undefined);
  return ids.filter(isRequest);
}
