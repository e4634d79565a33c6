import { MAX_PILLARENV_CHARS } from '@colonnade/audit';
import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  describeAuditCoverage,
  LIMITS,
  remainingMs,
  withNewDeadline,
} from '@colonnade/contracts';
import { searchAudit } from '../audit/search.ts';
import type { MinionKey } from '../minions/reach.ts';
import { describeAuditGaps } from './secrets.ts';

/** The environments that a minion was served, which can be any of them if a merger has `PILLARENV_POLICY=trust`. */
type RequestedEnvs = {
  envs: Set<string>;
  /** The pids of the secrets that the minion's pillar tree looked up. */
  lookedUpPids: Set<string>;
  limits: string[];
  next: string | undefined;
};

/**
 * Reads one page of a minion's merges and lookups from the audit log. If the log cannot be searched, the result says
 * so, because the rest of a compromised minion's list is too urgent to withhold.
 * @param keys all of the minion's names
 * @throws ColonnadeError `unprocessable` for an invalid cursor
 */
export async function readRequestedEnvs(
  { bus, call }: { bus: Pick<Bus, 'request'>; call: CallContext },
  keys: readonly MinionKey[],
  cursor = '0:',
): Promise<RequestedEnvs> {
  const [, index, auditCursor] = /^(\d+):(.*)$/u.exec(cursor) ?? [];
  if (index === undefined)
    throw new ColonnadeError('unprocessable', 'cursor: does not belong to this list', { field: 'cursor' });
  const reservedMs = remainingMs(call) / 2;
  const result: RequestedEnvs = { envs: new Set(), lookedUpPids: new Set(), limits: [], next: undefined };
  let keyIndex = Number(index);
  let after = auditCursor || undefined;
  for (let key = keys[keyIndex]; key !== undefined; key = keys[keyIndex]) {
    if (remainingMs(call) < reservedMs) return { ...result, next: `${keyIndex}:${after ?? ''}` };
    const filter = { resource: 'minions', verb: 'get', namespace: key.master, name: key.id };
    const search = { ...filter, limit: LIMITS.pageRows, ...(after && { after }) };
    try {
      const page = await searchAudit(bus, search, withNewDeadline(remainingMs(call) * 0.8, call));
      for (const { resource, name, uid, status, pillarenv = '' } of page.items) {
        // The name also finds other minions' lookups of a secret that is named after this one.
        if (status !== 200 || name !== key.id) continue;
        if (resource === 'minions/secret') result.lookedUpPids.add(uid);
        else if (resource !== 'minions/pillar') continue;
        for (const env of pillarenv.split(',')) result.envs.add(env.trim());
        if (pillarenv.length >= MAX_PILLARENV_CHARS) result.limits.push(TRUNCATED_NOTE);
      }
      result.limits.push(...describeAuditGaps(page));
      after = page.next;
      const coverage = after === undefined ? describeAuditCoverage(page) : undefined;
      if (coverage !== undefined) result.limits.push(`This list may be incomplete, because ${coverage}.`);
      if (after === undefined) keyIndex += 1;
    } catch (error) {
      if (!(error instanceof ColonnadeError)) throw error;
      const caveat = 'With PILLARENV_POLICY=trust, it may have requested other environments';
      result.limits.push(`${caveat}, which could not be listed: ${error.message}.`);
      break;
    }
  }
  return result;
}

const TRUNCATED_NOTE =
  'It requested more environments at once than the audit log records, so some may be missing.';
