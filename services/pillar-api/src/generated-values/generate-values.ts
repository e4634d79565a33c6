import { randomUUID } from 'node:crypto';
import { type Auditor, buildPillarObjectRef } from '@colonnade/audit';
import {
  type CallContext,
  ColonnadeError,
  type ErrorCode,
  getSealedPart,
  joinOutline,
  type Outline,
  PARENT_REQUEST_ANNOTATION,
  readOutline,
  toColonnadeError,
} from '@colonnade/contracts';
import type { Mutation } from '@colonnade/estate-store';
import { orderedEntries, toOrderedObject, type Value, type ValueObject } from '@colonnade/value';
import {
  buildGenerateMarker,
  getGeneratedState,
  getRecipe,
  listSealedFields,
  mapMarkers,
} from '@colonnade/value/outline';
import { buildScopeAnnotations } from '../estate/audit-changes.ts';
import type { Estate } from '../estate/estate.ts';
import { createRequestlessActor, GENERATOR_AUTHOR } from '../estate/pipeline-types.ts';
import { HTTP_PROBLEMS } from '../http/problem.ts';
import type { KmsClient, PillarFieldsChange } from '../kms/kms.ts';
import {
  fillGeneratedValues,
  resolveRecipeForScope,
  retireGeneratedValue,
  updateMarkerState,
} from '../secrets/outlines/generated-state.ts';
import { checkStoredOutlineSize } from '../secrets/outlines/plan.ts';
import { markAsDropped } from './dropped-values.ts';
import { findCertificateRefusals } from './protected-names.ts';
import { type GeneratedSlot, predatesRecipeRotation } from './slots.ts';

export type GenerateDeps = {
  estate: Pick<Estate, 'submit' | 'store'>;
  kms: Pick<KmsClient, 'tryChangeFields'>;
};

/** The slots that got no new value, and why. */
export type FailuresBySlot = Map<GeneratedSlot, ColonnadeError>;

/** These codes mean that another writer got there first, or that the pillar or its minion is gone. */
const RACE_CODES: ReadonlySet<ErrorCode> = new Set([
  'already_exists',
  'precondition_failed',
  'not_found',
  'unknown_minion',
]);

export function isRaceError({ code }: ColonnadeError): boolean {
  return RACE_CODES.has(code);
}

/** A pending change to one pillar, whose `markers` have no values yet. */
type PendingChange = {
  slots: [GeneratedSlot, ...GeneratedSlot[]];
  outline: Outline;
  markers: ValueObject[];
  change: PillarFieldsChange;
};
type Draft = { slots: readonly GeneratedSlot[]; mutation: Mutation };

/**
 * Generates a new value for each slot in one transaction. The store rejects a pillar that another writer has created or
 * changed since it was read, so exactly one value survives a race.
 * @param slots must span at most LIMITS.batchPillars pillars
 * @param written receives the stored changes, even if a later one fails
 * @throws ColonnadeError if crypto-kms or the store does not respond
 */
