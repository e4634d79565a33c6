// Plans a pillar that moves, or that gets secrets from anywhere but its own stored value.
import { randomUUID } from 'node:crypto';
import { type CallContext, ENC_MARKER, isWholeSecret, joinOutline, pillarAad } from '@colonnade/contracts';
import type { ImportChange, PillarDraft, PillarRecord } from '@colonnade/estate-store';
import { assertOutlineAllowed, assertValidOutline } from '@colonnade/merge';
import type { Value } from '@colonnade/value';
import {
  canYieldSecret,
  createMarker,
  findField,
  formatFieldPath,
  GENERATED_PILLAR_PREFIX,
  listMarkers,
  listSealedFields,
  mapMarkers,
  outlineToValue,
} from '@colonnade/value/outline';
import { createReservedNameError } from '../bulk/plan-outline.ts';
import type { PlannedRecord } from '../bulk/planned-record.ts';
import type { KmsClient } from '../kms/kms.ts';
import { isSecretReference, toMarkerKey } from '../pipeline/checks/secret-placement.ts';
import { combineSecretFields } from '../secrets/outlines/move.ts';
import { planOutlineSecrets } from '../secrets/outlines/plan.ts';
import { checkPlainValue } from '../secrets/pillar-value.ts';
import { getSealedIdOutline } from '../secrets/sealed-ids.ts';
import { type ComparisonContext, FieldError, type SecretAssembly, type SecretOrigin } from './comparison.ts';
import type { ResolvedMoves } from './moves.ts';
import { toScopedPillarKey } from './owned-estate.ts';
import type { PillarPlanRequest } from './secret-origins.ts';

type Content = {
  value: Value;
  isSecret: boolean;
  details: Partial<PlannedRecord>;
  sources: Map<PillarDraft, string[]>;
};

/** @throws ColonnadeError if the pillar is invalid, or the caller may not write it */
export async function planPillarFromSecretOrigins(
  { planning, canMove, moves }: ComparisonContext,
  request: PillarPlanRequest,
  origins: readonly SecretOrigin[],
): Promise<{ planned: PlannedRecord; assembly: SecretAssembly }> {
  const { file, address, existing } = request;
  if (address.name.startsWith(GENERATED_PILLAR_PREFIX)) throw createReservedNameError();
  const { value, isSecret, details, sources } =
    planWholeSecret(request, origins) ?? planFields(request, origins);
  const isAtSameAddress = (pillar: PillarDraft) => pillarAad(pillar) === pillarAad(address);
  const local = [...sources].flatMap(([source, ids]) =>
    isAtSameAddress(source) ? { value: source.value, ids } : [],
  );
  const foreign = [...sources].flatMap(([source, ids]) =>
    isAtSameAddress(source) ? [] : { pid: source.pid, tick: (source as PillarRecord).tick, ids },
  );
  const isMoved = existing !== undefined && !isAtSameAddress(existing);
  const movesSecrets = (isMoved && canYieldSecret(file.form)) || origins.some(({ op }) => op === 'move');

  const deletion = existing ? undefined : origins.find((origin) => origin.op === 'restore');
  const proposedPid = origins.find((origin) => origin.op === 'take')?.newPid;
  const pid = existing?.pid ?? deletion?.source.pid ?? proposedPid ?? randomUUID();
  const record = { pid, ...address, value, isSecret };
  const foreignPillars = [...sources.keys()].filter((source) => !isAtSameAddress(source));
  const move = movesSecrets
    ? ({
        step: { step: 'move', to: address, sources: foreign, carried: listCarried(moves, file, origins) },
        waits: !(await canMove({ before: existing, after: record }, foreignPillars)),
      } as const)
    : undefined;
  await planning.check({ kind: 'pillar', id: pid, before: existing, after: record, deferred: move?.step });
  const change = toImportChange(record, existing, deletion?.newestTick);
  const planned: PlannedRecord = {
    kind: 'pillar',
    key: `${address.pillarenv} ${address.name}`,
    stored: existing,
    isSecret,
    change,
    // The digest must change if a secret comes from somewhere else.
    outline: [file.hidden, file.form, existing?.pid ?? null, origins.map(({ marker }) => marker)],
    ...details,
  };
  return { planned, assembly: { local, move } };
}

