import { MAX_PILLARENV_CHARS } from '@colonnade/audit';
import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  describeAuditCoverage,
  LIMITS,
  remainingMs,
  type SentSecret,
  withNewDeadline,
} from '@colonnade/contracts';
import { searchAudit } from '../audit/search.ts';
import type { MinionKey } from '../minions/reach.ts';
import { describeAuditGaps } from './secrets.ts';

type AuditPage = Awaited<ReturnType<typeof searchAudit>>;

/** `firstAtMs` is the earliest time at which the secret may have been sent. */
export type AuditedLookup = SentSecret & { firstAtMs: number };

export type MinionRequests = {
  /** The environments that a minion was served, which can be any of them if a merger has `PILLARENV_POLICY=trust`. */
  envs: Set<string>;
  /** The secrets that were sent to its pillar tree, each with its environment and pid only once. */
  lookups: Map<string, AuditedLookup>;
  /** The log may lack lookups up to this time, in epoch milliseconds. */
  gapUntilMs: number;
  limits: string[];
  next: string | undefined;
};

/** Gaps count as failures, so this search skips routine records. */
export const GAP_FILTER = { resource: 'auditevents', verb: 'gap', kind: 'failed' } as const;

/**
 * Reads one page of a minion's merges and lookups from the audit log, followed by the log's gaps. If the log cannot be
 * searched, the result says so, because the rest of a compromised minion's list is too urgent to withhold.
 * @param keys all of the minion's names
 * @throws ColonnadeError `unprocessable` for an invalid cursor
 */
export async function readMinionRequests(
  { bus, call }: { bus: Pick<Bus, 'request'>; call: CallContext },
  keys: readonly MinionKey[],
  cursor = '0:',
): Promise<MinionRequests> {
  const [, index, auditCursor] = /^(\d+):(.*)$/u.exec(cursor) ?? [];
  if (index === undefined)
    throw new ColonnadeError('unprocessable', 'cursor: does not belong to this list', { field: 'cursor' });
  const reservedMs = remainingMs(call) / 2;
  const result: MinionRequests = {
    envs: new Set(),
    lookups: new Map(),
    gapUntilMs: Number.NEGATIVE_INFINITY,
    limits: [],
    next: undefined,
  };
  let keyIndex = Number(index);
  let after = auditCursor || undefined;
  while (keyIndex <= keys.length) {
    if (remainingMs(call) < reservedMs) return { ...result, next: `${keyIndex}:${after ?? ''}` };
    const key = keys[keyIndex];
    const filter = key
      ? { resource: 'minions', verb: 'get', namespace: key.master, name: key.id }
      : GAP_FILTER;
    const search = { ...filter, limit: LIMITS.pageRows, ...(after && { after }) };
    try {
      const page = await searchAudit(bus, search, withNewDeadline(remainingMs(call) * 0.8, call));
      if (key) addRequests(result, page, key.id);
      else addRecordedGaps(result, page);
      addMissingParts(result, page);
      after = page.next;
      if (after === undefined) keyIndex += 1;
    } catch (error) {
      if (!(error instanceof ColonnadeError)) throw error;
      const caveat = 'With PILLARENV_POLICY=trust, it may have requested other environments';
      result.limits.push(`${caveat}, which could not be listed: ${error.message}.`);
      return { ...result, gapUntilMs: Number.POSITIVE_INFINITY };
    }
  }
  return result;
}

function addRequests(result: MinionRequests, page: AuditPage, minionId: string): void {
  const { envs, lookups, limits } = result;
  const fullLogMs = page.complete_since === undefined ? 0 : Date.parse(page.complete_since);
  for (const { resource, name, status, at, secrets = [], pillarenv = '' } of page.items) {
    // The name also finds other minions' lookups of a secret that is named after this one.
    if (status !== 200 || name !== minionId) continue;
    if (resource !== 'minions/pillar' && resource !== 'minions/secret') continue;
    // Without its list, the lookup may have sent anything.
    if (resource === 'minions/secret' && secrets.length === 0) extendGap(result, at);
    // A kept record stands for all the earlier ones that it replaced.
    const atMs = Date.parse(at) > fullLogMs ? Date.parse(at) : 0;
    for (const secret of secrets) {
      const key = JSON.stringify(secret);
      lookups.set(key, { ...secret, firstAtMs: Math.min(atMs, lookups.get(key)?.firstAtMs ?? atMs) });
    }
    for (const env of pillarenv.split(',')) envs.add(env.trim());
    if (pillarenv.length >= MAX_PILLARENV_CHARS) limits.push(TRUNCATED_NOTE);
  }
}

/** A gap is recorded after the loss. The removal of old files is not one, because the page's coverage accounts for it. */
export function isRecordedLoss({ uri, reason, cluster }: AuditPage['items'][number]): boolean {
  return uri === 'audit-sink:file' && reason !== 'removed_by_rotation' && cluster === undefined;
}

function addRecordedGaps(result: MinionRequests, { items }: AuditPage): void {
  for (const { at } of items.filter(isRecordedLoss)) extendGap(result, at);
}

function addMissingParts(result: MinionRequests, page: AuditPage): void {
  const gaps = describeAuditGaps(page);
  result.limits.push(...gaps);
  if (gaps.length > 0) result.gapUntilMs = Number.POSITIVE_INFINITY;
  if (page.next !== undefined) return;
  const coverage = describeAuditCoverage(page);
  if (coverage !== undefined) result.limits.push(`This list may be incomplete, because ${coverage}.`);
  extendGap(result, page.lookups_since ?? page.kept_since ?? page.complete_since);
  // A log that was lost together with its stream starts again without any sign of the loss.
  extendGap(result, page.oldest);
}

function extendGap(result: MinionRequests, time: string | undefined): void {
  if (time === undefined) return;
  const timeMs = Date.parse(time);
  result.gapUntilMs = Number.isNaN(timeMs) ? Number.POSITIVE_INFINITY : Math.max(result.gapUntilMs, timeMs);
}

const TRUNCATED_NOTE =
  'It requested more environments at once than the audit log records, so some may be missing.';
