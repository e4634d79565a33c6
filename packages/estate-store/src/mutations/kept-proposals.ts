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
import { UNINDEXED_PROPOSALS } from '../records/kept-places.ts';
import { parseProposedWrite } from '../records/proposed-write.ts';
import type { Mutation, PackedMutation } from './mutations.ts';
import { eraseProposalContent } from './protections.ts';
import type { PillarDraft, Tx } from './tx.ts';

type Rows = Tx['rows'];
type Content = Pick<PillarDraft, 'value' | 'isSecret'>;
type Place = Pick<PillarDraft, 'pillarenv' | 'name'>;
/** A value that a proposal has for a pillar. An update has no place of its own, and follows its pillar. */
type KeptValue = Content & { pid: string; place: Place | undefined };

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

/**
 * Call it at the end of a write. A new secret often has the very value that was rejected for being plain.
 * @param mutations omit them to check every proposal
 */
export async function eraseKeptSecrets({ rows }: Tx, mutations?: readonly PackedMutation[]): Promise<void> {
  const affectedIds = mutations && (await findAffectedProposals(rows, mutations));
  if (affectedIds !== undefined && !affectedIds.has(UNINDEXED_PROPOSALS.proposalId)) {
    for (const id of affectedIds) await checkProposal(rows, id);
    return;
  }
  for (const { id } of await rows.find('proposed')) await checkProposal(rows, id);
  await rows.delete('kept_places', UNINDEXED_PROPOSALS.id);
}

/** Includes the proposals that the write closes, because a secret may have been stored just before. */
async function findAffectedProposals(rows: Rows, mutations: readonly PackedMutation[]): Promise<Set<string>> {
  const ids = new Set(mutations.flatMap((mutation) => getClosedId(mutation) ?? []));
  const pid = mutations.flatMap((mutation) => getPidToCheck(mutation) ?? []);
  if (pid.length === 0 || !(await rows.has('kept_places', {}))) return ids;
  const key = [
    UNINDEXED_PROPOSALS.key,
    ...pid,
    ...(await rows.find('pillars', { where: { pid } })).map(toPlaceKey),
  ];
  for (const { proposalId } of await rows.find('kept_places', { where: { key } })) ids.add(proposalId);
  return ids;
}

/** Returns the pid of the pillar that a mutation may give a secret or another place. */
function getPidToCheck(mutation: PackedMutation): string | undefined {
  if (mutation.kind === 'pillar.create' || mutation.kind === 'pillar.restore') {
    const { pid, name, isSecret } = mutation.record;
    return (isSecret || mutation.kind === 'pillar.restore') && !isGeneratedPillarName(name) ? pid : undefined;
  }
  if (mutation.kind === 'pillar.update') return mutation.isSecret ? mutation.pid : undefined;
  return mutation.kind === 'pillar.move' ? mutation.pid : undefined;
}

function getClosedId(mutation: PackedMutation): string | undefined {
  return mutation.kind === 'proposal.put' && mutation.record.state === 'closed'
    ? mutation.record.id
    : undefined;
}

/** Erases a closed proposal's content if it shows a secret, and otherwise indexes its plain values. */
async function checkProposal(rows: Rows, id: string): Promise<void> {
  if ((await rows.get('proposals', id))?.state === 'open') return;
  const row = await rows.get('proposed', id);
  if (row === undefined) return;
  const values = parseProposedWrite(row.content)
    .mutations.flatMap(toKeptValue)
    .filter((value) => !isWholeSecret(value));
  const keys = new Set<string>();
  for (let offset = 0; offset < values.length; offset += VALUES_PER_QUERY) {
    const comparison = await compareWithEstate(rows, values.slice(offset, offset + VALUES_PER_QUERY));
    if (comparison.showsSecret) return await eraseProposalContent(rows, id);
    for (const key of comparison.keys) keys.add(key);
  }
  for (const { key } of await rows.find('kept_places', { where: { proposalId: id } })) keys.delete(key);
  const newRows = Array.from(keys, (key) => ({ id: `${id}\n${key}`, proposalId: id, key }));
  await rows.putAll('kept_places', newRows);
}

function toKeptValue(mutation: Mutation): KeptValue[] {
  if (mutation.kind === 'pillar.create' || mutation.kind === 'pillar.restore')
    return [{ ...mutation.record, place: mutation.record }];
  if (mutation.kind !== 'pillar.update' && mutation.kind !== 'pillar.move') return [];
  // A move that doesn't say keeps the pillar's secrecy, and a kept whole secret is null.
  const { pid, value, isSecret = value === null } = mutation;
  return [{ pid, value, isSecret, place: 'place' in mutation ? mutation.place : undefined }];
}

/**
 * Finds out whether a value is plain where its own pillar, or the one that is in its place now, has a secret. `keys`
 * names those pillars and places.
 */
async function compareWithEstate(rows: Rows, values: readonly KeptValue[]) {
  const pids = values.map(({ pid }) => pid);
  const own = await rows.find('pillars', { where: { pid: pids } });
  const ownByPid = new Map(own.map((pillar) => [pillar.pid, pillar]));
  const places: (Place | undefined)[] = [];
  for (const { pid, place } of values)
    places.push(place ?? ownByPid.get(pid) ?? (await findLastPlace(rows, pid)));
  const pillarenv = [...new Set(places.flatMap((place) => place?.pillarenv ?? []))];
  const name = [...new Set(places.flatMap((place) => place?.name ?? []))];
  const rivals =
    name.length > 0 ? await rows.find('pillars', { where: { pillarenv, name, isSecret: true } }) : [];
  const rivalsByPlace = Map.groupBy(rivals, toPlaceKey);
  const placeKeys = places.map((place) => place && toPlaceKey(place));
  const showsSecret = values.some((value, i) =>
    [ownByPid.get(value.pid), ...(rivalsByPlace.get(placeKeys[i] ?? '') ?? [])].some(
      (current) => current !== undefined && isPlainWhereSecret(value, current),
    ),
  );
  return { showsSecret, keys: [...pids, ...placeKeys.filter((key) => key !== undefined)] };
}

function toPlaceKey({ pillarenv, name }: Place): string {
  return `${pillarenv}\n${name}`;
}

async function findLastPlace(rows: Rows, pid: string): Promise<Place | undefined> {
  return (await rows.find('versions', { where: { pid }, order: 'last', limit: 1 }))[0];
}
