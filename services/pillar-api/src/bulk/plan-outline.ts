import {
  ColonnadeError,
  ENC_MARKER,
  formatQuantity,
  hasOutline,
  isWholeSecret,
  joinOutline,
  type PillarContext,
  readOutline,
} from '@colonnade/contracts';
import type { PillarRecord } from '@colonnade/estate-store';
import { assertOutlineAllowed, assertValidOutline } from '@colonnade/merge';
import type { Value } from '@colonnade/value';
import {
  createMarker,
  describeFieldPath,
  formatFieldPath,
  GENERATED_PILLAR_PREFIX,
  getGeneratedPillarName,
  isGeneratedPillarName,
  listMarkers,
  listSealedFields,
  mapMarkers,
  outlineToValue,
  type PathStep,
  valueToOutline,
} from '@colonnade/value/outline';
import { createFieldError } from '../estate/field-error.ts';
import {
  clearGeneratedValues,
  describeValueOutlivingMinion,
  findValuesOutlivingMinion,
} from '../generated-values/outlived-values.ts';
import { createPlainOverSecretError, findNewPlainOverSecret } from '../pipeline/checks/secrecy.ts';
import { type OutlineSecretsPlan, planOutlineSecrets } from '../secrets/outlines/plan.ts';
import { createPlainValueMatcher, wasStoredAsPlain } from '../secrets/outlines/write.ts';
import { checkPlainValue, isSealedValue } from '../secrets/pillar-value.ts';
import type { ImportRecord, PlannedRecord, PlanningContext } from './planned-record.ts';

/** The value to store for a pillar record, and the steps needed before it can be stored. */
export type PlannedPillarValue = { value: Value; isSecret: boolean; details: Partial<PlannedRecord> };

/** A placeholder used in the change until crypto-kms has encrypted the fields. */
const NOT_SEALED = { [ENC_MARKER]: null };

/** Whether to plan a record as an outline. This includes a plain value that replaces an outline. */
export function needsOutline(input: ImportRecord<'pillar'>, existing: PillarRecord | undefined): boolean {
  if (input.outline !== undefined || input.hidden === true) return true;
  return existing !== undefined && hasOutline(existing.value) && !input.is_secret;
}

/**
 * Plans a record that has an outline. An exported record carries its secret fields as `$enc` in `value`. Any other
 * record is compared with the stored outline, as in `PUT /pillars/:pid/outline`.
 * @throws ColonnadeError if the record is invalid or the caller may not write it
 */
