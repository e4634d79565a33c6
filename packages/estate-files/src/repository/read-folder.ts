import {
  ColonnadeError,
  decodeTree,
  type EstateFileRecord,
  type FileScope,
  formatFileScope,
  getMergeOptionsWarnings,
  getSubnetPatternWarnings,
  LIMITS,
  zEstateFileRecord,
  zFileScope,
  zPillarName,
} from '@colonnade/contracts';
import {
  orderedEntries,
  orderedKeys,
  toCanonicalBytes,
  toOrderedObject,
  type Value,
  type ValueObject,
} from '@colonnade/value';
import { decodeOutlineKey, describeFieldPath } from '@colonnade/value/outline';
import { isPlainMapping } from '../read-sls.ts';
import type { Steps } from '../steps.ts';
import { type FileFindings, type ParsedFile, parseEstateFile, runFileCheck } from './read-file.ts';
import { getSchemaEntries, parseSchemaEntry } from './schemas.ts';
import {
  classifyEstateFile,
  getScopePathStem,
  hasHashedFileName,
  parseScopePathStem,
} from './scope-paths.ts';
import { type FolderSettings, zFolderSettings } from './settings.ts';

export const PILLAR_SECTIONS = ['pillars', 'hidden'] as const;

/** The fields that a scope's main file may have in addition to its pillars. */
export const SCOPE_FIELDS: Readonly<Record<FileScope['kind'], readonly string[]>> = {
  env: ['id', 'schemas'],
  collection: ['id', 'name', 'parent', 'rule', 'schemas'],
  minion: ['id', 'collections'],
};

/** A record and its location in the folder. For a pillar, `line` can also locate a field. */
export type LocatedRecord = {
  record: EstateFileRecord;
  file: string;
  findLine(field?: readonly string[]): number | undefined;
};

/** The files of one scope. The main file, if there is one, comes first. */
export type ScopeFiles = { scope: FileScope; files: ParsedFile[] };

/** If there are problems, the records are incomplete and must not be sent. */
export type EstateFolder = FileFindings & {
  /** Undefined if estate.yaml is missing or invalid. */
  settings: FolderSettings | undefined;
  /** Keyed by stem. */
  scopes: ReadonlyMap<string, ScopeFiles>;
  records: LocatedRecord[];
};

/** Parses an estate folder, given the contents of its files by path. */
export function* readEstateFolder(
  texts: Iterable<readonly [file: string, text: string]>,
): Steps<EstateFolder> {
  const findings: FileFindings = { problems: [], notes: [] };
  const { problems } = findings;
  const byStem = new Map<string, ParsedFile[]>();
  const unreadable = new Set<string>();
  let settings: FolderSettings | undefined;
  for (const [file, text] of texts) {
    yield;
    const classification = classifyEstateFile(file);
    if (classification.kind === 'wrong') problems.push({ file, reason: classification.reason });
    if (classification.kind === 'wrong' || classification.kind === 'ignored') continue;
    const parsedFile = parseEstateFile(file, text, findings);
    if (classification.kind === 'settings')
      settings =
        parsedFile &&
        runFileCheck(parsedFile, problems, () => decodeTree(zFolderSettings, parsedFile.content));
    else if (parsedFile === undefined) unreadable.add(classification.stem);
    else {
      const files = byStem.get(classification.stem) ?? [];
      byStem.set(classification.stem, files);
      files[classification.isMain ? 'unshift' : 'push'](parsedFile);
    }
  }
  const scopes = new Map<string, ScopeFiles>();
  for (const [stem, files] of byStem) {
    const [first] = files as [ParsedFile];
    const scope = unreadable.has(stem)
      ? undefined
      : runFileCheck(first, problems, () => findScope(stem, first), ['id']);
    if (scope !== undefined) scopes.set(stem, { scope, files });
  }
  const records: LocatedRecord[] = [];
  for (const [stem, scopeFiles] of scopes) {
    yield;
    for (const record of buildRecords(stem, scopeFiles, findings)) records.push(record);
  }
  return { ...findings, settings, scopes, records };
}

export function isScopeMainFile(stem: string, { file }: Pick<ParsedFile, 'file'>): boolean {
  return file === `${stem}.yaml`;
}

function findScope(stem: string, first: ParsedFile): FileScope {
  const hasMain = isScopeMainFile(stem, first);
  const declaredId = hasMain ? first.content.id : undefined;
  if (declaredId !== undefined && typeof declaredId !== 'string')
    throw createRefusal('id: must be a string; put it in quotes');
  if (!hasMain && (hasHashedFileName(stem) || stem.startsWith('collections/')))
    throw createRefusal(`its folder needs the main file ${stem}.yaml`);
  if (declaredId === undefined && hasHashedFileName(stem))
    throw createRefusal('the scope cannot be derived from the file name; add "id"');
  const scope = decodeTree(zFileScope, parseScopePathStem(stem, declaredId));
  if (getScopePathStem(scope) === stem) return scope;
  const pathHint = `the file for ${formatFileScope(scope)} is ${getScopePathStem(scope)}.yaml`;
  if (declaredId !== undefined || stem === 'envs/base') throw createRefusal(pathHint);
  const lowercaseHint =
    stem.toLowerCase() === stem
      ? ''
      : `file names must be lowercase; rename it to ${stem.toLowerCase()}.yaml. Otherwise, `;
  throw createRefusal(`${lowercaseHint}${pathHint}, and it must declare its "id"`);
}

