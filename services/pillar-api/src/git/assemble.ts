// Plans a pillar that moves, or that gets secrets from anywhere but its own stored value.
import { randomUUID } from 'node:crypto';
import { type Call, ENC_MARKER, isWholeSecret, joinOutline, pillarAad } from '@colonnade/contracts';
import type { ImportChange, PillarDraft, PillarRecord } from '@colonnade/estate-store';
import { checkSent, requireOutlinePlace } from '@colonnade/merge';
import type { Value } from '@colonnade/value';
import {
  findField,
  GENERATED_PREFIX,
  mapMarkers,
  markerOf,
  markersIn,
  mayGiveSecret,
  plainOf,
  sealedIn,
  writePath,
} from '@colonnade/value/outline';
import { reservedName } from '../bulk/plan-outline.ts';
import type { Planned } from '../bulk/planned.ts';
import type { Kms } from '../kms/kms.ts';
import { isSecretReference, markerText } from '../pipeline/checks/places.ts';
import { gatherFields } from '../secrets/outlines/move.ts';
import { planOutline } from '../secrets/outlines/plan.ts';
import { checkPlainValue } from '../secrets/pillar-value.ts';
import { secretOutline } from '../secrets/sealed-ids.ts';
import { type Assembly, type Comparison, FieldError, type Origin } from './comparison.ts';
import type { Moves } from './moves.ts';
import type { PillarAsk } from './origins.ts';
import { placeOf } from './owned-estate.ts';

type Content = {
  value: Value;
  isSecret: boolean;
  details: Partial<Planned>;
  sources: Map<PillarDraft, string[]>;
};

/** @throws ColonnadeError if the pillar is invalid, or the caller may not write it */
export async function planAssembled(
  { planning, mover, moves }: Comparison,
  request: PillarAsk,
  origins: readonly Origin[],
): Promise<{ planned: Planned; assembly: Assembly }> {
  const { file, place, found } = request;
  if (place.name.startsWith(GENERATED_PREFIX)) throw reservedName();
  const { value, isSecret, details, sources } =
    planWholeSecret(request, origins) ?? planFields(request, origins);
  const isHere = (pillar: PillarDraft) => pillarAad(pillar) === pillarAad(place);
  const local = [...sources].flatMap(([source, ids]) => (isHere(source) ? { value: source.value, ids } : []));
  const foreign = [...sources].flatMap(([source, ids]) =>
    isHere(source) ? [] : { pid: source.pid, tick: (source as PillarRecord).tick, ids },
  );
  const isMoved = found !== undefined && !isHere(found);
  const movesSecrets = (isMoved && mayGiveSecret(file.form)) || origins.some(({ op }) => op === 'move');
  const needsProposal = !(foreign.length > 0 ? mover.mayDecrypt : mover.mayPlace);
  const move = movesSecrets
    ? ({
        step: { step: 'move', to: place, sources: foreign, carried: listCarried(moves, file, origins) },
        waits: needsProposal,
      } as const)
    : undefined;

  const deletion = found ? undefined : origins.find((origin) => origin.op === 'restore');
  const proposedPid = origins.find((origin) => origin.op === 'take')?.newPid;
  const pid = found?.pid ?? deletion?.source.pid ?? proposedPid ?? randomUUID();
  const record = { pid, ...place, value, isSecret };
  await planning.check({ kind: 'pillar', id: pid, before: found, after: record, deferred: move?.step });
  const change = toImportChange(record, found, deletion?.newestTick);
  const planned: Planned = {
    kind: 'pillar',
    key: `${place.pillarenv} ${place.name}`,
    stored: found,
    isSecret,
    change,
    // The digest must change if a secret comes from somewhere else.
    outline: [file.hidden, file.form, found?.pid ?? null, origins.map(({ marker }) => marker)],
    ...details,
  };
  return { planned, assembly: { local, move } };
}

/** Lists the secrets that `moved` gives another path, and the references that move along with them. */
function listCarried(moves: Moves, file: PillarAsk['file'], origins: readonly Origin[]): [string, string][] {
  const secrets = origins.filter(({ op }) => op === 'move').map(({ at, marker }) => ({ ...at, marker }));
  const references = (moves.fields.get(placeOf(file.scope, file.name)) ?? []).flatMap(
    ({ source, from, to }) =>
      markersIn(findField(secretOutline(source.pillar), from)?.value ?? null)
        .filter(isSecretReference)
        .map(({ path, marker }) => ({ path: [...to, ...path], marker })),
  );
  return [...secrets, ...references].map(({ path, marker }) => [writePath(path), markerText(marker)]);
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
function planWholeSecret({ file, found }: PillarAsk, origins: readonly Origin[]): Content | undefined {
  const origin = origins.find(({ source }) => isWholeSecret(source));
  if (origin === undefined && (found === undefined || !isWholeSecret(found))) return undefined;
  const isCompatible = origin?.op !== 'move' && !file.hidden && (found === undefined || isWholeSecret(found));
  if (origin === undefined || origin.at.path.length > 0 || !isCompatible)
    throw new FieldError(
      origin?.at.path ?? [],
      'a pillar that is encrypted as a whole cannot become a field, or the reverse; convert it with "colonnade pillar unseal"',
    );
  return { value: origin.source.value, isSecret: true, details: {}, sources: new Map([[origin.source, []]]) };
}

function planFields({ file: { form, hidden }, place }: PillarAsk, origins: readonly Origin[]): Content {
  checkSent(form);
  const byPath = new Map(origins.map(({ at, marker }) => [writePath(at.path), marker]));
  const plan = planOutline(
    form,
    mapMarkers(form, ({ path }) => byPath.get(writePath(path)) ?? null),
  );
  const sources: Content['sources'] = new Map();
  const plain = hidden ? undefined : plainOf(plan.outline);
  if (plain !== undefined) {
    checkPlainValue(plain);
    return { value: plain, isSecret: false, details: {}, sources };
  }
  requireOutlinePlace(place);
  const neededIds = new Set(sealedIn(plan.outline).map(({ id }) => id));
  for (const { source, marker } of origins)
    for (const { id } of sealedIn(marker))
      if (neededIds.delete(id)) sources.set(source, [...(sources.get(source) ?? []), id]);
  const value = joinOutline({ [ENC_MARKER]: null }, { value: plan.outline, hidden });
  const fields = { context: place, stored: undefined, plan, hidden };
  return { value, isSecret: true, details: { fields }, sources };
}

/**
 * Gives a planned pillar the fields that need no grant, as the stored value that sealing starts from.
 * @throws ColonnadeError from crypto-kms
 */
export async function gatherLocal(
  kms: Kms,
  { fields }: Planned,
  { local }: Assembly,
  call: Call,
): Promise<void> {
  if (fields === undefined) return;
  const enc = await gatherFields(kms, fields.context, local, call);
  const value = local.flatMap(({ ids }) => ids.map((id) => markerOf('!sealed', id)));
  fields.stored = enc && joinOutline(enc, { value, hidden: fields.hidden });
}
