// Deleting a partial override leaves its scope's deep merge on, so minions may not get what they had before it.
import { stripVTControlCharacters } from 'node:util';
import { buildReviewSections } from '@colonnade/api-client/review-sections';
import {
  decodeTree,
  MERGE_OPTIONS_PILLAR,
  type PillarView,
  parseEnv,
  toTolerantSchema,
  zPlan,
} from '@colonnade/contracts';
import { isMapping, stringifyOrdered } from '@colonnade/value';
import { escapeName } from '@colonnade/value/changes';
import { formatReviewSections, formatSections } from '../files/plan-view.ts';
import type { Session } from '../session.ts';

/** Prints the values that a deletion results in, if the pillar's scope has a `deep` entry for it. */
export async function warnOfRemainingMerge(
  session: Session,
  { pillarenv, name }: Pick<PillarView, 'pillarenv' | 'name'>,
): Promise<undefined> {
  const target = toOverrideTarget(pillarenv);
  if (target === undefined) return;
  const api = session.api();
  // A role that may delete the pillar may be unable to read these, which must not stop it.
  const ignore = () => undefined;
  const search = { scopes: [pillarenv], name: MERGE_OPTIONS_PILLAR };
  const options = (await api.call('POST /pillars/search', { body: search }).catch(ignore))?.items[0];
  if (options === undefined || !isMapping(options.value) || options.value[name] !== 'deep') return;
  session.out.note(
    `warning: ${MERGE_OPTIONS_PILLAR} of this scope still has ${escapeName(name)}: deep, so the other layers stay merged. If only this pillar needed that, remove the entry with "colonnade pillar edit ${options.pid}"`,
  );
  const changes = [{ op: 'delete', ...target, name } as const];
  const response = await api.call('POST /pillars/preview', { body: { changes } }).catch(ignore);
  if (response === undefined) return;
  const plan = decodeTree(toTolerantSchema(zPlan.pick({ effects: true, outcome: true })), response);
  const review = buildReviewSections({ ...plan, withheld: plan.effects?.withheld });
  for (const line of formatSections(formatReviewSections(review, { values: true })))
    session.out.note(stripVTControlCharacters(line));

  // Effects leave out the fields that stay, which are the surprising ones.
  const minion = plan.effects?.changes.find(({ env }) => env === undefined)?.minions[0];
  if (minion === undefined) return;
  const slash = minion.indexOf('/');
  const body = { master: minion.slice(0, slash), minion_id: minion.slice(slash + 1), changes };
  const explained = await api.call('POST /explain/preview', { body }).catch(ignore);
  const value = explained?.keys.find((key) => key.name === name)?.value;
  if (value !== undefined) session.out.note(`${minion} then gets: ${stringifyOrdered(value)}`);
}

function toOverrideTarget(pillarenv: string) {
  const env = parseEnv(pillarenv);
  if (env.kind === 'collection') return { tgt_type: 'collection', collection_id: env.collectionId } as const;
  if (env.kind === 'minion')
    return { tgt_type: 'minion', master: env.master, minion_id: env.minionId } as const;
  return env.kind === 'plain' && pillarenv !== 'base'
    ? ({ tgt_type: 'root', env: pillarenv } as const)
    : undefined;
}
