// Refuses an environment's value that no minion would get, because its files would keep getting the shared one.
import { ColonnadeError, type Place, parseLookupPillarName } from '@colonnade/contracts';
import { describeFieldPath } from '@colonnade/value/outline';
import { findShadowedEnvValue } from '../../effects/shadowed-env-values.ts';
import { describePillarenv } from '../../estate/describe-pillarenv.ts';
import { filterChangesByKind } from '../../estate/pipeline-types.ts';
import type { ChangeCheckDeps, ChangeFinding, CheckSubject } from './check.ts';

/** @param readFilter tells which minions and pillars the caller may read */
export async function checkNewEnvValues(
  store: ChangeCheckDeps['store'],
  { records, mutations, bulk, proposal, signal }: CheckSubject,
  readFilter: () => Promise<((place: Place) => boolean) | undefined>,
): Promise<ChangeFinding[]> {
  // A restore must bring back the estate as it was, and a proposal was checked when it was made.
  if (bulk?.isExport || proposal !== undefined) return [];
  const values = filterChangesByKind(records, 'pillar').flatMap(({ before, after, isRestored }) => {
    if (after === undefined || isRestored || parseLookupPillarName(after.name)?.env === undefined) return [];
    return before?.pillarenv === after.pillarenv && before.name === after.name ? [] : after;
  });
  if (values.length === 0) return [];
  const found = await findShadowedEnvValue(store, mutations, values, { canRead: await readFilter(), signal });
  if (found === undefined) return [];
  const { name, env = '' } = found.lookup;
  const scope = describePillarenv(found.shared.pillarenv);
  const detail = `no minion would get this value of ${describeFieldPath([], name)} for ${env}, because the shared value in ${scope} overrides it. Put it in that scope instead`;
  const summary = `${detail}. Nothing was written`;
  const error = new ColonnadeError('conflict', `${summary}. To write anyway, add --force (?force=true)`, {
    reason: 'breaks_lookups',
    details: { summary },
  });
  return [{ detail, error }];
}