function buildRecords(
  stem: string,
  { scope, files }: ScopeFiles,
  { problems, notes }: FileFindings,
): LocatedRecord[] {
  const records: LocatedRecord[] = [];
  const fileByKey = new Map<string, string>();
  for (const parsedFile of files) {
    const { file, content, findLine } = parsedFile;
    const warn = (path: readonly string[], warnings: readonly string[]) => {
      for (const warning of warnings)
        notes.push({ file, line: findLine(path), reason: `warning: ${warning}` });
    };
    const isMain = isScopeMainFile(stem, parsedFile);
    const knownKeys = [...(isMain ? SCOPE_FIELDS[scope.kind] : []), ...PILLAR_SECTIONS];
    for (const key of orderedKeys(content).filter((candidate) => !knownKeys.includes(candidate))) {
      const reason = `${describeFieldPath([key])} is not one of ${knownKeys.join(', ')}; put pillars under "pillars"`;
      problems.push({ file, line: findLine([key]), reason });
    }
    const scopeRecord =
      parsedFile === files[0]
        ? runFileCheck(parsedFile, problems, () => buildScopeRecord(scope, isMain ? content : {}))
        : undefined;
    if (scopeRecord !== undefined) records.push({ record: scopeRecord, file, findLine: () => undefined });
    if (scopeRecord?.kind === 'collection' && scopeRecord.rule)
      warn(['rule'], getSubnetPatternWarnings(scopeRecord.rule));
    if (knownKeys.includes('schemas')) records.push(...buildSchemaRecords(scope, parsedFile, problems));
    for (const section of PILLAR_SECTIONS) {
      const pillars =
        runFileCheck(parsedFile, problems, () => getPillarSectionEntries(content, section), [section]) ?? [];
      for (const [key, form] of pillars) {
        const path = [section, String(decodeOutlineKey(key))];
        const name = runFileCheck(
          parsedFile,
          problems,
          () => checkPillar(key, form, fileByKey.get(key)),
          path,
        );
        fileByKey.set(key, file);
        if (name === undefined) continue;
        warn(path, getMergeOptionsWarnings({ name, value: form }));
        const record = { kind: 'pillar', scope, name, form, hidden: section === 'hidden' } as const;
        records.push({
          record,
          file,
          findLine: (field = []) =>
            findLine([...path, ...field.map((segment) => String(decodeOutlineKey(segment)))]),
        });
      }
    }
  }
  return records;
}

function buildSchemaRecords(
  scope: FileScope,
  parsedFile: ParsedFile,
  problems: FileFindings['problems'],
): LocatedRecord[] {
  const members =
    runFileCheck(parsedFile, problems, () => getSchemaEntries(scope, parsedFile.content), ['schemas']) ?? [];
  return members.flatMap(([key, definition]) => {
    const path = ['schemas', String(decodeOutlineKey(key))];
    const record = runFileCheck(parsedFile, problems, () => parseSchemaEntry(scope, key, definition), path);
    return record === undefined
      ? []
      : { record, file: parsedFile.file, findLine: () => parsedFile.findLine(path) };
  });
}

/**
 * Returns undefined for an environment, which has no record of its own.
 * @throws ColonnadeError
 */
function buildScopeRecord(scope: FileScope, content: ValueObject): EstateFileRecord | undefined {
  if (scope.kind === 'env') return undefined;
  const declaredFields = orderedEntries(content).filter(
    ([key, value]) => value !== null && key !== 'schemas' && SCOPE_FIELDS[scope.kind].includes(key),
  );
  const defaults = scope.kind === 'minion' ? { collections: [] } : { name: scope.id };
  return decodeTree(
    zEstateFileRecord,
    toOrderedObject([...Object.entries(defaults), ...declaredFields, ...Object.entries(scope)]),
  ) as EstateFileRecord;
}

/** @throws ColonnadeError */
export function getPillarSectionEntries(
  content: ValueObject,
  section: (typeof PILLAR_SECTIONS)[number],
): [string, Value][] {
  const pillars = content[section] ?? null;
  if (pillars === null) return [];
  if (isPlainMapping(pillars)) return orderedEntries(pillars);
  throw createRefusal(`${section}: must be a mapping from names to values`);
}

/**
 * @param definingFile the file that already defines this name, if any
 * @returns the pillar's name
 * @throws ColonnadeError
 */
function checkPillar(key: string, form: Value, definingFile: string | undefined): string {
  const name = decodeOutlineKey(key);
  if (typeof name !== 'string') throw createRefusal(`the name ${name} is a number; put it in quotes`);
  if (definingFile !== undefined)
    throw createRefusal(`${describeFieldPath([], name)} is already defined in ${definingFile}`);
  if (toCanonicalBytes(form).length > LIMITS.valueBytes)
    throw createRefusal(`${describeFieldPath([], name)} is larger than ${LIMITS.valueBytes} bytes`);
  return decodeTree(zPillarName, name);
}

function createRefusal(reason: string): ColonnadeError {
  return new ColonnadeError('unprocessable', reason);
}
