import { randomUUID } from 'node:crypto';
import {
  ColonnadeError,
  checkMergeOptions,
  ENC_MARKER,
  joinOutline,
  missingRecordErrorOptions,
  type PreviewChange,
  readOutline,
  type UnsavedChange,
} from '@colonnade/contracts';
import type { EstateStore, Mutation } from '@colonnade/estate-store';
import { assertOutlineAllowed, assertValidOutline, parseGenerateRecipe } from '@colonnade/merge';
import type { Value } from '@colonnade/value';
import {
  createMarker,
  mapMarkers,
  outlineToValue,
  stripGeneratedState,
  valueToOutline,
} from '@colonnade/value/outline';
import { createFieldError } from '../estate/field-error.ts';
import { resolveTarget } from '../estate/target.ts';
import { toLookupSecretContent } from '../secrets/lookup-secret.ts';
import { checkPlainValue } from '../secrets/pillar-value.ts';

type Lookup = Parameters<typeof resolveTarget>[0];

/** Finds a pillar by target and name, as of the moment being explained. */
export type FindPillar = (
  ...address: Parameters<EstateStore['findPillar']>
) => Promise<{ isSecret: boolean; value?: Value } | undefined>;

/** Secret values are omitted. `outline` has its stored form, minus the secrets. */
export type ResolvedPreviewChange = UnsavedChange & { value: Value | undefined; outline?: Value };

/**
 * Resolves a preview's changes as if they had been saved. Rejects those that could not be merged.
 * @throws ColonnadeError `unprocessable` | `value_invalid` | `unknown_master` | `unknown_minion`, naming the change
 */
export async function resolvePreviewChanges(
  store: Lookup,
  find: FindPillar,
  changes: readonly PreviewChange[],
  user: string,
): Promise<readonly ResolvedPreviewChange[]> {
  const resolvedByKey = new Map<string, ResolvedPreviewChange>();
  for (const [index, change] of changes.entries()) {
    const resolved = await resolveChange(store, find, change, user).catch((error) => {
      throw withChangeIndex(index, error);
    });
    const key = [resolved.tgt_type, resolved.tgt_id, resolved.pillarenv, resolved.name].join('\0');
    if (resolvedByKey.has(key))
      throw withChangeIndex(index, createFieldError('name', 'this pillar is changed twice'));
    resolvedByKey.set(key, resolved);
  }
  return [...resolvedByKey.values()];
}

/** Returns the mutations that would save these changes, with placeholders for their secrets. */
export async function buildPreviewMutations(
  store: Pick<EstateStore, 'findPillar'>,
  changes: readonly ResolvedPreviewChange[],
): Promise<Mutation[]> {
  const mutations: Mutation[] = [];
  for (const { op, tgt_type: tgtType, tgt_id: tgtId, pillarenv, name, ...content } of changes) {
    const valueFields = { value: content.outline ?? content.value ?? null, isSecret: content.is_secret };
    const { pid, tick: expectTick } = (await store.findPillar(tgtType, tgtId, name, pillarenv)) ?? {};
    const record = { pid: randomUUID(), tgtType, tgtId, pillarenv, name, ...valueFields };
    if (op === 'delete') mutations.push({ kind: 'pillar.delete', pid: pid ?? record.pid, expectTick });
    else if (pid === undefined) mutations.push({ kind: 'pillar.create', record });
    else mutations.push({ kind: 'pillar.update', pid, expectTick, ...valueFields });
  }
  return mutations;
}

/** @throws ColonnadeError `unprocessable` */
export async function requireCollections(
  store: Pick<EstateStore, 'getCollection'>,
  ids: readonly string[],
): Promise<void> {
  for (const [index, id] of ids.entries()) {
    if ((await store.getCollection(id)) !== undefined) continue;
    throw createFieldError(
      `collections.${index}`,
      'no such collection',
      missingRecordErrorOptions('collection'),
    );
  }
}

async function resolveChange(
  store: Lookup,
  find: FindPillar,
  change: PreviewChange,
  user: string,
): Promise<ResolvedPreviewChange> {
  const { op, name, value } = change;
  const target = await resolveTarget(store, change, user);
  const stored = await find(target.tgtType, target.tgtId, name, target.pillarenv);
  const { tgtType: tgt_type, tgtId: tgt_id, pillarenv } = target;
  const baseChange = { op, tgt_type, tgt_id, pillarenv, name };
  if (op === 'delete') {
    if (stored === undefined) throw createFieldError('name', 'there is no such pillar to delete');
    if (value !== undefined) throw createFieldError('value', 'must be left out for a deletion');
    return { ...baseChange, is_secret: stored.isSecret, value: undefined };
  }
  const content = toLookupSecretContent(name, stored, change) ?? change;
  if (content.outline !== undefined || content.hidden === true) {
    const sentOutline = content.outline === undefined ? valueToOutline(value ?? null) : content.outline;
    const hidden = content.hidden ?? readOutline(stored?.value ?? null)?.hidden ?? false;
    assertValidOutline(sentOutline);
    const plain = hidden ? undefined : outlineToValue(sentOutline);
    if (plain !== undefined)
      return resolveChange(
        store,
        find,
        { ...change, outline: undefined, value: plain, is_secret: false },
        user,
      );
    assertOutlineAllowed({ ...target, name });
    const outline = joinOutline({ [ENC_MARKER]: null }, { value: withoutSecrets(sentOutline), hidden });
    return { ...baseChange, is_secret: true, value: undefined, outline };
  }
  const isSecret = change.is_secret ?? stored?.isSecret ?? false;
  checkMergeOptions({ name, value: value ?? null, isSecret });
  if (isSecret) return { ...baseChange, is_secret: true, value: undefined };
  if (value === undefined) throw createFieldError('value', 'is missing');
  checkPlainValue(value);
  return { ...baseChange, is_secret: false, value };
}

/** Strips secret fields, along with any state that the client sent for generated values. */
function withoutSecrets(outline: Value): Value {
  return mapMarkers(stripGeneratedState(outline), (located) => {
    if (located.tag === '!generate') parseGenerateRecipe(located);
    return located.tag === '!secret' ? createMarker(located.tag, null) : located.marker;
  });
}

/** Prefixes an error with the index of the change that caused it. */
function withChangeIndex(index: number, error: unknown): unknown {
  if (!(error instanceof ColonnadeError) || error.field === undefined) return error;
  const prefix = `changes.${index}.`;
  return new ColonnadeError(error.code, prefix + error.message, {
    field: prefix + error.field,
    cause: error,
  });
}
