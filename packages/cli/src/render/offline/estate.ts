import { existsSync } from 'node:fs';
import path from 'node:path';
import {
  type CollectionRule,
  ColonnadeError,
  collectionEnv,
  createMergeStrategyLookup,
  type EstateFileRecord,
  type FileScope,
  formatShortList,
  isServiceMember,
  LIMITS,
  MERGE_OPTIONS_PILLAR,
  minionEnv,
  parseLookupPillarName,
} from '@colonnade/contracts';
import { type FileProblem, INHERITED_FOLDER, type LocatedRecord } from '@colonnade/estate-files';
import {
  assertOutlineAllowed,
  assertValidOutline,
  type CollectionTree,
  createCollectionTree,
  fillCertificateRecipeNames,
  parseGenerateRecipe,
} from '@colonnade/merge';
import { compareCodePoints, stringifyCanonical, type Value } from '@colonnade/value';
import {
  describeFieldPath,
  getMarkerContent,
  getMarkerTag,
  listMarkers,
  outlineToValue,
} from '@colonnade/value/outline';
import { usageErrorWithoutHelp } from '../../errors.ts';
import { readWorkingTree } from '../../files/folder.ts';
import { hasInheritedFiles, readInheritedFolder } from '../../files/inherited.ts';
import { readPartialMarker } from '../../files/partial-marker.ts';
import { checkEstateFolder } from '../../files/send-files.ts';

type FileRecordOfKind<K extends EstateFileRecord['kind']> = Extract<EstateFileRecord, { kind: K }>;
export type FilePillar = FileRecordOfKind<'pillar'>;

/** An estate's files, indexed for merging. If there are problems, the other fields must not be used. */
export type FileEstate = {
  problems: FileProblem[];
  notes: FileProblem[];
  collections: string[];
  tree: CollectionTree;
  /** Sorted by ID, which is the order in which a minion joins them. */
  rules: { id: string; rule: CollectionRule }[];
  minions: FileRecordOfKind<'minion'>[];
  isForTeam: boolean;
  /** For a team's minions, by `master/id`: the collections that the team may not read, and that the files therefore lack. */
  unreadable: ReadonlyMap<string, readonly string[]>;
  pillars: FilePillar[];
  byScope: ReadonlyMap<string, readonly FilePillar[]>;
};

/** The files don't say who owns a collection, and the merge only needs them all to agree. */
const OWNER = 'files';

/** @throws ColonnadeError `misconfigured` unless the folder holds a whole estate, or a team's part with what it inherits */
export async function readFileEstate(folder: string, signal: AbortSignal): Promise<FileEstate> {
  const marker = readPartialMarker(folder);
  const missing = marker?.part === 'team' ? findMissingInherited(folder, marker.inherited) : [];
  if (missing.length > 0)
    throw usageErrorWithoutHelp(
      `${folder} belongs to a team's repository but lacks ${formatShortList(missing, 3)}, so its pillars would be incomplete. Run "colonnade pull ${folder}", and commit all of ${INHERITED_FOLDER}/ too.`,
    );
  if (marker?.part === 'scopes')
    throw usageErrorWithoutHelp(
      `${folder} belongs to a repository that owns only part of the estate, so its pillars would be incomplete. To get the whole estate, run "colonnade pull" with a new folder and no --repository.`,
    );
  const files = await checkEstateFolder(folder, readWorkingTree(folder), signal);
  const inherited = await readInheritedFolder(folder, signal);
  const located = combineWithInherited(files.records, inherited.records);
  const records = located.map(({ record }) => record);
  const unreadable = new Map(
    inherited.records.flatMap(({ record }) =>
      record.kind === 'minion' ? [[`${record.master}/${record.id}`, record.collections]] : [],
    ),
  );
  const readProblems = [...files.problems, ...inherited.problems];
  const collections = records
    .filter((record) => record.kind === 'collection')
    .sort((a, b) => compareCodePoints(a.id, b.id));
  const parents = new Map(collections.map(({ id, parent }) => [id, parent]));
  const pillars = records.filter((record) => record.kind === 'pillar');
  const findProblems = () =>
    located.flatMap(({ record, file, findLine }) => {
      const reason = findRecordProblem(record, parents, unreadable);
      return reason === undefined ? [] : { file, line: findLine(), reason };
    });
  return {
    // A file that can't be read would also make every file that depends on it look wrong.
    problems: readProblems.length > 0 ? readProblems : findProblems(),
    notes: files.notes,
    collections: [...parents.keys()],
    tree: createCollectionTree(
      collections.map(({ id, name, parent, rule }) => ({
        id,
        name,
        parentId: parent,
        owner: OWNER,
        ...(rule && { rule: stringifyCanonical(rule as Value) }),
        tick: 0,
      })),
    ),
    rules: collections.flatMap(({ id, rule }) => (rule === undefined ? [] : { id, rule })),
    // A service has no Salt tree.
    minions: records
      .filter((record) => record.kind === 'minion')
      .filter((minion) => !isServiceMember(minion)),
    isForTeam: marker?.part === 'team',
    unreadable,
    pillars,
    byScope: Map.groupBy(pillars, ({ scope }) => toPillarenv(scope)),
  };
}

