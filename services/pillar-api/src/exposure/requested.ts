import { MAX_PILLARENV_CHARS } from '@colonnade/audit';
import type { Bus } from '@colonnade/bus';
import { type Call, ColonnadeError, LIMITS, remainingMs, restartCall } from '@colonnade/contracts';
import { searchAudit } from '../audit/search.ts';
import type { MinionKey } from '../minions/reach.ts';
import { limitsOfAudit } from './secrets.ts';

/** The environments that a minion was served, which can be any of them if a merger has `PILLARENV_POLICY=trust`. */
type Requested = { envs: Set<string>; limits: string[]; next: string | undefined };

/**
 * Reads one page of a minion's merges from the audit log. If the log cannot be searched, the result says so, because
 * the rest of a compromised minion's list is too urgent to withhold.
 * @param keys all of the minion's names
 * @throws ColonnadeError `unprocessable` for an invalid cursor
 */
export async function readRequested(
  { bus, call }: { bus: Pick<Bus, 'request'>; call: Call },
  keys: readonly MinionKey[],
  cursor = '0:',
): Promise<Requested> {
  const [, index, place] = /^(\d+):(.*)$/u.exec(cursor) ?? [];
  if (index === undefined)
    throw new ColonnadeError('unprocessable', 'cursor: does not belong to this list', { field: 'cursor' });
  const keptMs = remainingMs(call) / 2;
  const found: Requested = { envs: new Set(), limits: [], next: undefined };
  let [at, after] = [Number(index), place || undefined];
  for (let key = keys[at]; key !== undefined; key = keys[at]) {
    if (remainingMs(call) < keptMs) return { ...found, next: `${at}:${after ?? ''}` };
    const merges = { resource: 'minions/pillar', namespace: key.master, name: key.id, with_pillarenv: true };
    const search = { ...merges, limit: LIMITS.pageRows, ...(after && { after }) };
    try {
      const page = await searchAudit(bus, search, restartCall(remainingMs(call) * 0.8, call));
      for (const { status, pillarenv = '' } of page.items) {
        if (status !== 200) continue;
        for (const env of pillarenv.split(',')) found.envs.add(env.trim());
        if (pillarenv.length >= MAX_PILLARENV_CHARS) found.limits.push(CUT_SHORT);
      }
      found.limits.push(...limitsOfAudit(page));
      after = page.next;
      if (after === undefined) at += 1;
    } catch (thrown) {
      if (!(thrown instanceof ColonnadeError)) throw thrown;
      const unknown = 'With PILLARENV_POLICY=trust, it may have requested other environments';
      found.limits.push(`${unknown}, which could not be listed: ${thrown.message}.`);
      break;
    }
  }
  return found;
}

const CUT_SHORT =
  'It requested more environments at once than the audit log records, so some may be missing.';
