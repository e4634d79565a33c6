// Refuses a change that takes a lookup secret from a minion that uses it.
import {
  ColonnadeError,
  createBranchLookup,
  formatShortList,
  getLookupName,
  isLookupSecret,
  may,
  type Place,
  parseLookupPillarName,
} from '@colonnade/contracts';
import { BASE_ENV } from '@colonnade/merge';
import { describeFieldPath } from '@colonnade/value/outline';
import { findLookupLosses, type LookupLoss } from '../../effects/lookup-losses.ts';
import { findReferenceTargets } from '../../effects/reference-graph.ts';
import {
  type ChangeEntryPoint,
  filterChangesByKind,
  type RecordChange,
} from '../../estate/pipeline-types.ts';
import { type ChangeCheck, type ChangeCheckDeps, type CheckSubject, getVisiblePillarNames } from './check.ts';
import { checkNewEnvValues } from './shadowed-env-values.ts';
import { readParentChange } from './tree-change.ts';

const MAX_LISTED_LOOKUPS = 5;
const MAX_LISTED_MINIONS = 10;
const LOSS_PHRASES = {
  fails: 'fail',
  falls_back: 'fall back to a wider value',
  overridden: "get a shared value instead of its environment's",
};

export const lookupLossCheck: ChangeCheck = {
  name: 'lookupLoss',
  finds: 'a lost lookup',
  reads: 'minions',
  async run(deps, subject) {
    const description = await findAndDescribeLosses(deps, subject);
    if (description === undefined)
      return await checkNewEnvValues(deps.store, subject, () => readCallerFilter(deps.store, subject));
    const detail = `this would take a secret from minions that use it: ${description}`;
    const summary = `${detail}. Nothing was written`;
    const error = new ColonnadeError('conflict', `${summary}. To write anyway, add --force (?force=true)`, {
      reason: 'breaks_lookups',
      details: { summary },
    });
    return [{ detail, error }];
  },
};

async function findAndDescribeLosses(
  { store, references }: ChangeCheckDeps,
  subject: CheckSubject,
): Promise<string | undefined> {
  const { door, records, mutations, signal } = subject;
  const risks = new Set(listLookupRisks(door, records).map(assessLookupRisk));
  if (!risks.has('always') && !risks.has('with_envs')) return undefined;
  const graph = await references();
  const canRead = await readCallerFilter(store, subject);
  // Whether a caller with limited rights is refused must not depend on the secrets that it can't read.
  const hasSecrets =
    graph.lookupValues.size > 0 || (canRead !== undefined && records.some(({ kind }) => kind === 'pillar'));
  if (!hasSecrets || (!risks.has('always') && graph.envValues.size === 0)) return undefined;
  subject.onLookupsCompared?.();
  const move = findMinionMove(door, records);
  const visible = await findLookupLosses(store, graph, mutations, { canRead, move, signal });
  if (visible.length > 0) return describeLosses(visible);
  if (canRead === undefined) return undefined;
  const withheld = await findLookupLosses(store, graph, mutations, { isForOutsider: true, move, signal });
  return withheld.length === 0 ? undefined : 'you may not see these minions, or this secret';
}

/** Returns the records that can cost a lookup. */
export function listLookupRisks(door: ChangeEntryPoint, records: readonly RecordChange[]): RecordChange[] {
  const move = findMinionMove(door, records);
  return (move === undefined ? records : [...records, move]).filter(assessLookupRisk);
}

/** A rename or a move deletes one record and writes another. Returns them as one change, since the host stays the same. */
function findMinionMove(door: ChangeEntryPoint, records: readonly RecordChange[]) {
  if (door !== 'minion') return undefined;
  const minions = filterChangesByKind(records, 'minion');
  const before = minions.find(({ after }) => after === undefined)?.before;
  const arrival = minions.find(({ after }) => after !== undefined);
  return before && arrival?.after && { ...arrival, before, after: arrival.after };
}

/** Tells from a record alone whether it can cost a lookup. Some can only where names have values for environments. */
function assessLookupRisk(record: RecordChange): 'always' | 'with_envs' | undefined {
  if (record.kind === 'pillar') {
    const { before, after } = record;
    const isInPlace = before?.name === after?.name && before?.pillarenv === after?.pillarenv;
    if (before && isLookupSecret(before) && !(isInPlace && after && isLookupSecret(after))) return 'always';
    if (after === undefined || getLookupName(after.name) === undefined) return undefined;
    if (!isInPlace && parseLookupPillarName(after.name)?.env !== undefined) return 'always';
    if (before === undefined || !isInPlace) return 'with_envs';
    const targets = new Set(findReferenceTargets(after));
    return targets.isSubsetOf(new Set(findReferenceTargets(before))) ? undefined : 'with_envs';
  }
  // A collection or a master can be deleted only once its minions have left.
  if (record.before === undefined || record.after === undefined) return undefined;
  switch (record.kind) {
    case 'minion': {
      const had = new Set(record.before.collections);
      const has = new Set(record.after.collections);
      if (!had.isSubsetOf(has)) return 'always';
      if (record.before.master !== record.after.master) return 'with_envs';
      return [...had].join() === [...has].join() ? undefined : 'with_envs';
    }
    case 'collection':
      return record.before.parentId === record.after.parentId ? undefined : 'always';
    case 'master':
      return new Set(record.before.envs).isSubsetOf(new Set(record.after.envs)) ? undefined : 'with_envs';
    default:
      return undefined;
  }
}

/** Returns undefined for a caller who may read everything. */
async function readCallerFilter(store: ChangeCheckDeps['store'], subject: CheckSubject) {
  const { viewer, actor, records } = subject;
  const rights = viewer ?? (getVisiblePillarNames(subject) && actor.request?.principal.access);
  if (rights === undefined) return undefined;
  const { before, after } = await readParentChange(store, records);
  const getBranch = createBranchLookup(new Map([...after, ...before]));
  return (place: Place) => may(rights, 'estate:read', place, getBranch);
}

function describeLosses(losses: readonly LookupLoss[]): string {
  const sorted = losses.toSorted((a, b) => Number(a.isAssumed) - Number(b.isAssumed));
  const phrases = [...Map.groupBy(sorted, describeLookup)].map(([lookup, group]) => {
    const minions = group.map(({ minion, isAssumed }) => (isAssumed ? `${minion} (assumed)` : minion));
    return `${lookup} on ${formatShortList([...new Set(minions)], MAX_LISTED_MINIONS)}`;
  });
  const more = phrases.length > MAX_LISTED_LOOKUPS ? `; and ${phrases.length - MAX_LISTED_LOOKUPS} more` : '';
  const note = losses.some(({ isAssumed }) => isAssumed)
    ? '. A minion is assumed to use every secret until it compiles its pillar again, so refresh those first'
    : '';
  return phrases.slice(0, MAX_LISTED_LOOKUPS).join('; ') + more + note;
}

function describeLookup(loss: LookupLoss): string {
  return `${describeFieldPath([], loss.name)}${describeEnv(loss)} would ${LOSS_PHRASES[loss.kind]}`;
}

function describeEnv({ env, isListed, isAssumed }: LookupLoss): string {
  const unlisted = " in an environment that the master doesn't list";
  if (env === undefined) return isAssumed ? unlisted : '';
  if (env === BASE_ENV) return '';
  return isListed ? ` in ${env}` : `${unlisted} (${describeFieldPath([], env)})`;
}
