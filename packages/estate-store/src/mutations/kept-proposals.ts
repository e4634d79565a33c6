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
import type { ProposalContentRow } from '../records/records.ts';
import type { Mutation, PackedMutation } from './mutations.ts';
import type { PillarDraft, Tx } from './tx.ts';

type Content = Pick<PillarDraft, 'value' | 'isSecret'>;
type Place = Pick<PillarDraft, 'pillarenv' | 'name'>;
/** A value that the proposal `id` has for a pillar. An update has no place of its own. */
type KeptValue = Content & { id: string; pid: string; place: Place | undefined };

const VALUES_PER_QUERY = 250;
/** A search scans the index of deletions for each pillar, so it pays off only for long content and a small write. */
const MIN_SEARCHED_LENGTH = 64 * 1024;
const MAX_SEARCHED_PILLARS = 16;
const MAX_DELETIONS = 1000;
const PID_OR_NAME = /"(?:pid|name)":("(?:[^"\\]|\\.)*")/gu;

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

/**
 * Call it at the end of a write. A new secret often has the very value that was rejected for being plain.
 * @param mutations omit them to check every proposal
 */
export async function eraseKeptSecrets({ rows }: Tx, mutations?: readonly PackedMutation[]): Promise<void> {
  if (mutations?.every((mutation) => !getSecretPid(mutation) && !getClosedId(mutation))) return;
  const contents = await rows.find('proposed');
  if (contents.length === 0) return;
  const openIds = new Set((await rows.find('proposals', { where: { state: 'open' } })).map(({ id }) => id));
  const kept = contents.filter(({ id }) => !openIds.has(id));
  const values = (mutations ? await omitUnaffected(rows, kept, mutations) : kept).flatMap(({ id, content }) =>
    parseProposedWrite(content).mutations.flatMap((mutation) => toKeptValue(id, mutation)),
  );
  const ids = new Set<string>();
  for (let offset = 0; offset < values.length; offset += VALUES_PER_QUERY)
    for (const { id } of await filterSecrets(rows, values.slice(offset, offset + VALUES_PER_QUERY)))
      ids.add(id);
  for (const id of ids) await rows.delete('proposed', id);
}

/** Returns the pid of the pillar in which a mutation may store a secret. */
function getSecretPid(mutation: PackedMutation): string | undefined {
  if (mutation.kind === 'pillar.create' || mutation.kind === 'pillar.restore') {
    const { pid, name, isSecret } = mutation.record;
    return isSecret && !isGeneratedPillarName(name) ? pid : undefined;
  }
  if (mutation.kind === 'pillar.update') return mutation.isSecret ? mutation.pid : undefined;
  return mutation.kind === 'pillar.move' ? mutation.pid : undefined;
}

/** A proposal may close just after a secret was stored. */
function getClosedId(mutation: PackedMutation): string | undefined {
  return mutation.kind === 'proposal.put' && mutation.record.state === 'closed'
    ? mutation.record.id
    : undefined;
}

/** Searching the text is far cheaper than parsing it and looking up each of its pillars. */
async function omitUnaffected(
  rows: Tx['rows'],
  kept: readonly ProposalContentRow[],
  mutations: readonly PackedMutation[],
): Promise<readonly ProposalContentRow[]> {
  const pids = mutations.flatMap((mutation) => getSecretPid(mutation) ?? []);
  const length = kept.reduce((sum, { content }) => sum + content.length, 0);
  if (length < MIN_SEARCHED_LENGTH || pids.length > MAX_SEARCHED_PILLARS) return kept;
  const terms = new Set<string | undefined>();
  for (const pid of pids) {
    const pillar = await rows.get('pillars', pid);
    if (pillar === undefined) continue;
    // An update has only a pid, which may belong to a pillar that was deleted from this place.
    const deleted = await rows.findDeletions({ name: pillar.name, after: '', limit: MAX_DELETIONS });
    if (deleted.length === MAX_DELETIONS) return kept;
    const predecessors = await rows.filterEverInScopes(deleted, [pillar.pillarenv]);
    for (const term of [pillar.name, pid, ...predecessors]) terms.add(JSON.stringify(term));
  }
  const closedIds = new Set(mutations.map(getClosedId));
  return kept.filter(
    ({ id, content }) =>
      closedIds.has(id) || content.matchAll(PID_OR_NAME).some(([, term]) => terms.has(term)),
  );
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
