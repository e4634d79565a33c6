// The checks must see every minion, but a team may be told only about its own. So for a team, the minions are compared twice.
import { ColonnadeError, type Effects, type Rights } from '@colonnade/contracts';
import { UNREADABLE_MERGES } from '../effects/describe.ts';
import type { WatchedChange } from '../effects/effects.ts';
import type { EffectsOptions } from '../effects/options.ts';
import type { ChangeEvaluation, ChangeRequest } from '../estate/pipeline-types.ts';
import { isTeamViewer } from '../minions/merge-access.ts';
import type { CheckSubject } from './checks/check.ts';
import {
  compareMinions,
  findReferencesBrokenByScopes,
  type MinionComparison,
  type MinionComparisonDeps,
} from './compare.ts';
import type { CheckEnforcementLevels } from './entry-points.ts';

type Change = WatchedChange & Pick<ChangeEvaluation, 'records'>;

/** Returns the team roles that limit what a change's caller is shown, if any. */
export function getTeamViewer({ viewer, actor, principal }: ChangeRequest): Rights | undefined {
  const rights = viewer ?? actor.request?.principal.access;
  if (rights === undefined || rights.estateWide.has('estate:read')) return undefined;
  // A CI job has no roles of its own, and borrows those of its repository's team.
  return [rights, principal?.access].find((access) => access && isTeamViewer(access));
}

/**
 * Returns the comparison that the caller may see, and what the checks of minions must judge.
 * @throws ColonnadeError as for `findEffects`
 */
export async function compareForCaller(
  deps: MinionComparisonDeps,
  change: Change,
  verdicts: CheckEnforcementLevels,
): Promise<MinionComparison & { checked: Pick<CheckSubject, 'effects' | 'teamEffects'> }> {
  const compare = async (team: Pick<EffectsOptions, 'viewer' | 'author'> = {}) => {
    const comparison = await compareMinions(deps, change, verdicts, team);
    const needsWarning =
      verdicts.references === 'warn' && !change.showsEffects && comparison.effects?.misfits === undefined;
    const effects = needsWarning
      ? await findReferencesBrokenByScopes(deps, change, change.signal, team.viewer)
      : comparison.effects;
    return { ...comparison, checked: { effects } };
  };
  const viewer = getTeamViewer(change);
  if (viewer === undefined) return await compare();
  const full = await compare({ author: viewer }).catch(async (error: unknown) => {
    if (!(error instanceof ColonnadeError) || error.code !== 'unprocessable') throw error;
    // The error quotes a schema that couldn't be evaluated. If the team may read that schema, this throws it again.
    await compare({ viewer });
    throw new ColonnadeError('unprocessable', `a schema cannot be checked ${UNREADABLE_MERGES}`);
  });
  const { effects } = full.checked;
  if (!change.showsEffects && !effects?.broken.length && !effects?.misfits)
    return { ...full, effects: undefined };

  const shown = await compare({ viewer });
  const teamEffects: Pick<Effects, 'broken' | 'misfits'> = shown.checked.effects ?? { broken: [] };
  return {
    ...shown,
    clock: full.clock,
    dependencies: full.dependencies,
    checked: { effects, teamEffects },
  };
}
