// Tells whether a write outside git makes a repository's files drift.
import { type PlanOutcome, parseEnv } from '@colonnade/contracts';
import type { EstateStore, PillarDraft } from '@colonnade/estate-store';
import { valuesEqualWithKeyOrder } from '@colonnade/value';
import type { PillarRecordChange } from '../estate/pipeline-types.ts';
import { toPillarFileForm } from './file-form.ts';
import { type AppliedHistoryStore, wasInAppliedCommit } from './kept-pillars.ts';
import { createOwnershipCheck, listRepositoryScopes } from './ownership.ts';

type Store = Pick<EstateStore, 'getBranch' | 'listRepositories'> & AppliedHistoryStore;
type Warning = NonNullable<PlanOutcome['warnings']>[number];

const MAX_CHECKED = 100;

/**
 * Warns once for each repository that owns a changed pillar. Only the first `MAX_CHECKED` changes are checked.
 * @param namesRepository false for a team, which may not see other repositories
 */
export async function findDriftWarnings(
  store: Store,
  pillars: readonly PillarRecordChange[],
  namesRepository = true,
): Promise<Warning[]> {
  const warnings = new Map<string, Warning>();
  for (const { before, after } of pillars.slice(0, MAX_CHECKED)) {
    const pillar = after ?? before;
    const owner = await findDriftedRepository(store, { before, after });
    if (pillar === undefined || owner === undefined || warnings.has(owner)) continue;
    const { pillarenv, name } = pillar;
    const detail = `${namesRepository ? `the repository ${owner}` : 'a repository'} owns ${name}, so applying this causes drift: its next apply is refused until someone runs "colonnade pull" and commits the result`;
    warnings.set(owner, { pillarenv, name, detail });
  }
  return [...warnings.values()];
}

/**
 * Finds the repository whose files no longer match. Files don't show secret values, and a hidden pillar that they lack
 * blocks no apply.
 */
export async function findDriftedRepository(
  store: Store,
  { before, after }: PillarRecordChange,
): Promise<string | undefined> {
  if (before && after && looksSameInFiles(before, after)) return undefined;
  const repositories = await store.listRepositories();
  if (repositories.length === 0) return undefined;
  for (const pillar of [before, after]) {
    if (pillar === undefined) continue;
    const { hidden } = toPillarFileForm(pillar);
    if (hidden && pillar === after) continue;
    const { tgtType, tgtId, pillarenv } = pillar;
    const env = parseEnv(pillarenv);
    const branch = tgtType === 'collection' ? await store.getBranch(tgtId) : [];
    const owner = repositories.find((repository) => {
      const isOwned = createOwnershipCheck(listRepositoryScopes(repository), branch);
      if (tgtType === 'collection') return isOwned({ kind: 'collection', id: tgtId });
      if (env.kind === 'minion') return isOwned({ kind: 'minion', master: env.master, id: tgtId });
      return tgtType === 'root' && isOwned({ kind: 'env', id: pillarenv });
    });
    if (owner !== undefined && (!hidden || (await wasInAppliedCommit(store, owner, pillar)))) return owner.id;
  }
  return undefined;
}

function looksSameInFiles(before: PillarDraft, after: PillarDraft): boolean {
  if (before.pillarenv !== after.pillarenv || before.name !== after.name) return false;
  const left = toPillarFileForm(before);
  const right = toPillarFileForm(after);
  return left.hidden === right.hidden && valuesEqualWithKeyOrder(left.form, right.form);
}
