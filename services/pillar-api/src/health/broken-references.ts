import { clipText, type Effects, type Finding, minionEnv, quantity } from '@colonnade/contracts';
import { type ChangeKey, type Clock, type EstateStore, splitMinionKey } from '@colonnade/estate-store';
import { describeBroken } from '../effects/describe.ts';
import { findBroken } from '../effects/effects.ts';
import type { Fleet } from '../effects/mutated.ts';
import { readChange } from '../effects/read-change.ts';
import { hasOutlines, type ReferenceCache } from '../effects/reference-cache.ts';
import { readChanges } from '../estate/read-snapshot.ts';

/** `broken` has the scopes of the minions with a broken reference. */
type Known = { clock: Clock; fleet: Fleet; broken: readonly string[]; findings: Finding[] };

const DETAIL_CHARS = 1500;

/**
 * Finds the minions with broken references. After a change, it checks only the minions that the change can affect, and
 * those that were broken before. Concurrent callers share the work.
 */
export function watchReferences(store: EstateStore, references: ReferenceCache): () => Promise<Finding[]> {
  let last: Known | undefined;
  let running: Promise<Finding[]> | undefined;
  const examine = async (known: Known | undefined): Promise<Known> => {
    const { clock, changed } = await readChanges(store, known?.clock);
    const keys =
      changed === 'all' ? undefined : changed.filter((key) => !/^(?:scope:)?task(?:_tpl)?:/u.test(key));
    if (known !== undefined && keys?.length === 0) return { ...known, clock };
    await using view = await store.openView();
    const estate = await readChange(view, []);
    const [fleet] = estate.fleets;
    const isPartial = known !== undefined && keys !== undefined && keepsScopes(known.fleet, fleet);
    const broken: string[] = [];
    const effects = await findBroken(view, estate, await references(), {
      within: isPartial ? [...known.broken, ...keys.flatMap(scopeOf)] : undefined,
      onBroken: (scope) => broken.push(scope),
    });
    return { clock, fleet, broken, findings: judge(effects) };
  };
  const look = async () => {
    if (!(await hasOutlines(store))) return [];
    last = await examine(last);
    return last.findings;
  };
  return () => {
    running ??= look().finally(() => {
      running = undefined;
    });
    return running;
  };
}

/** Whether every minion with the same memberships as before still has the same scopes. */
function keepsScopes(before: Fleet, after: Fleet): boolean {
  if ([...before.envs].some(([id, envs]) => envs.join() !== (after.envs.get(id) ?? envs).join()))
    return false;
  if (before.collections === after.collections) return true;
  return [...after.collections.values()].every((now) => {
    const { parentId, owner } = before.collections.get(now.id) ?? now;
    return parentId === now.parentId && owner === now.owner;
  });
}

/** Returns the scope of a changed pillar, minion or inventory. `keepsScopes` covers the other keys. */
function scopeOf(key: ChangeKey): string[] {
  const [kind, rest] = [key.slice(0, key.indexOf(':')), key.slice(key.indexOf(':') + 1)];
  if (kind !== 'minion' && kind !== 'inventory') return kind === 'scope' ? [rest] : [];
  const { master, id } = splitMinionKey(rest);
  return [minionEnv(id, master)];
}

function judge({ affected, broken }: Effects): Finding[] {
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
