import type { ApiClient } from '@colonnade/embedded';
import { createEstateWriter } from '@colonnade/test-support/stack';
import { fromPlain, type Value, valuesEqual } from '@colonnade/value';
import type { ValueId } from '../history.ts';

/** A slot for one pillar, and the minions that can see it. */
export type Register = {
  key: string;
  name: string;
  target: Record<string, string>;
  isSecret: boolean;
  /**
   * A fixed pillar is never deleted, so it can always be found by its pid. This is needed because the list omits
   * collections' pillars.
   */
  fixed: boolean;
  /** Each entry has the form `master/minion`. */
  seenBy: readonly string[];
};

export const MASTERS = ['m1', 'm2'] as const;
/** A marker that appears only in secret values, so finding it anywhere else proves a leak. */
export const buildCanary = (seed: number): string => `plaintext-canary-${seed.toString(36)}-äß`;

const WEB1 = 'm1/web';
const WEB2 = 'm2/web';
/** The minion whose membership changes. */
export const ROAMING_MINION = 'm1/roam';
export const MEMBERSHIP_KEY = `member ${ROAMING_MINION}`;
export const ROAMER_COLLECTIONS = ['c0', 'c1', 'c2', 'c3'] as const;
export const MINIONS = [WEB1, WEB2, ROAMING_MINION] as const;

const root = { tgt_type: 'root' };
const toMinionTarget = (name: string) => {
  const [master, minion_id] = name.split('/') as [string, string];
  return { tgt_type: 'minion', master, minion_id };
};

function defineRegister(
  key: string,
  target: Record<string, string>,
  seenBy: readonly string[],
  options: { isSecret?: boolean; fixed?: boolean } = {},
): Register {
  const name = key.slice(key.lastIndexOf(' ') + 1);
  return { key, name, target, seenBy, isSecret: options.isSecret ?? false, fixed: options.fixed ?? false };
}

export const REGISTERS: readonly Register[] = [
  defineRegister('root plain_0', root, MINIONS),
  defineRegister('root plain_1', root, MINIONS),
  defineRegister('root secret_0', root, MINIONS, { isSecret: true }),
  defineRegister(`${WEB1} own_0`, toMinionTarget(WEB1), [WEB1]),
  defineRegister(`${WEB1} own_1`, toMinionTarget(WEB1), [WEB1]),
  defineRegister(`${WEB1} own_secret`, toMinionTarget(WEB1), [WEB1], { isSecret: true }),
  defineRegister(`${WEB2} own_0`, toMinionTarget(WEB2), [WEB2]),
  defineRegister(`${WEB2} own_secret`, toMinionTarget(WEB2), [WEB2], { isSecret: true }),
  defineRegister('tree tuned', { tgt_type: 'collection', collection_id: 'tree' }, [WEB1, WEB2], {
    fixed: true,
  }),
];

export const FIXED_INITIAL_VALUE: ValueId = 'start';

/**
 * Builds the value for an ID. It contains every JSON type, and has the ID twice so that a torn value can be detected.
 */
export function buildRegisterValue(id: ValueId, canary: string | undefined): Value {
  const rest = { id, text: 'дежурный "24/7"\n', list: [null, true, { again: id }] };
  return {
    ...(fromPlain(rest) as Record<string, Value>),
    // In a Value, the first is the float 1.0 and the second is an integer.
    float: 1.0,
    whole: 1n,
    ...(canary === undefined ? {} : { secret: `${canary} ${id}` }),
  };
}

/** @returns the value's ID, or undefined if the value is torn or was not written by this run */
export function parseValueId(value: Value | undefined, canary: string | undefined): ValueId | undefined {
  const id = (value as Record<string, Value> | null | undefined)?.id;
  if (typeof id !== 'string' || value === undefined) return undefined;
  return valuesEqual(value, buildRegisterValue(id, canary)) ? id : undefined;
}

/**
 * Creates the run's initial estate.
 * @returns the pid of each fixed register
 */
export async function seedEstate(api: ApiClient): Promise<ReadonlyMap<string, string>> {
  const write = createEstateWriter(api);
  await write.collection('tree');
  await write.collection('leaf', 'tree');
  for (const id of ROAMER_COLLECTIONS) {
    await write.collection(id);
    await write.pillar({ tgt_type: 'collection', collection_id: id }, 'from', id);
  }
  for (const name of [WEB1, WEB2]) {
    const { master, minion_id } = toMinionTarget(name);
    await write.minion(master, minion_id, ['leaf']);
  }
  const { master, minion_id } = toMinionTarget(ROAMING_MINION);
  await write.minion(master, minion_id, [ROAMER_COLLECTIONS[0]]);
  const pids = new Map<string, string>();
  for (const { key, target, name, fixed } of REGISTERS) {
    if (fixed)
      pids.set(
        key,
        (await write.pillar(target, name, buildRegisterValue(FIXED_INITIAL_VALUE, undefined))).pid,
      );
  }
  return pids;
}
