import { type EstateFileRecord, encodeTree, type FileScope, zCollectionRule } from '@colonnade/contracts';
import {
  asOutlineYaml,
  editOutlineYaml,
  orderedEntries,
  outlineToFileYaml,
  toOrderedObject,
  type Value,
  ValueError,
  type ValueObject,
  valuesEqual,
  valuesEqualWithKeyOrder,
} from '@colonnade/value';
import { describeFieldPath, encodeOutlineKey } from '@colonnade/value/outline';
import type { FileProblem } from '../problem.ts';
import type { Steps } from '../steps.ts';
import {
  type EstateFolder,
  getPillarSectionEntries,
  isScopeMainFile,
  PILLAR_SECTIONS,
  SCOPE_FIELDS,
  type ScopeFiles,
} from './read-folder.ts';
import { buildSchemaEntry, preserveSchemaSpelling } from './schemas.ts';
import { getIdToDeclare, getScopePathStem } from './scope-paths.ts';
import { FOLDER_FORMAT_VERSION, INITIAL_SETTINGS_YAML, SETTINGS_FILE } from './settings.ts';

type Section = (typeof PILLAR_SECTIONS)[number];
type Members = Map<string, Value>;

/** The desired contents of a scope's files. Fields with default values are omitted. */
type DesiredScope = { scope: FileScope; fields: Members } & Record<Section, Members>;

/** The new contents of each changed file, or undefined for a file to delete. */
export type PullFileChanges = { texts: Map<string, string | undefined>; problems: FileProblem[] };

/**
 * Updates a folder's files to match the estate. Existing pillars stay in their files, and new ones are appended to the
 * scope's main file.
 * @param folder the result of reading `texts`, which must have no problems
 */
export function* computePullFileChanges(
  texts: ReadonlyMap<string, string>,
  folder: EstateFolder,
  records: readonly EstateFileRecord[],
  { repository, seen, drifted }: { repository: string | undefined; seen: number; drifted: boolean },
): Steps<PullFileChanges> {
  const result: PullFileChanges = { texts: new Map(), problems: [] };
  const desiredByStem = groupByScope(records);
  for (const stem of new Set([...folder.scopes.keys(), ...desiredByStem.keys()])) {
    yield;
    const { files = [], scope } =
      folder.scopes.get(stem) ?? (desiredByStem.get(stem) as DesiredScope & Partial<ScopeFiles>);
    // Remove the files of a deleted collection. Other scopes always exist, even when empty.
    const desired =
      desiredByStem.get(stem) ?? (scope.kind === 'collection' ? undefined : buildEmptyScope(scope));
    const contents = desired && distribute(stem, files, desired);
    for (const file of new Set([...files.map((scopeFile) => scopeFile.file), ...(contents?.keys() ?? [])])) {
      const before = files.find((scopeFile) => scopeFile.file === file)?.content;
      const after = contents?.get(file);
      if (after === undefined) result.texts.set(file, undefined);
      else if (before === undefined) result.texts.set(file, outlineToFileYaml(after));
      else if (!valuesEqualWithKeyOrder(before, after)) rewrite(result, file, texts.get(file) ?? '', after);
    }
  }
  // A plan rejects a folder that contains only its settings, because that is what a failed checkout looks like.
  const isRetained = (file: string) => !result.texts.has(file) || result.texts.get(file) !== undefined;
  const existingFiles = [...folder.scopes.values()].flatMap(({ files }) => files.map(({ file }) => file));
  if (![...existingFiles, ...result.texts.keys()].some(isRetained))
    result.texts.set('base.yaml', 'pillars: {}\n');
  const isBehind = result.texts.size > 0 || drifted || folder.settings?.repository !== repository;
  const settings = texts.get(SETTINGS_FILE) ?? INITIAL_SETTINGS_YAML;
  if (isBehind) rewrite(result, SETTINGS_FILE, settings, buildSettings(settings, repository, seen));
  if (result.texts.get(SETTINGS_FILE) === texts.get(SETTINGS_FILE)) result.texts.delete(SETTINGS_FILE);
  return result;
}

function buildSettings(text: string, repository: string | undefined, seen: number): ValueObject {
  const repositoryField = repository === undefined ? {} : { repository };
  const updates = Object.entries({
    version: BigInt(FOLDER_FORMAT_VERSION),
    ...repositoryField,
    seen: BigInt(seen),
  });
  return toOrderedObject([...orderedEntries(readMapping(text)), ...updates]);
}

function buildEmptyScope(scope: FileScope): DesiredScope {
  const id = getIdToDeclare(scope);
  return {
    scope,
    fields: new Map(id === undefined ? [] : [['id', id]]),
    pillars: new Map(),
    hidden: new Map(),
  };
}

function groupByScope(records: readonly EstateFileRecord[]): Map<string, DesiredScope> {
  const desiredByStem = new Map<string, DesiredScope>();
  for (const record of records) {
    const scope = 'scope' in record ? record.scope : record;
    const stem = getScopePathStem(scope);
    const desired = desiredByStem.get(stem) ?? buildEmptyScope(scope);
    desiredByStem.set(stem, desired);
    if (record.kind === 'pillar')
      desired[record.hidden ? 'hidden' : 'pillars'].set(encodeOutlineKey(record.name), record.form);
    if (record.kind === 'schema') {
      const existingSchemas = orderedEntries(
        (desired.fields.get('schemas') ?? toOrderedObject([])) as ValueObject,
      );
      desired.fields.set(
        'schemas',
        toOrderedObject([...existingSchemas, [encodeOutlineKey(record.name), buildSchemaEntry(record)]]),
      );
    }
    if (record.kind === 'minion') desired.fields.set('collections', [...record.collections]);
    if (record.kind !== 'collection') continue;
    if (record.name !== record.id) desired.fields.set('name', record.name);
    if (record.parent !== undefined) desired.fields.set('parent', record.parent);
    if (record.rule !== undefined) desired.fields.set('rule', encodeTree(zCollectionRule, record.rule));
  }
  return desiredByStem;
}

