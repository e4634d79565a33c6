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
const RACE_CODES: ReadonlySet<ErrorCode> = new Set([
  'already_exists',
  'precondition_failed',
  'not_found',
  'unknown_minion',
]);

export function isRaced({ code }: ColonnadeError): boolean {
  return RACE_CODES.has(code);
}

/** A pending change to one pillar, whose `markers` have no values yet. */
type PendingChange = {
  slots: [Slot, ...Slot[]];
  outline: Outline;
  markers: ValueObject[];
  change: PlacedChange;
};
type Draft = { slots: readonly Slot[]; mutation: Mutation };

/**
 * Generates a new value for each slot in one transaction. The store rejects a pillar that another writer has created or
 * changed since it was read, so exactly one value survives a race.
 * @param slots must span at most LIMITS.batchPillars pillars
 * @throws ColonnadeError if crypto-kms or the store does not respond
 */
async function generateValues(deps: MakeParts, slots: readonly Slot[], call: Call): Promise<Failures> {
  const failures: Failures = await refuseTakenNames(deps.estate.store, slots);
  const allowed = slots.filter((slot) => !failures.has(slot));
  const fail = (failed: readonly Slot[], error: unknown): [] => {
    if (!(error instanceof ColonnadeError)) throw error;
    for (const slot of failed) failures.set(slot, error);
    return [];
  };
  const pendingChanges = [...Map.groupBy(allowed, ({ place }) => place).values()].flatMap((group) => {
    try {
      return buildPendingChange(group as PendingChange['slots'], false);
    } catch (error) {
      return fail(group, error);
    }
  });
  if (pendingChanges.length === 0) return failures;
  const changes = pendingChanges.map(({ change }) => change);
  const results = await deps.kms.tryChangeFields(changes, call);
  const drafts = pendingChanges.flatMap((pending, i) => {
    try {
      const result = results[i];
      return result === undefined || result instanceof Error
        ? fail(pending.slots, result)
        : buildDraft(pending, result);
    } catch (error) {
      return fail(pending.slots, error);
    }
  });
  const write = async (batch: readonly Draft[]): Promise<void> => {
    try {
      const mutations = batch.map(({ mutation }) => mutation);
      const preloaded = batch.flatMap(({ slots: [slot] }) => slot?.stored ?? []);
      await deps.estate.submit({
        door: 'automatic',
        actor: actorNamed(GENERATOR),
        mutations,
        known: preloaded,
      });
    } catch (error) {
      if (!(error instanceof ColonnadeError) || error.retryable) throw error;
      if (batch.length === 1) fail(batch[0]?.slots ?? [], error);
      // One bad pillar fails the whole batch, so retry them individually.
      else for (const draft of batch) await write([draft]);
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
  const pending = buildPendingChange([slot], dropsPrevious);
  const [result] = await kms.tryChangeFields([pending.change], call);
  if (result === undefined || result instanceof Error) throw result;
  return buildDraft(pending, result).mutation;
}

/**
 * Generates the values and writes its own audit records.
 * @param user the user to name in those records
 */
export async function generateAudited(
  deps: MakeParts & { auditor: Auditor },
  slots: readonly Slot[],
  call: Call,
  user = GENERATOR,
): Promise<Failures> {
  const span = deps.auditor.begin({
    verb: 'generate',
    requestURI: '/pillars',
    user: { username: user, groups: [GENERATOR] },
    objectRef: { resource: 'pillars', subresource: 'generated' },
  });
  await span.received();
  const failures = await generateValues(deps, slots, call).catch(async (error) => {
    const { code } = toColonnadeError(error);
    await span.complete({ code: PROBLEMS[code].status, reason: code });
    throw error;
  });
  const annotations = {
    'colonnade/generated': String(slots.length - failures.size),
    'colonnade/failed': String(failures.size),
  };
  await span.complete({ code: 200, annotations });
  return failures;
}

function buildPendingChange(slots: PendingChange['slots'], dropsPrevious: boolean): PendingChange {
  const [{ source, place, stored }] = slots;
  const isPerMinion = source.recipe.per === 'minion';
  const markers = slots.map((slot) =>
    isPerMinion
      ? retireValue(buildMinionMarker(slot), dropsPrevious || isMadeBefore(slot, 'dropped_at'))
      : retireValue(slot.source.marker, dropsPrevious),
  );
  const { value: before, hidden } = readOutline(source.pillar.value) as Outline;
  const emptied = new Map(slots.map((slot, i) => [slot.source.marker, markers[i]]));
  const outline = isPerMinion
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
function buildMinionMarker({ source: { marker }, held }: Slot): ValueObject {
  const recipe = objectOf(entriesOf(recipeOf(marker)).filter(([option]) => option !== 'per'));
  const { id, rotated_at } = stateOf(marker) ?? {};
  return changeState(withState(recipe, (held && stateOf(held)) ?? {}), { id, rotated_at });
}

function buildDraft(
  { slots, outline, markers }: PendingChange,
  { enc, made }: { enc: Value; made: Value[] },
): Draft {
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
