import { randomUUID } from 'node:crypto';
import type { Auditor } from '@colonnade/audit';
import {
  type Call,
  ColonnadeError,
  type ErrorCode,
  joinOutline,
  type Outline,
  readOutline,
  sealedPart,
  toColonnadeError,
} from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { entriesOf, objectOf, type Value, type ValueObject } from '@colonnade/value';
import { mapMarkers, recipeOf, sealedIn, stateOf, withState } from '@colonnade/value/outline';
import type { Estate } from '../estate/estate.ts';
import { actorNamed, GENERATOR } from '../estate/pipeline-types.ts';
import { PROBLEMS } from '../http/problem.ts';
import type { Kms, PlacedChange } from '../kms/kms.ts';
import { changeState, fillMade, recipeAt, retireValue } from '../secrets/outlines/made.ts';
import { checkStoredSize } from '../secrets/outlines/plan.ts';
import { refuseTakenNames } from './protected-names.ts';
import { isMadeBefore, type Slot } from './slots.ts';

export type MakeParts = { estate: Pick<Estate, 'submit' | 'store'>; kms: Pick<Kms, 'tryChangeFields'> };

/** The slots that got no new value, and why. */
export type Failures = Map<Slot, ColonnadeError>;

/** These codes mean that another writer got there first, or that the pillar or its minion is gone. */
const RACED: ReadonlySet<ErrorCode> = new Set([
  'already_exists',
  'precondition_failed',
  'not_found',
  'unknown_minion',
]);

export function isRaced({ code }: ColonnadeError): boolean {
  return RACED.has(code);
}

/** A pending change to one pillar, whose `markers` have no values yet. */
type Order = { slots: [Slot, ...Slot[]]; outline: Outline; markers: ValueObject[]; change: PlacedChange };
type Draft = { slots: readonly Slot[]; mutation: Mutation };

/**
 * Generates a new value for each slot in one transaction. The store rejects a pillar that another writer has created or
 * changed since it was read, so exactly one value survives a race.
 * @param slots must span at most LIMITS.batchPillars pillars
 * @throws ColonnadeError if crypto-kms or the store does not respond
 */
async function makeValues(parts: MakeParts, slots: readonly Slot[], call: Call): Promise<Failures> {
  const failures: Failures = await refuseTakenNames(parts.estate.store, slots);
  const allowed = slots.filter((slot) => !failures.has(slot));
  const fail = (failed: readonly Slot[], thrown: unknown): [] => {
    if (!(thrown instanceof ColonnadeError)) throw thrown;
    for (const slot of failed) failures.set(slot, thrown);
    return [];
  };
  const orders = [...Map.groupBy(allowed, ({ place }) => place).values()].flatMap((group) => {
    try {
      return orderOf(group as Order['slots'], false);
    } catch (thrown) {
      return fail(group, thrown);
    }
  });
  if (orders.length === 0) return failures;
  const changes = orders.map(({ change }) => change);
  const results = await parts.kms.tryChangeFields(changes, call);
  const drafts = orders.flatMap((order, i) => {
    try {
      const result = results[i];
      return result === undefined || result instanceof Error
        ? fail(order.slots, result)
        : draftOf(order, result);
    } catch (thrown) {
      return fail(order.slots, thrown);
    }
  });
  const write = async (some: readonly Draft[]): Promise<void> => {
    try {
      const mutations = some.map(({ mutation }) => mutation);
      const known = some.flatMap(({ slots: [slot] }) => slot?.stored ?? []);
      await parts.estate.submit({ door: 'automatic', actor: actorNamed(GENERATOR), mutations, known });
    } catch (thrown) {
      if (!(thrown instanceof ColonnadeError) || thrown.retryable) throw thrown;
      if (some.length === 1) fail(some[0]?.slots ?? [], thrown);
      // One bad pillar fails the whole batch, so retry them individually.
      else for (const one of some) await write([one]);
    }
  };
  if (drafts.length > 0) await write(drafts);
  return failures;
}