/**
 * Distributes a scope's contents among its files. A file that the pull empties is dropped, unless the scope needs it.
 */
function distribute(
  stem: string,
  files: ScopeFiles['files'],
  desired: DesiredScope,
): Map<string, ValueObject> {
  const remaining = { pillars: new Map(desired.pillars), hidden: new Map(desired.hidden) };
  const main = files.find((scopeFile) => isScopeMainFile(stem, scopeFile));
  const contents = new Map<string, ValueObject>();
  for (const { file, content } of files.filter((scopeFile) => scopeFile !== main)) {
    const after = withSections(content, content, (section) =>
      takeExistingPillars(content, remaining, section),
    );
    if (countPillars(after) > 0 || countPillars(content) === 0) contents.set(file, after);
  }
  const before = main?.content ?? toOrderedObject([]);
  const after = withSections(withFields(before, desired), before, (section) => [
    ...takeExistingPillars(before, remaining, section),
    ...remaining[section],
  ]);
  const hasContent =
    countPillars(after) > 0 || desired.fields.has('collections') || desired.fields.has('schemas');
  const isNeeded = desired.scope.kind === 'collection' || (desired.fields.has('id') && contents.size > 0);
  const shouldKeep = main !== undefined && (stem === 'base' || valuesEqualWithKeyOrder(before, after));
  if (hasContent || isNeeded || shouldKeep)
    contents.set(
      `${stem}.yaml`,
      orderedEntries(after).length === 0 ? toOrderedObject([['pillars', toOrderedObject([])]]) : after,
    );
  return contents;
}

/** Takes the pillars that this section of the file already defines out of `remaining`, and returns them in file order. */
function takeExistingPillars(
  content: ValueObject,
  remaining: Record<Section, Members>,
  section: Section,
): [string, Value][] {
  return getPillarSectionEntries(content, section).flatMap(([key]) => {
    const form = remaining[section].get(key);
    remaining[section].delete(key);
    return form === undefined ? [] : [[key, form]];
  });
}

function countPillars(content: ValueObject): number {
  return PILLAR_SECTIONS.reduce((sum, section) => sum + getPillarSectionEntries(content, section).length, 0);
}

function withSections(
  content: ValueObject,
  before: ValueObject,
  getPillars: (section: Section) => [string, Value][],
): ValueObject {
  const members = new Map(orderedEntries(content));
  for (const section of PILLAR_SECTIONS) {
    const pillars = getPillars(section);
    if (pillars.length > 0) members.set(section, toOrderedObject(pillars));
    else if (getPillarSectionEntries(before, section).length > 0) members.delete(section);
  }
  return toOrderedObject(members);
}

/** Keeps the spelling of fields whose meaning hasn't changed, and inserts new fields before the pillars. */
function withFields(content: ValueObject, { scope, fields }: DesiredScope): ValueObject {
  const defaults: Readonly<Record<string, Value | undefined>> = {
    id: content.id,
    name: scope.id,
    collections: [],
    schemas: toOrderedObject([]),
  };
  const members = orderedEntries(content).flatMap(([key, current]): [string, Value][] => {
    if (!SCOPE_FIELDS[scope.kind].includes(key)) return [[key, current]];
    const desired = fields.get(key);
    if (key === 'schemas' && desired !== undefined)
      return [[key, preserveSchemaSpelling(current, desired as ValueObject)]];
    const effectiveValue = desired ?? defaults[key] ?? null;
    if (valuesEqual(current ?? defaults[key] ?? null, effectiveValue)) return [[key, current]];
    return desired === undefined ? [] : [[key, desired]];
  });
  const added = [...fields].filter(([key]) => content[key] === undefined);
  const pillarsIndex = members.findIndex(([key]) => !SCOPE_FIELDS[scope.kind].includes(key));
  return toOrderedObject(members.toSpliced(pillarsIndex < 0 ? members.length : pillarsIndex, 0, ...added));
}

/** Changing an anchor also changes its aliases, so a second edit is needed to restore their values. */
function rewrite(
  { texts, problems }: PullFileChanges,
  file: string,
  rawText: string,
  after: ValueObject,
): void {
  const edited = editTwice(rawText, after);
  if (edited !== undefined) return void texts.set(file, edited);
  const before = readMapping(rawText);
  const names = PILLAR_SECTIONS.flatMap((section) => {
    const desired = new Map(getPillarSectionEntries(after, section));
    return getPillarSectionEntries(before, section).filter(
      ([key, form]) => !desired.has(key) || !valuesEqualWithKeyOrder(form, desired.get(key) ?? null),
    );
  }).map(([key]) => describeFieldPath([key]));
  const subject = names.join(', ') || 'it';
  problems.push({
    file,
    reason: `the pull cannot change ${subject}, probably because of an anchor (&); replace the aliases (*) with their values`,
  });
}

/** Returns undefined if the edits don't produce the desired content. */
function editTwice(text: string, after: ValueObject): string | undefined {
  try {
    const edited = editOutlineYaml(editOutlineYaml(text, after), after);
    return valuesEqualWithKeyOrder(readMapping(edited), after) ? edited : undefined;
  } catch (error) {
    if (error instanceof ValueError) return undefined;
    throw error;
  }
}

function readMapping(rawText: string): ValueObject {
  return asOutlineYaml(rawText).value as ValueObject;
}
