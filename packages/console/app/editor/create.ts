// Creates a pillar. For a partial override, it first turns on merging for that name in the scope.
import type { PillarView } from '@colonnade/contracts';
import { entriesOf, isMapping, objectOf, showName, type Value } from '@colonnade/value/json';
import { isTransient } from '../api/load.ts';
import { ifTaken, restore, saveValue } from '../api/pillars.ts';
import { Proposed, write } from '../api/write.ts';
import { describeScope, targetOf } from '../lib/scopes.ts';
import { announceProposed } from '../parts/toast.tsx';
import { MERGE_OPTIONS, readSeen } from './scope.ts';

export type Body = { value: Value; is_secret?: boolean } | { outline: Value; hidden: boolean };
export type Creation = { pillarenv: string; name: string; body: Body; merges: boolean };
type Undo = () => Promise<unknown>;

/**
 * `options` is the value that the scope's `colonnade_merge` needs in order to merge a name. It is undefined if the name
 * is already merged.
 */
export type Merging = { own?: PillarView; options?: Value; appends: boolean };

/** @throws ApiError */
export async function readMerging(pillarenv: string, name: string): Promise<Merging> {
  const all = await readSeen(pillarenv, MERGE_OPTIONS);
  const entries = all.flatMap(strategiesOf);
  const defaults = entries.flatMap(([, entry]) => (isMapping(entry) ? [entry.default] : []));
  const named = entries.findLast(([key, entry]) => key === name && !isMapping(entry))?.[1];
  const strategy = named ?? defaults.at(-1) ?? 'whole';
  if (strategy !== 'whole') return { appends: strategy !== 'deep' };
  const own = all.find((one) => one.pillarenv === pillarenv);
  return { own, options: objectOf([...(own ? strategiesOf(own) : []), [name, 'deep']]), appends: false };
}

function strategiesOf({ value }: PillarView): [string, Value][] {
  return isMapping(value) ? entriesOf(value) : [];
}

/**
 * Never overwrites an existing pillar.
 * @returns a function that undoes the creation
 * @throws the errors of `write`
 */
export async function create({ pillarenv, name, body, merges }: Creation, reason: string): Promise<Undo> {
  // Turn on merging first, or minions would briefly get only the changed fields.
  const unmerge = merges ? await startMerging(pillarenv, name, reason) : undefined;
  const made = await post(pillarenv, name, body, reason).catch(async (thrown) => {
    if (unmerge === undefined) throw thrown;
    const saved = `${MERGE_OPTIONS} of ${describeScope(pillarenv).name} now merges ${showName(name)}`;
    if (thrown instanceof Proposed) throw new Proposed(thrown.id, `${saved}.`);
    // Without a response, the pillar may have been created after all, so merging must stay on.
    const isTakenBack =
      !isTransient(thrown) &&
      (await unmerge().then(
        () => true,
        () => false,
      ));
    if (!isTakenBack) thrown.message += `; ${saved}`;
    throw thrown;
  });
  return async () => {
    await restore(made, made.clock, 'deleted');
    await unmerge?.();
  };
}

async function startMerging(pillarenv: string, name: string, reason: string): Promise<Undo | undefined> {
  const { own, options } = await readMerging(pillarenv, name);
  if (options === undefined) return undefined;
  try {
    const saved = await (own
      ? saveValue(own, options, reason)
      : post(pillarenv, MERGE_OPTIONS, { value: options }, reason));
    return () => restore(saved, saved.clock, own?.clock ?? 'deleted');
  } catch (thrown) {
    if (!(thrown instanceof Proposed)) throw thrown;
    // Stop here, because a second proposal could be applied without the first.
    announceProposed([thrown.id]);
    throw new Error(
      `the change to ${MERGE_OPTIONS} has been proposed. Save this draft again once the proposal is applied`,
    );
  }
}

function post(pillarenv: string, name: string, body: Body, reason: string): Promise<PillarView> {
  const place = { pillarenv, name };
  const request = { body: { ...targetOf(pillarenv), name, ...body } };
  return write('POST /pillars', request, place, reason).catch(ifTaken(place));
}
