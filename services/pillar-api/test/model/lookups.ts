// The reference model's rule for lookups, written from the manual.
import { isDeepStrictEqual } from 'node:util';
import { ENVS, type Estate, type Pillar, parseEnvName, type Value } from './estate.ts';
import { BROKEN, type MinionView, mapSecrets, viewMinions } from './merge.ts';

/** `name` is that of the shared value's pillar. `env` is the file's environment, which an old module doesn't send. */
export type Lookup = { name: string; env?: string | undefined };

export type Answer = {
  /** Undefined if the lookup fails. */
  value: Value | undefined;
  /** Undefined if it fails for another reason than a broken reference. */
  winner: Pillar | undefined;
  /** The pillars that it draws on. */
  sources: Pillar[];
  /** The names that it refers to, but that have no pillar. */
  missing: string[];
};

/** A branch that no master lists. */
const UNLISTED_ENV = 'feature';
export const FILE_ENVS = ['base', ...ENVS, UNLISTED_ENV, undefined];

export const describeLookup = ({ name, env }: Lookup) => `${name} from ${env ?? 'no environment'}`;

export function lookUp({ auto, envs, mergeFor, envValues }: MinionView, { name, env }: Lookup): Answer {
  const listed = env !== undefined && envs.includes(env) ? mergeFor(env) : undefined;
  const { layers, values, deepNames, listNeeded } = listed ?? auto;
  const needed = [...listNeeded(name)];
  if (listed === undefined && envValues.some((pillar) => needed.includes(parseEnvName(pillar.name).name)))
    return { value: undefined, winner: undefined, sources: [], missing: [] };
  return {
    value: values[name] === BROKEN ? undefined : values[name],
    winner: layers.get(name)?.at(-1),
    sources: needed.flatMap((other) => layers.get(other)?.slice(deepNames.includes(other) ? 0 : -1) ?? []),
    missing: needed.filter((other) => other !== 'colonnade' && !layers.has(other)),
  };
}

/**
 * Lists the lookups that get another value, and for which the minion must be refreshed. The engine retries a failed
 * lookup by itself, so one that starts or stops failing because of its environment needs no refresh.
 */
export function listChangedLookups(
  before: Estate,
  after: Estate,
  key: string,
  lookups: readonly Lookup[],
): Lookup[] {
  const from = viewMinions(before)[key];
  const to = viewMinions(after)[key];
  if (from === undefined || to === undefined || from.auto.isBroken || to.auto.isBroken) return [];
  return lookups.filter((lookup) => {
    const values = [from, to]
      .map((view) => lookUp(view, lookup).value)
      .map((value) => value && mapSecrets(value, (text) => text));
    const isListed = [from, to].every(({ envs }) => envs.includes(String(lookup.env)));
    return !isDeepStrictEqual(values[0], values[1]) && (isListed || !values.includes(undefined));
  });
}
