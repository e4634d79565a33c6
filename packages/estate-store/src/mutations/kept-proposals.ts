// Erases what a closed proposal has kept, once the estate has a secret where it has a plain value.
import { isWholeSecret, readOutline } from '@colonnade/contracts/basics';
import {
  findField,
  formatFieldPath,
  isGeneratedPillarName,
  listMarkers,
  listSealedFields,
  parsePath,
  valueToOutline,
} from '@colonnade/value/outline';
import { parseProposedWrite } from '../records/proposed-write.ts';
import type { Mutation, PackedMutation } from './mutations.ts';
import type { PillarDraft, Tx } from './tx.ts';

type Content = Pick<PillarDraft, 'value' | 'isSecret'>;
type Place = Pick<PillarDraft, 'pillarenv' | 'name'>;
/** A value that the proposal `id` has for a pillar. An update has no place of its own. */
type KeptValue = Content & { id: string; pid: string; place: Place | undefined };

const VALUES_PER_QUERY = 250;

/** Whether `proposed` has a plain value where `current` has a secret. */
export function isPlainWhereSecret(proposed: Content, current: Content): boolean {
  if (!current.isSecret) return false;
  if (isWholeSecret(current)) return !isWholeSecret(proposed);
  const outline = readOutline(proposed.value)?.value ?? valueToOutline(proposed.value);
  return listMarkers(readOutline(current.value)?.value ?? null).some(({ path, marker }) => {
    if (isWholeSecret(proposed) || listSealedFields(marker).length === 0) return false;
    const field = findField(outline, parsePath(formatFieldPath(path)));
    return field !== undefined && listMarkers(field.value).length === 0;
  });
}

/** Whether a mutation stores a secret, or closes a proposal, which may be just after a secret was stored. */
export function mayOutdateKeptValues(mutation: PackedMutation): boolean {
  if (mutation.kind === 'proposal.put') return mutation.record.state === 'closed';
  if (mutation.kind === 'pillar.create' || mutation.kind === 'pillar.restore')
    return mutation.record.isSecret && !isGeneratedPillarName(mutation.record.name);
  return mutation.kind === 'pillar.move' || (mutation.kind === 'pillar.update' && mutation.isSecret);
}

/** Call it at the end of a write. A new secret often has the very value that was rejected for being plain. */
export async function eraseKeptSecrets({ rows }: Tx): Promise<void> {
  const contents = await rows.find('proposed');
  if (contents.length === 0) return;
  const openIds = new Set((await rows.find('proposals', { where: { state: 'open' } })).map(({ id }) => id));
  const values = contents
    .filter(({ id }) => !openIds.has(id))
    .flatMap(({ id, content }) => parseProposedWrite(content).mutations.flatMap((m) => toKeptValue(id, m)));
  const ids = new Set<string>();
  for (let offset = 0; offset < values.length; offset += VALUES_PER_QUERY)
    for (const { id } of await filterSecrets(rows, values.slice(offset, offset + VALUES_PER_QUERY)))
      ids.add(id);
  for (const id of ids) await rows.delete('proposed', id);
}

function toKeptValue(id: string, mutation: Mutation): KeptValue[] {
  if (mutation.kind === 'pillar.create' || mutation.kind === 'pillar.restore')
    return [{ ...mutation.record, id, place: mutation.record }];
  if (mutation.kind !== 'pillar.update' && mutation.kind !== 'pillar.move') return [];
  // A move that doesn't say keeps the pillar's secrecy, and a kept whole secret is null.
  const { pid, value, isSecret = value === null } = mutation;
  return [{ id, pid, value, isSecret, place: 'place' in mutation ? mutation.place : undefined }];
}

/** Returns the values that are plain where their own pillar, or the one that is in their place now, has a secret. */
async function filterSecrets(rows: Tx['rows'], values: readonly KeptValue[]): Promise<KeptValue[]> {
  const own = await rows.find('pillars', { where: { pid: values.map(({ pid }) => pid) } });
  const ownByPid = new Map(own.map((pillar) => [pillar.pid, pillar]));
  const places: (Place | undefined)[] = [];
  for (const { pid, place } of values)
    places.push(place ?? ownByPid.get(pid) ?? (await findLastPlace(rows, pid)));
  const pillarenv = [...new Set(places.flatMap((place) => place?.pillarenv ?? []))];
  const name = [...new Set(places.flatMap((place) => place?.name ?? []))];
  const rivals =
    name.length > 0 ? await rows.find('pillars', { where: { pillarenv, name, isSecret: true } }) : [];
  const toKey = (place: Place | undefined) => `${place?.pillarenv}\0${place?.name}`;
  const rivalsByPlace = Map.groupBy(rivals, toKey);
  return values.filter((value, i) =>
    [ownByPid.get(value.pid), ...(rivalsByPlace.get(toKey(places[i])) ?? [])].some(
      (current) => current !== undefined && isPlainWhereSecret(value, current),
    ),
  );
}

async function findLastPlace(rows: Tx['rows'], pid: string): Promise<Place | undefined> {
  return (await rows.find('versions', { where: { pid }, order: 'last', limit: 1 }))[0];
}
