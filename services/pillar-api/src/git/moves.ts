// Resolves the `moved` entries of estate.yaml. An entry applies while its source exists and its destination does not,
// so it can stay in the file after it has been applied.
import {
  type FilesHeader,
  formatFileScope,
  type MovedAddress,
  type Plan,
  parseMovedAddress,
} from '@colonnade/contracts';
import type { Value } from '@colonnade/value';
import { findField, type PillarReference } from '@colonnade/value/outline';
import { getSealedIdOutline } from '../secrets/sealed-ids.ts';
import type { FileRecordByKind } from './file-form.ts';
import { type OwnedEstate, type OwnedPillar, toScopedPillarKey } from './owned-estate.ts';
import type { RecordWithLine } from './read-files.ts';
import { listSecretMarkers } from './secret-markers.ts';

/** The files' collections by ID, and their pillars by `toScopedPillarKey`. */
export type FileIndex = {
  collections: ReadonlySet<string>;
  pillars: ReadonlyMap<string, FileRecordByKind<'pillar'>>;
};

export type FieldMove = { source: OwnedPillar; from: readonly string[]; to: readonly string[] };

/** Each map is keyed by the destination: a collection's ID, or a pillar's `toScopedPillarKey`. */
export type ResolvedMoves = {
  collections: Map<string, string>;
  pillars: Map<string, OwnedPillar>;
  fields: Map<string, FieldMove[]>;
};

type Entry = { from: MovedAddress; to: MovedAddress; text: string };
type MoveContext = { estate: OwnedEstate; fileIndex: FileIndex; problems: Plan['problems']; notes: string[] };
/** Whether each side of an entry is stored, and whether the files have it. */
type Sides = Record<'from' | 'to', { isStored: boolean; isInFiles: boolean }>;

export function indexFiles(records: readonly RecordWithLine[]): FileIndex {
  return {
    collections: new Set(records.flatMap(({ record }) => (record.kind === 'collection' ? record.id : []))),
    pillars: new Map(
      records.flatMap(({ record }) =>
        record.kind === 'pillar' ? [[toScopedPillarKey(record.scope, record.name), record]] : [],
      ),
    ),
  };
}

export function resolveMoves(context: MoveContext, { moved = [] }: FilesHeader): ResolvedMoves {
  const moves: ResolvedMoves = { collections: new Map(), pillars: new Map(), fields: new Map() };
  const claimed = new Set<string>();
  const entries = [...new Map(moved.map((entry) => [`${entry.from} to ${entry.to}`, entry]))].map(
    ([text, { from, to }]) => ({ from: parseMovedAddress(from), to: parseMovedAddress(to), text }) as Entry,
  );
  const applies = (entry: Entry, sides: Sides) => isActive(context, claimed, entry, sides);
  // A pillar's own entry overrides its collection's, and a field's entry must know where its pillars end up.
  const byKind = Object.groupBy(entries, ({ from, to }) => {
    if (from.target === undefined) return 'collection';
    return from.target.keys.length + (to.target?.keys.length ?? 0) === 0 ? 'pillar' : 'field';
  });
  for (const entry of byKind.pillar ?? []) movePillar(context, moves, entry, applies);
  for (const entry of byKind.collection ?? []) moveCollection(context, moves, entry, applies);
  for (const entry of byKind.field ?? []) moveField(context, moves, entry, applies);
  return moves;
}

type EntryFilter = (entry: Entry, sides: Sides) => boolean;

