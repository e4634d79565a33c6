// Creates a pillar. For a partial override, it first turns on merging for that name in the scope.
import type { PillarView } from '@colonnade/contracts';
import { formatName, isMapping, orderedEntries, toOrderedObject, type Value } from '@colonnade/value/json';
import { isTransient } from '../api/load.ts';
import { explainNameConflict, restorePillar, saveValue } from '../api/pillars.ts';
import { Proposed, submitWrite } from '../api/write.ts';
import { showProposedToast } from '../components/toast.tsx';
import { describeScope, toApiTarget } from '../lib/scopes.ts';
import { MERGE_OPTIONS_PILLAR, readOwnAndInheritedPillars } from './scope.ts';

export type NewPillarBody = { value: Value; is_secret?: boolean } | { outline: Value; hidden: boolean };
export type PillarCreation = { pillarenv: string; name: string; body: NewPillarBody; merges: boolean };
type Undo = () => Promise<unknown>;

/**
 * `options` is the value that the scope's `colonnade_merge` needs in order to merge a name. It is undefined if the name
 * is already merged.
 */
export type MergeSettings = { ownPillar?: PillarView; options?: Value; appends: boolean };

/** @throws ApiError */
export async function readMergeSettings(pillarenv: string, name: string): Promise<MergeSettings> {
  const pillars = await readOwnAndInheritedPillars(pillarenv, MERGE_OPTIONS_PILLAR);
  const entries = pillars.flatMap(listStrategies);
  const defaults = entries.flatMap(([, entry]) => (isMapping(entry) ? [entry.default] : []));
  const explicitStrategy = entries.findLast(([key, entry]) => key === name && !isMapping(entry))?.[1];
  const strategy = explicitStrategy ?? defaults.at(-1) ?? 'whole';
  if (strategy !== 'whole') return { appends: strategy !== 'deep' };
  const ownPillar = pillars.find((pillar) => pillar.pillarenv === pillarenv);
  return {
    ownPillar,
    options: toOrderedObject([...(ownPillar ? listStrategies(ownPillar) : []), [name, 'deep']]),
    appends: false,
  };
}

function listStrategies({ value }: PillarView): [string, Value][] {
  return isMapping(value) ? orderedEntries(value) : [];
}

/**
 * Never overwrites an existing pillar.
 * @returns a function that undoes the creation
 * @throws the errors of `submitWrite`
 */
export async function createPillar(
  { pillarenv, name, body, merges }: PillarCreation,
  reason: string,
): Promise<Undo> {
  return await writeWithMerging({ pillarenv, name, merges }, reason, async () => {
    const pillar = await postPillar(pillarenv, name, body, reason);
    return () => restorePillar(pillar, pillar.clock, 'deleted');
  });
}

/**
 * Runs a write that adds a pillar to a scope. If `merges` is set, the scope merges that name afterward.
 * @returns a function that undoes both
 * @throws the errors of `submitWrite`
 */
export async function writeWithMerging(
  { pillarenv, name, merges }: Omit<PillarCreation, 'body'>,
  reason: string,
  write: () => Promise<Undo>,
): Promise<Undo> {
  // Turn on merging first, or minions would briefly get only the changed fields.
  const undoMerging = merges ? await enableMerging(pillarenv, name, reason) : undefined;
  const undoWrite = await write().catch(async (error) => {
    if (undoMerging === undefined) throw error;
    const savedNote = `${MERGE_OPTIONS_PILLAR} of ${describeScope(pillarenv).name} now merges ${formatName(name)}`;
    if (error instanceof Proposed) throw new Proposed(error.id, `${savedNote}.`);
    // Without a response, the pillar may have been created after all, so merging must stay on.
    const isRolledBack =
      !isTransient(error) &&
      (await undoMerging().then(
        () => true,
        () => false,
      ));
    if (!isRolledBack) error.message += `; ${savedNote}`;
    throw error;
  });
  return async () => {
    await undoWrite();
    await undoMerging?.();
  };
}

async function enableMerging(pillarenv: string, name: string, reason: string): Promise<Undo | undefined> {
  const { ownPillar, options } = await readMergeSettings(pillarenv, name);
  if (options === undefined) return undefined;
  try {
    const saved = await (ownPillar
      ? saveValue(ownPillar, options, reason)
      : postPillar(pillarenv, MERGE_OPTIONS_PILLAR, { value: options }, reason));
    return () => restorePillar(saved, saved.clock, ownPillar?.clock ?? 'deleted');
  } catch (error) {
    if (!(error instanceof Proposed)) throw error;
    // Stop here, because a second proposal could be applied without the first.
    showProposedToast([error.id]);
    throw new Error(
      `the change to ${MERGE_OPTIONS_PILLAR} has been proposed. Save this draft again once the proposal is applied`,
    );
  }
}

function postPillar(
  pillarenv: string,
  name: string,
  body: NewPillarBody,
  reason: string,
): Promise<PillarView> {
  const target = { pillarenv, name };
  const request = { body: { ...toApiTarget(pillarenv), name, ...body } };
  return submitWrite('POST /pillars', request, target, reason).catch(explainNameConflict(target));
}