function findMissingInherited(folder: string, expected: readonly string[]): string[] {
  if (!hasInheritedFiles(folder)) return [`${INHERITED_FOLDER}/`];
  return expected.filter((file) => !existsSync(path.join(folder, file)));
}

/** For a collection that the team owns, the inherited record supplies only the rule. */
function combineWithInherited(
  own: readonly LocatedRecord[],
  inherited: readonly LocatedRecord[],
): LocatedRecord[] {
  const getCollectionId = ({ record }: LocatedRecord) =>
    record.kind === 'collection' ? record.id : undefined;
  const ownIds = new Set(own.flatMap((entry) => getCollectionId(entry) ?? []));
  const rules = new Map(
    inherited.flatMap(({ record }) => (record.kind === 'collection' ? [[record.id, record.rule]] : [])),
  );
  return [
    ...own.map((entry) => {
      const { record } = entry;
      const rule = record.kind === 'collection' ? rules.get(record.id) : undefined;
      return rule === undefined ? entry : { ...entry, record: { ...record, rule } };
    }),
    ...inherited.filter(
      (entry) => entry.record.kind !== 'minion' && !ownIds.has(getCollectionId(entry) ?? ''),
    ),
  ];
}

export function toPillarenv(scope: FileScope): string {
  if (scope.kind === 'minion') return minionEnv(scope.id, scope.master);
  return scope.kind === 'collection' ? collectionEnv(scope.id, OWNER) : scope.id;
}

type Parents = ReadonlyMap<string, string | undefined>;

function findRecordProblem(
  record: EstateFileRecord,
  parents: Parents,
  unreadable: FileEstate['unreadable'],
): string | undefined {
  if (record.kind === 'pillar') return findPillarProblem(record);
  if (record.kind === 'collection') return findParentProblem(record, parents);
  if (record.kind !== 'minion') return undefined;
  const knownIds = unreadable.get(`${record.master}/${record.id}`);
  const missing = record.collections.find((id) => !parents.has(id) && !knownIds?.includes(id));
  return missing && `collections: no file defines the collection ${missing}`;
}

function findParentProblem({ parent }: FileRecordOfKind<'collection'>, parents: Parents): string | undefined {
  if (parent !== undefined && !parents.has(parent)) return `parent: no file defines the collection ${parent}`;
  for (
    let ancestor = parent, levels = 2;
    ancestor !== undefined;
    ancestor = parents.get(ancestor), levels += 1
  )
    if (levels > LIMITS.collectionDepth)
      return `parent: the parents form a cycle, or a tree of more than ${LIMITS.collectionDepth} levels`;
  return undefined;
}

function findPillarProblem({ name, form, hidden }: FilePillar): string | undefined {
  try {
    assertValidOutline(form);
    const isOutline = hidden || (outlineToValue(form) === undefined && getMarkerTag(form) !== '!secret');
    if (isOutline) assertOutlineAllowed({ tgtType: 'root', name });
    if (name === MERGE_OPTIONS_PILLAR) createMergeStrategyLookup([form]);
    for (const foundMarker of listMarkers(form)) {
      const recipe = foundMarker.tag === '!generate' ? parseGenerateRecipe(foundMarker) : undefined;
      if (recipe?.type === 'certificate' && recipe.per === undefined) {
        fillCertificateRecipeNames(recipe, undefined);
        if (recipe.names === undefined)
          return `${describeFieldPath(foundMarker.path, name)}: a certificate needs names, or per: minion`;
      }
      if (foundMarker.tag === '!secret' && getMarkerContent(foundMarker.marker) !== null)
        return `${describeFieldPath(foundMarker.path, name)}: a file must not hold a secret; pass test values with --secrets`;
    }
    return undefined;
  } catch (error) {
    if (!(error instanceof ColonnadeError)) throw error;
    return `${describeFieldPath([], name)}: ${error.message.replace(/^(?:outline|value): /u, '')}`;
  }
}

export function listRootEnvs({ pillars }: FileEstate): string[] {
  return pillars.flatMap(({ scope }) => (scope.kind === 'env' ? scope.id : []));
}

/** Lists the environments that have their own value of a lookup secret. */
export function listLookupEnvs({ pillars }: FileEstate): string[] {
  return pillars.flatMap(({ name }) => parseLookupPillarName(name)?.env ?? []);
}
