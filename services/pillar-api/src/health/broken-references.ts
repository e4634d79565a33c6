import { clipText, quantity } from '@colonnade/contracts';
import type { Clock, EstateStore } from '@colonnade/estate-store';
import { describeBroken } from '../effects/describe.ts';
import { findAllBroken } from '../effects/effects.ts';
import { hasOutlines, type ReferenceCache, readChanges } from '../effects/reference-cache.ts';
import type { Finding } from './finding.ts';

const DETAIL_CHARS = 1500;

/**
 * Finds the minions whose references are broken. It resolves them again only after the estate has changed, and callers
 * at the same time share that work.
 */
export function watchReferences(store: EstateStore, references: ReferenceCache): () => Promise<Finding[]> {
  let last: { clock: Clock; findings: Finding[] } | undefined;
  let running: Promise<Finding[]> | undefined;
  const examine = async () => {
    if (!(await hasOutlines(store))) return [];
    const { clock, changed } = await readChanges(store, last?.clock);
    const isSame = changed !== 'all' && changed.every((key) => /^(?:scope:)?task(?:_tpl)?:/u.test(key));
    last = { clock, findings: isSame && last !== undefined ? last.findings : await judge(store, references) };
    return last.findings;
  };
  return () => {
    running ??= examine().finally(() => {
      running = undefined;
    });
    return running;
  };
}

async function judge(store: EstateStore, references: ReferenceCache): Promise<Finding[]> {
  const { affected, broken } = await findAllBroken(store, references);
  if (broken.length === 0) return [];
  const who = affected === 0 ? 'new minions' : quantity(affected, 'minion');
  const advice = 'Such a minion gets no pillar. Mend the reference, or restore what it refers to.';
  const problem = {
    urgency: affected === 0 ? 'soon' : 'now',
    title: `References are broken for ${who}`,
    detail: `${clipText(describeBroken(broken), DETAIL_CHARS)}. ${advice}`,
  } as const;
  return [{ check: 'references', about: 'minions', problem }];
}
