// Creates a pillar, and first lets its scope merge the name if the pillar holds only some fields.
import type { PillarView } from '@colonnade/contracts';
import { entriesOf, isMapping, objectOf, showName, type Value } from '@colonnade/value/json';
import { isPassing } from '../api/load.ts';
import { ifTaken, restore, saveValue } from '../api/pillars.ts';
import { Proposed, write } from '../api/write.ts';
import { describeScope, targetOf } from '../lib/scopes.ts';
import { announceProposed } from '../parts/toast.tsx';
import { MERGE_OPTIONS, readSeen } from './scope.ts';

export type Body = { value: Value; is_secret?: boolean } | { outline: Value; hidden: boolean };
export type Creation = { pillarenv: string; name: string; body: Body; merges: boolean };
type Undo = () => Promise<unknown>;

/** `options` is what the scope's `colonnade_merge` must become for a name to be merged. Undefined: it is merged. */
export type Merging = { own?: PillarView; options?: Value; appends: boolean };

/** @throws ApiError */
export async function readMerging(pillarenv: string, name: string): Promise<Merging> {
  const all = await readSeen(pillarenv, MERGE_OPTIONS);
  const strategy = all.flatMap(strategiesOf).findLast(([key]) => key === name)?.[1] ?? 'whole';
  if (strategy !== 'whole') return { appends: strategy !== 'deep' };
  const own = all.find((one) => one.pillarenv === pillarenv);
  return { own, options: objectOf([...(own ? strategiesOf(own) : []), [name, 'deep']]), appends: false };
}

function strategiesOf({ value }: PillarView): [string, Value][] {
  return isMapping(value) ? entriesOf(value) : [];
}

/** Never overwrites a pillar. @returns what takes it back @throws as `write` */
export async function create({ pillarenv, name, body, merges }: Creation, reason: string): Promise<Undo> {
  // In the other order, minions would for a moment get only the changed fields.
  const unmerge = merges ? await startMerging(pillarenv, name, reason) : undefined;
  const made = await post(pillarenv, name, body, reason).catch(async (thrown) => {
    if (unmerge === undefined) throw thrown;
    const saved = `${MERGE_OPTIONS} of ${describeScope(pillarenv).name} merges ${showName(name)} now`;
    if (thrown instanceof Proposed) throw new Proposed(thrown.id, `${saved}.`);
    // Without an answer the pillar may exist, and then it needs the merge.
    const isTakenBack =
      !isPassing(thrown) &&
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
    // A second proposal could be applied without the first.
    announceProposed([thrown.id]);
    throw new Error(`the change of ${MERGE_OPTIONS} is proposed. Save this draft again once that is applied`);
  }
}

function post(pillarenv: string, name: string, body: Body, reason: string): Promise<PillarView> {
  const place = { pillarenv, name };
  const request = { body: { ...targetOf(pillarenv), name, ...body } };
  return write('POST /pillars', request, place, reason).catch(ifTaken(place));
}