async function generateValues(
  deps: GenerateDeps,
  slots: readonly GeneratedSlot[],
  call: CallContext,
  written: Draft[],
): Promise<FailuresBySlot> {
  const failures: FailuresBySlot = await findCertificateRefusals(deps.estate.store, slots);
  const allowed = slots.filter((slot) => !failures.has(slot));
  const fail = (failed: readonly GeneratedSlot[], error: unknown): [] => {
    if (!(error instanceof ColonnadeError)) throw error;
    for (const slot of failed) failures.set(slot, error);
    return [];
  };
  const pendingChanges = [...Map.groupBy(allowed, ({ address }) => address).values()].flatMap((group) => {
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
        actor: createRequestlessActor(GENERATOR_AUTHOR),
        mutations,
        known: preloaded,
      });
      written.push(...batch);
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
export async function draftGeneratedValue(
  { estate, kms }: GenerateDeps,
  slot: GeneratedSlot,
  dropsPrevious: boolean,
  call: CallContext,
): Promise<Mutation> {
  const refusal = (await findCertificateRefusals(estate.store, [slot])).get(slot);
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
export async function generateValuesWithAudit(
  deps: GenerateDeps & { auditor: Auditor },
  slots: readonly GeneratedSlot[],
  call: CallContext,
  user = GENERATOR_AUTHOR,
): Promise<FailuresBySlot> {
  const request = {
    verb: 'generate',
    requestURI: '/pillars',
    user: { username: user, groups: [GENERATOR_AUTHOR] },
  };
  const span = deps.auditor.begin({
    ...request,
    objectRef: { resource: 'pillars', subresource: 'generated' },
  });
  await span.received();
  const recordPillar = ({ slots: [slot], mutation }: Draft) => {
    const pid = mutation.kind === 'pillar.create' ? mutation.record.pid : slot?.stored?.pid;
    // A minion's own value has a name that nobody knows, so its record names the recipe's pillar.
    const objectRef = buildPillarObjectRef({ ...slot?.address, name: slot?.source.pillar.name, pid });
    const annotations = {
      ...buildScopeAnnotations(slot?.address.pillarenv).annotations,
      [PARENT_REQUEST_ANNOTATION]: span.auditID,
    };
    return deps.auditor.begin({ ...request, objectRef, annotations }).completeBatched({ code: 200 });
  };
  const written: Draft[] = [];
  const failures = await generateValues(deps, slots, call, written)
    .finally(() => Promise.all(written.map(recordPillar)))
    .catch(async (error) => {
      const { code } = toColonnadeError(error);
      await span.complete({ code: HTTP_PROBLEMS[code].status, reason: code });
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
  const [{ source, address, stored }] = slots;
  const isPerMinion = source.recipe.per === 'minion';
  const markers = slots.map((slot) =>
    isPerMinion
      ? retireGeneratedValue(
          buildMinionMarker(slot),
          dropsPrevious || predatesRecipeRotation(slot, 'dropped_at'),
        )
      : retireGeneratedValue(
          dropsPrevious ? markAsDropped(slot.source.marker) : slot.source.marker,
          dropsPrevious,
        ),
  );
  const { value: before, hidden } = readOutline(source.pillar.value) as Outline;
  const emptied = new Map(slots.map((slot, i) => [slot.source.marker, markers[i]]));
  const outline = isPerMinion
    ? { value: markers[0] ?? null, hidden: true, generated: true }
    : { value: mapMarkers(before, ({ marker }) => emptied.get(marker) ?? marker), hidden };
  const ids = [...new Set(listSealedFields(outline.value).map(({ id }) => id))];
  const keep =
    stored === undefined || ids.length === 0 ? undefined : { enc: getSealedPart(stored.value), ids };
  const generate = slots.map((slot) => resolveRecipeForScope(slot.source.recipe, address));
  return { slots, outline, markers, change: { context: address, keep, set: [], generate } };
}

/**
 * Builds the marker for a minion's own pillar from the current recipe (without `per`) and the minion's current value.
 */
function buildMinionMarker({ source: { marker }, valueMarker }: GeneratedSlot): ValueObject {
  const recipe = toOrderedObject(orderedEntries(getRecipe(marker)).filter(([option]) => option !== 'per'));
  const { id, rotated_at } = getGeneratedState(marker) ?? {};
  return updateMarkerState(
    buildGenerateMarker(recipe, (valueMarker && getGeneratedState(valueMarker)) ?? {}),
    {
      id,
      rotated_at,
    },
  );
}

function buildDraft(
  { slots, outline, markers }: PendingChange,
  { enc, made }: { enc: Value; made: Value[] },
): Draft {
  const [{ address, stored }] = slots;
  const value = joinOutline(enc, { ...outline, value: fillGeneratedValues(outline.value, markers, made) });
  checkStoredOutlineSize(value);
  if (stored === undefined) {
    const record = { ...address, pid: randomUUID(), value, isSecret: true };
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
