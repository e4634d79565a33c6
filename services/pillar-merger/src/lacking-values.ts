import {
  type Call,
  ColonnadeError,
  type estateGenerate,
  readOutline,
  toColonnadeError,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import {
  BASE_ENV,
  createResolver,
  type Fault,
  factsOf,
  faultError,
  isHidden,
  isOutlined,
  layeredKeys,
  type Merged,
  neededKeys,
} from '@colonnade/merge';
import { GENERATED_PREFIX } from '@colonnade/value/outline';
import type { z } from 'zod';

/** Asks pillar-api to generate a minion's missing values. */
export type AskGenerate = (
  request: z.output<typeof estateGenerate.request>,
  call: Call,
) => Promise<z.output<typeof estateGenerate.response>>;

type Request = { token: string; master: string; minionId: string };
type Planned = { plan: { merged: Merged; envs: readonly string[]; fromGeneration: boolean } };

/**
 * Plans a merge. If the minion lacks some of its generated values, pillar-api creates them and the merge is planned
 * again. This happens before any secret is decrypted, so the merge has only one audit record.
 * @throws ColonnadeError `value_invalid` if a value cannot be generated, `unavailable`, or whatever `read` throws
 */
export async function planWithGenerated<P extends Planned>(
  request: Request,
  read: () => Promise<P>,
  ask: AskGenerate,
  call: Call,
): Promise<P> {
  const first = await read();
  const { merged, envs, fromGeneration } = first.plan;
  const lack = fromGeneration ? undefined : findLack(merged, request);
  if (lack === undefined) return first;
  const { fault, names } = lack;
  if (!envs.includes(BASE_ENV))
    throw faultError({
      ...fault,
      reason: 'a value with "per: minion" needs "base" or "auto" in the pillarenv',
    });
  const { token, master, minionId } = request;
  const { refused } = await ask({ token, master, minion_id: minionId, names }, call).catch((cause) => {
    const why = `the minion's own values could not be generated: ${toColonnadeError(cause).message}`;
    throw new ColonnadeError('unavailable', why, { cause });
  });
  const second = await read();
  const left = refused[0] && findLack(second.plan.merged, request);
  if (left === undefined) return second;
  const { reason } = refused.find(({ name }) => left.ofFault.includes(name)) ?? left.fault;
  throw faultError({ ...left.fault, reason });
}

/**
 * Finds the first marker whose generated value is missing. `names` lists all the missing values, and `ofFault` only
 * those under that marker's key.
 */
function findLack(
  merged: Merged,
  { master, minionId }: Request,
): { fault: Fault; names: string[]; ofFault: string[] } | undefined {
  if (!mayLack(merged)) return undefined;
  const keys = new Map(neededKeys(layeredKeys(merged)).map((key) => [key.name, key]));
  const missingIn = (layers: readonly PillarRecord[]) =>
    layers.flatMap(generatedNamesOf).filter((name) => !merged.has(name));
  const names = [...new Set([...keys.values()].flatMap(({ layers }) => missingIn(layers)))];
  if (names.length === 0) return undefined;
  // A deep merge may override a recipe, so ask the resolver whether the value is really needed.
  const resolver = createResolver((name) => keys.get(name), {
    facts: factsOf(master, minionId),
    grains: 'supposed',
  });
  for (const key of keys.values()) if (isOutlined(key) && !isHidden(key)) resolver.resolve(key.name);
  const [fault] = resolver.faults;
  if (!fault?.lacksGenerated) return undefined;
  const ofFault = missingIn(keys.get(fault.name)?.layers ?? []);
  return { fault, names, ofFault: ofFault.length > 0 ? ofFault : names };
}

/** A quick check that runs for every merge, and parses each record only once. */
function mayLack(merged: Merged): boolean {
  const lacks = (record: PillarRecord) =>
    record.isSecret && generatedNamesOf(record).some((name) => !merged.has(name));
  for (const { winner, overrode } of merged.values()) if (lacks(winner) || overrode.some(lacks)) return true;
  return false;
}

/** Stored records are immutable, so the result can be cached. */
const known = new WeakMap<PillarRecord, readonly string[]>();

function generatedNamesOf(record: PillarRecord): readonly string[] {
  let names = known.get(record);
  if (names === undefined) {
    names = [...referredBy(record)].filter((name) => name.startsWith(GENERATED_PREFIX));
    known.set(record, names);
  }
  return names;
}

/** Ignores a damaged outline, so that it only fails the merges that actually use it. */
function referredBy({ value }: PillarRecord): Iterable<string> {
  try {
    return readOutline(value)?.refersTo ?? [];
  } catch {
    return [];
  }
}