/**
 * Builds the mutation that gives one slot a new value.
 * @throws ColonnadeError from crypto-kms, or `conflict` for a protected minion's certificate name
 */
export async function draftValue(
  { estate, kms }: MakeParts,
  slot: Slot,
  dropsPrevious: boolean,
  call: Call,
): Promise<Mutation> {
  const refusal = (await refuseTakenNames(estate.store, [slot])).get(slot);
  if (refusal !== undefined) throw refusal;
  const order = orderOf([slot], dropsPrevious);
  const [result] = await kms.tryChangeFields([order.change], call);
  if (result === undefined || result instanceof Error) throw result;
  return draftOf(order, result).mutation;
}

/**
 * Generates the values and writes its own audit records.
 * @param user the user to name in those records
 */
export async function generateAudited(
  parts: MakeParts & { auditor: Auditor },
  slots: readonly Slot[],
  call: Call,
  user = GENERATOR,
): Promise<Failures> {
  const span = parts.auditor.begin({
    verb: 'generate',
    requestURI: '/pillars',
    user: { username: user, groups: [GENERATOR] },
    objectRef: { resource: 'pillars', subresource: 'generated' },
  });
  await span.received();
  const failures = await makeValues(parts, slots, call).catch(async (thrown) => {
    const { code } = toColonnadeError(thrown);
    await span.complete({ code: PROBLEMS[code].status, reason: code });
    throw thrown;
  });
  const annotations = {
    'colonnade/generated': String(slots.length - failures.size),
    'colonnade/failed': String(failures.size),
  };
  await span.complete({ code: 200, annotations });
  return failures;
}

function orderOf(slots: Order['slots'], dropsPrevious: boolean): Order {
  const [{ source, place, stored }] = slots;
  const isOwn = source.recipe.per === 'minion';
  const markers = slots.map((slot) =>
    isOwn
      ? retireValue(ownMarkerOf(slot), dropsPrevious || isMadeBefore(slot, 'dropped_at'))
      : retireValue(slot.source.marker, dropsPrevious),
  );
  const { value: before, hidden } = readOutline(source.pillar.value) as Outline;
  const emptied = new Map(slots.map((slot, i) => [slot.source.marker, markers[i]]));
  const outline = isOwn
    ? { value: markers[0] ?? null, hidden: true, generated: true }
    : { value: mapMarkers(before, ({ marker }) => emptied.get(marker) ?? marker), hidden };
  const ids = [...new Set(sealedIn(outline.value).map(({ id }) => id))];
  const keep = stored === undefined || ids.length === 0 ? undefined : { enc: sealedPart(stored.value), ids };
  const generate = slots.map((slot) => recipeAt(slot.source.recipe, place));
  return { slots, outline, markers, change: { context: place, keep, set: [], generate } };
}

/**
 * Builds the marker for a minion's own pillar from the current recipe (without `per`) and the minion's current value.
 */
function ownMarkerOf({ source: { marker }, held }: Slot): ValueObject {
  const recipe = objectOf(entriesOf(recipeOf(marker)).filter(([option]) => option !== 'per'));
  const { id, rotated_at } = stateOf(marker) ?? {};
  return changeState(withState(recipe, (held && stateOf(held)) ?? {}), { id, rotated_at });
}

function draftOf({ slots, outline, markers }: Order, { enc, made }: { enc: Value; made: Value[] }): Draft {
  const [{ place, stored }] = slots;
  const value = joinOutline(enc, { ...outline, value: fillMade(outline.value, markers, made) });
  checkStoredSize(value);
  if (stored === undefined) {
    const record = { ...place, pid: randomUUID(), value, isSecret: true };
    return { slots, mutation: { kind: 'pillar.create', record } };
  }
  const mutation = {
    kind: 'pillar.update',
    pid: stored.pid,
    expectTick: stored.tick,
    value,
    isSecret: true,
  } as const;
  return { slots, mutation };
}