function isActive(
  { problems, notes }: MoveContext,
  claimed: Set<string>,
  entry: Entry,
  { from, to }: Sides,
): boolean {
  if (to.isStored) return false;
  if (!to.isInFiles) {
    if (from.isStored && !from.isInFiles)
      notes.push(
        `The moved entry from ${entry.text} does nothing, because the files have nothing to move it to. Check the spelling of its destination in estate.yaml.`,
      );
    return false;
  }
  if (!from.isStored) {
    notes.push(
      `The moved entry from ${entry.text} does nothing, because nothing is stored at its source. If the move is done, you can remove the entry.`,
    );
    return false;
  }
  const sides = [`from ${JSON.stringify(entry.from)}`, `to ${JSON.stringify(entry.to)}`];
  const isClaimed = sides.some((side) => claimed.has(side));
  for (const side of sides) claimed.add(side);
  if (!from.isInFiles && !isClaimed) return true;
  const reason = isClaimed
    ? 'another entry has the same source or destination'
    : 'the files still have the source';
  problems.push({ code: 'invalid', detail: `cannot move ${entry.text}, because ${reason}` });
  return false;
}

function toSideKey({ scope, target }: MovedAddress): string {
  return `${scope}\n${target?.name}`;
}

function movePillar(
  { estate, fileIndex }: MoveContext,
  moves: ResolvedMoves,
  entry: Entry,
  applies: EntryFilter,
): void {
  const from = toSideKey(entry.from);
  const to = toSideKey(entry.to);
  const getSide = (key: string) => ({
    isStored: estate.pillars.has(key),
    isInFiles: fileIndex.pillars.has(key),
  });
  if (applies(entry, { from: getSide(from), to: getSide(to) }))
    moves.pillars.set(to, estate.pillars.get(from) as OwnedPillar);
}

function moveCollection(
  { estate, fileIndex, notes }: MoveContext,
  moves: ResolvedMoves,
  entry: Entry,
  applies: EntryFilter,
): void {
  const getCollectionId = ({ scope }: MovedAddress) => scope.slice('collection '.length);
  const from = getCollectionId(entry.from);
  const to = getCollectionId(entry.to);
  const getSide = (id: string) => ({
    isStored: ownsCollection(estate, id),
    isInFiles: fileIndex.collections.has(id),
  });
  if (!applies(entry, { from: getSide(from), to: getSide(to) })) return;
  moves.collections.set(to, from);
  notes.push(describeCollectionRename(from, to));
  const taken = new Set(moves.pillars.values());
  for (const owned of estate.pillars.values()) {
    const key = toScopedPillarKey({ kind: 'collection', id: to }, owned.pillar.name);
    const isFree = fileIndex.pillars.has(key) && !moves.pillars.has(key) && !taken.has(owned);
    if (isFree && formatFileScope(owned.scope) === entry.from.scope) moves.pillars.set(key, owned);
  }
}

export function describeCollectionRename(from: string, to: string): string {
  return `The collection ${from} is renamed to ${to}. The plan lists this as a deletion and a creation.`;
}

function ownsCollection(estate: OwnedEstate, id: string): boolean {
  return estate.collections.has(id) && estate.isOwned({ kind: 'collection', id });
}

/** Plain fields need no entry, so a field counts as present only if it holds a secret. */
function moveField(
  { estate, fileIndex }: MoveContext,
  moves: ResolvedMoves,
  entry: Entry,
  applies: EntryFilter,
): void {
  const from = entry.from.target as PillarReference;
  const to = entry.to.target as PillarReference;
  const key = toSideKey(entry.to);
  const source = estate.pillars.get(toSideKey(entry.from));
  const sourceKey =
    [...moves.pillars].find(([, candidate]) => candidate === source)?.[0] ?? toSideKey(entry.from);
  const hasSecret = (outline: Value = null, { keys }: PillarReference) =>
    listSecretMarkers(findField(outline, keys)?.value).length > 0;
  const getSide = (stored: OwnedPillar | undefined, pillarKey: string, field: PillarReference) => ({
    isStored: hasSecret(getSealedIdOutline(stored?.pillar), field),
    isInFiles: hasSecret(fileIndex.pillars.get(pillarKey)?.form, field),
  });
  const target = moves.pillars.get(key) ?? estate.pillars.get(key);
  if (!applies(entry, { from: getSide(source, sourceKey, from), to: getSide(target, key, to) })) return;
  const move = { source: source as OwnedPillar, from: from.keys, to: to.keys };
  moves.fields.set(key, [...(moves.fields.get(key) ?? []), move]);
}
