import { clipText, type Finding, minionEnv, parseEnv, quantity } from '@colonnade/contracts';
import { type ChangeKey, type Clock, type EstateStore, splitMinionKey } from '@colonnade/estate-store';
import { describeBroken } from '../effects/describe.ts';
import { findAllBroken } from '../effects/effects.ts';
import { hasOutlines, type ReferenceCache } from '../effects/reference-cache.ts';
import { readChanges } from '../estate/read-snapshot.ts';

const DETAIL_CHARS = 1500;

/**
 * Finds the minions with broken references. References are resolved again only after the estate changes, and concurrent
 * callers share the work. While nothing is broken, a change to individual minions rechecks only those minions.
 */
export function watchReferences(store: EstateStore, references: ReferenceCache): () => Promise<Finding[]> {
  let last: { clock: Clock; findings: Finding[] } | undefined;
  let running: Promise<Finding[]> | undefined;
  const stillHold = async (findings: readonly Finding[], changed: readonly ChangeKey[]): Promise<boolean> => {
    const scopes = changed.filter((key) => !/^(?:scope:)?task(?:_tpl)?:/u.test(key)).map(scopeOf);
    if (scopes.length === 0) return true;
    if (findings.length > 0 || scopes.some((scope) => parseEnv(scope).kind !== 'minion')) return false;
    return (await findAllBroken(store, references, scopes)).broken.length === 0;
  };
  const examine = async () => {
    if (!(await hasOutlines(store))) return [];
    const { clock, changed } = await readChanges(store, last?.clock);
    const kept = last && changed !== 'all' && (await stillHold(last.findings, changed)) ? last : undefined;
    last = { clock, findings: kept?.findings ?? (await judge(store, references)) };
    return last.findings;
  };
  return () => {
    running ??= examine().finally(() => {
      running = undefined;
    });
    return running;
  };
}

/**
 * Returns the scope of a changed pillar or minion. Other keys are returned as is, and cannot be mistaken for a minion's
 * scope.
 */
function scopeOf(key: ChangeKey): string {
  if (!key.startsWith('minion:')) return key.replace(/^scope:/u, '');
  const { master, id } = splitMinionKey(key.slice('minion:'.length));
  return minionEnv(id, master);
}

async function judge(store: EstateStore, references: ReferenceCache): Promise<Finding[]> {
  const { affected, broken } = await findAllBroken(store, references);
  if (broken.length === 0) return [];
  const who = affected === 0 ? 'new minions' : quantity(affected, 'minion');
  const advice = 'Affected minions get no pillar. Fix the reference, or restore what it refers to.';
  const problem = {
    urgency: affected === 0 ? 'soon' : 'now',
    title: `References are broken for ${who}`,
    detail: `${clipText(describeBroken(broken), DETAIL_CHARS)}. ${advice}`,
  } as const;
  return [{ check: 'references', about: 'minions', problem }];
}