export async function planOutlineRecord(
  { replaceSecrets, isFromFiles, store }: PlanningContext,
  input: ImportRecord<'pillar'>,
  context: PillarContext,
  existing: PillarRecord | undefined,
): Promise<PlannedPillarValue> {
  const { sent, enc } = readRecord(input);
  if (existing !== undefined && isWholeSecret(existing))
    throw createFieldError(
      'outline',
      'the stored pillar is encrypted as a whole; an import cannot change that, so unseal it first',
    );
  const before = existing && readOutline(existing.value);
  const hidden = input.hidden ?? before?.hidden ?? false;
  const generated = enc !== undefined && isGeneratedPillarName(input.name) && context.tgtType === 'minion';
  if (!generated && input.name.startsWith(GENERATED_PILLAR_PREFIX)) throw createReservedNameError();

  const exported = enc === undefined ? undefined : joinOutline(enc, { value: sent, hidden, generated });
  const exportedPillar = { ...context, pid: existing?.pid, value: exported ?? null };
  const outlived = await findValuesOutlivingMinion(store, exportedPillar, existing ? [existing] : []);
  if (generated && outlived.length > 0) {
    const warning = `${input.name} is not imported, because its minion was deleted after this value was generated`;
    return { value: null, isSecret: true, details: { warnings: [warning] } };
  }
  const warningsField = outlived.length > 0 && {
    warnings: outlived.map((outlivedValue) => describeValueOutlivingMinion(input.name, outlivedValue)),
  };

  const plan = planOutlineSecrets(
    sent,
    enc === undefined ? (before?.value ?? null) : clearGeneratedValues(sent, outlived),
  );
  const ids = new Set(listSealedFields(plan.outline).map(({ id }) => id));
  const keptIds = new Set(listSecretIds(plan.outline).map(({ id }) => id));
  const lostSecret = listSecretIds(before?.value ?? null).find(({ id }) => !keptIds.has(id));
  if (lostSecret !== undefined && !replaceSecrets) {
    const message = `outline: it replaces or removes the stored secret ${describeFieldPath(lostSecret.path, input.name)}; keep it, or allow replace_secrets (--replace-secrets)`;
    throw new ColonnadeError('secret_immutable', message, { field: 'outline' });
  }
  if (existing !== undefined && before !== undefined && !isFromFiles) {
    const exposed = await findNewPlainOverSecret(store, {
      pid: existing.pid,
      before: before.value,
      after: sent,
    });
    if (exposed !== undefined) throw createPlainOverSecretError(input.name, exposed.path);
  }
  if (wasStoredAsPlain(findNewlySecretFields(plan, before?.value ?? null), existing))
    throw createFieldError(
      'outline',
      'a new secret field is already stored in plain text; an import cannot purge that, so seal the field first',
    );

  const plain = hidden ? undefined : outlineToValue(plan.outline);
  if (plain !== undefined) {
    checkPlainValue(plain);
    return {
      value: plain,
      isSecret: false,
      details: { after: plain, ...(existing?.isSecret === false && { before: existing.value }) },
    };
  }
  assertOutlineAllowed(context);
  const outline = { value: plan.outline, hidden, generated };
  const stored = exported ?? (before && existing?.value);
  const details = {
    outline: [
      hidden,
      mapMarkers(sent, ({ tag, marker }) => (tag === '!secret' ? createMarker(tag, null) : marker)),
    ],
    holds: `an outline with ${formatQuantity(ids.size, 'secret field')}`,
    fields: { context, stored, plan, hidden },
    ...(enc !== undefined && { verify: context }),
    ...warningsField,
  };
  return { value: joinOutline(stored ?? NOT_SEALED, outline), isSecret: true, details };
}

/** Returns the IDs of an outline's secret fields, and the names under which minions store its generated values. */
function listSecretIds(outline: Value): { id: string; path: readonly PathStep[] }[] {
  return listMarkers(outline).flatMap(({ tag, marker, path }) => {
    const generatedName = tag === '!generate' ? getGeneratedPillarName(marker) : undefined;
    return (generatedName === undefined ? listSealedFields(marker).map(({ id }) => id) : [generatedName]).map(
      (id) => ({ id, path }),
    );
  });
}

/**
 * Returns the fields that become secret. It skips a field that was already secret if its new value is also readable
 * elsewhere in the outline, since a purge could not hide that value.
 */
function findNewlySecretFields(
  { outline, set }: OutlineSecretsPlan,
  before: Value,
): OutlineSecretsPlan['set'] {
  const sealedPaths = new Set(listSealedFields(before).map(({ path }) => formatFieldPath(path)));
  const replacements = listSealedFields(outline).filter(({ path }) => sealedPaths.has(formatFieldPath(path)));
  const ids = new Set(replacements.map(({ id }) => id));
  const staysPlain = createPlainValueMatcher(outline);
  return set.filter((field) => !(ids.has(field.id) && staysPlain(field)));
}

function readRecord({ outline, value, is_secret: isSecret }: ImportRecord<'pillar'>): {
  sent: Value;
  enc?: Value;
} {
  if (outline === undefined && value === undefined) throw createFieldError('value', 'is missing');
  const sent = outline === undefined ? valueToOutline(value ?? null) : outline;
  const isExported = outline !== undefined && value !== undefined;
  if (isExported && !isSealedValue(value)) throw createFieldError('outline', 'give either value or outline');
  if (isSecret && !isExported)
    throw createFieldError(
      'is_secret',
      'cannot be combined with outline or hidden; mark the secret fields with !secret',
    );
  assertValidOutline(sent);
  return isExported ? { sent, enc: value } : { sent };
}

export function createReservedNameError(): ColonnadeError {
  return createFieldError(
    'name',
    `names that begin with ${GENERATED_PILLAR_PREFIX} are reserved for the values that !generate creates`,
  );
}