/** Lists the secrets that `moved` gives another path, and the references that move along with them. */
function listCarried(
  moves: ResolvedMoves,
  file: PillarPlanRequest['file'],
  origins: readonly SecretOrigin[],
): [string, string][] {
  const secrets = origins.filter(({ op }) => op === 'move').map(({ at, marker }) => ({ ...at, marker }));
  const references = (moves.fields.get(toScopedPillarKey(file.scope, file.name)) ?? []).flatMap(
    ({ source, from, to }) =>
      listMarkers(findField(getSealedIdOutline(source.pillar), from)?.value ?? null)
        .filter(isSecretReference)
        .map(({ path, marker }) => ({ path: [...to, ...path], marker })),
  );
  return [...secrets, ...references].map(({ path, marker }) => [formatFieldPath(path), toMarkerKey(marker)]);
}

function toImportChange(
  record: PillarDraft,
  existing: PillarRecord | undefined,
  deletedAt: number | undefined,
): ImportChange {
  const { pid, value, isSecret, ...place } = record;
  if (existing === undefined)
    return deletedAt === undefined
      ? { kind: 'pillar.create', record }
      : { kind: 'pillar.restore', expectTick: deletedAt, record };
  const fields = { pid, expectTick: existing.tick, value, isSecret };
  return pillarAad(existing) === pillarAad(place)
    ? { kind: 'pillar.update', ...fields }
    : { kind: 'pillar.move', place, ...fields };
}

/** Returns undefined unless the secret is encrypted as a whole. Converting between the two forms needs its plaintext. */
function planWholeSecret(
  { file, existing }: PillarPlanRequest,
  origins: readonly SecretOrigin[],
): Content | undefined {
  const origin = origins.find(({ source }) => isWholeSecret(source));
  if (origin === undefined && (existing === undefined || !isWholeSecret(existing))) return undefined;
  const isCompatible =
    origin?.op !== 'move' && !file.hidden && (existing === undefined || isWholeSecret(existing));
  if (origin === undefined || origin.at.path.length > 0 || !isCompatible)
    throw new FieldError(
      origin?.at.path ?? [],
      'a pillar that is encrypted as a whole cannot become a field, or the reverse; convert it with "colonnade pillar unseal"',
    );
  return { value: origin.source.value, isSecret: true, details: {}, sources: new Map([[origin.source, []]]) };
}

function planFields(
  { file: { form, hidden }, address }: PillarPlanRequest,
  origins: readonly SecretOrigin[],
): Content {
  assertValidOutline(form);
  const byPath = new Map(origins.map(({ at, marker }) => [formatFieldPath(at.path), marker]));
  const plan = planOutlineSecrets(
    form,
    mapMarkers(form, ({ path }) => byPath.get(formatFieldPath(path)) ?? null),
  );
  const sources: Content['sources'] = new Map();
  const plain = hidden ? undefined : outlineToValue(plan.outline);
  if (plain !== undefined) {
    checkPlainValue(plain);
    return { value: plain, isSecret: false, details: {}, sources };
  }
  assertOutlineAllowed(address);
  const neededIds = new Set(listSealedFields(plan.outline).map(({ id }) => id));
  for (const { source, marker } of origins)
    for (const { id } of listSealedFields(marker))
      if (neededIds.delete(id)) sources.set(source, [...(sources.get(source) ?? []), id]);
  const value = joinOutline({ [ENC_MARKER]: null }, { value: plan.outline, hidden });
  const fields = { context: address, stored: undefined, plan, hidden };
  return { value, isSecret: true, details: { fields }, sources };
}

/**
 * Gives a planned pillar the fields that need no grant, as the stored value that sealing starts from.
 * @throws ColonnadeError from crypto-kms
 */
export async function combineInPlaceSecretFields(
  kms: KmsClient,
  { fields }: PlannedRecord,
  { local }: SecretAssembly,
  call: CallContext,
): Promise<void> {
  if (fields === undefined) return;
  const enc = await combineSecretFields(kms, fields.context, local, call);
  const value = local.flatMap(({ ids }) => ids.map((id) => createMarker('!sealed', id)));
  fields.stored = enc && joinOutline(enc, { value, hidden: fields.hidden });
}
