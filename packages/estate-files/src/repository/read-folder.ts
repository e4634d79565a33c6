import {
  ColonnadeError,
  decodeTree,
  type FileRecord,
  type FileScope,
  LIMITS,
  nameScope,
  warnAboutMergeOptions,
  warnAboutRule,
  zFileRecord,
  zFileScope,
  zPillarName,
} from '@colonnade/contracts';
import { canonicalBytes, entriesOf, keysOf, objectOf, type Value, type ValueObject } from '@colonnade/value';
import { readKey, showPath } from '@colonnade/value/outline';
import { hasKeys } from '../read-sls.ts';
import { isDerived, placeOfFile, scopeAt, stemOf } from './places.ts';
import { checked, type Findings, type ReadFile, readFile } from './read-file.ts';
import { readSchema, schemasIn } from './schemas.ts';
import { type Settings, zSettings } from './settings.ts';

export const SECTIONS = ['pillars', 'hidden'] as const;

/** The fields that a scope's main file may have in addition to its pillars. */
export const FIELDS: Readonly<Record<FileScope['kind'], readonly string[]>> = {
  env: ['id', 'schemas'],
  collection: ['id', 'name', 'parent', 'rule', 'schemas'],
  minion: ['id', 'collections'],
};

/** A record and its location in the folder. For a pillar, `line` can also locate a field. */
export type PlacedRecord = {
  record: FileRecord;
  file: string;
  line(field?: readonly string[]): number | undefined;
};

/** The files of one scope. The main file, if there is one, comes first. */
export type ScopeFiles = { scope: FileScope; files: ReadFile[] };

/** If there are problems, the records are incomplete and must not be sent. */
export type EstateFolder = Findings & {
  /** Undefined if estate.yaml is missing or invalid. */
  settings: Settings | undefined;
  /** Keyed by stem. */
  scopes: ReadonlyMap<string, ScopeFiles>;
  records: PlacedRecord[];
};

/** Parses an estate folder, given the contents of its files by path. */
export function readEstateFolder(texts: ReadonlyMap<string, string>): EstateFolder {
  const findings: Findings = { problems: [], notes: [] };
  const { problems } = findings;
  const byStem = new Map<string, ReadFile[]>();
  const unreadable = new Set<string>();
  let settings: Settings | undefined;
  for (const [file, text] of texts) {
    const classification = placeOfFile(file);
    if (classification.kind === 'wrong') problems.push({ file, reason: classification.reason });
    if (classification.kind === 'wrong' || classification.kind === 'ignored') continue;
    const parsedFile = readFile(file, text, findings);
    if (classification.kind === 'settings')
      settings = parsedFile && checked(parsedFile, problems, () => decodeTree(zSettings, parsedFile.content));
    else if (parsedFile === undefined) unreadable.add(classification.stem);
    else {
      const files = byStem.get(classification.stem) ?? [];
      byStem.set(classification.stem, files);
      files[classification.isMain ? 'unshift' : 'push'](parsedFile);
    }
  }
  const scopes = new Map<string, ScopeFiles>();
  for (const [stem, files] of byStem) {
    const [first] = files as [ReadFile];
    const scope = unreadable.has(stem)
      ? undefined
      : checked(first, problems, () => findScope(stem, first), ['id']);
    if (scope !== undefined) scopes.set(stem, { scope, files });
  }
  const records = [...scopes].flatMap(([stem, scopeFiles]) => buildRecords(stem, scopeFiles, findings));
  return { ...findings, settings, scopes, records };
}

export function isMainFile(stem: string, { file }: Pick<ReadFile, 'file'>): boolean {
  return file === `${stem}.yaml`;
}

function findScope(stem: string, first: ReadFile): FileScope {
  const hasMain = isMainFile(stem, first);
  const declaredId = hasMain ? first.content.id : undefined;
  if (declaredId !== undefined && typeof declaredId !== 'string')
    throw createRefusal('id: must be a string; put it in quotes');
  if (!hasMain && (isDerived(stem) || stem.startsWith('collections/')))
    throw createRefusal(`its folder needs the main file ${stem}.yaml`);
  if (declaredId === undefined && isDerived(stem))
    throw createRefusal('the scope cannot be derived from the file name; add "id"');
  const scope = decodeTree(zFileScope, scopeAt(stem, declaredId));
  if (stemOf(scope) === stem) return scope;
  const pathHint = `the file for ${nameScope(scope)} is ${stemOf(scope)}.yaml`;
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
  { problems, notes }: Findings,
): PlacedRecord[] {
  const records: PlacedRecord[] = [];
  const fileByKey = new Map<string, string>();
  for (const parsedFile of files) {
    const { file, content, lineOf } = parsedFile;
    const warn = (path: readonly string[], warnings: readonly string[]) => {
      for (const warning of warnings) notes.push({ file, line: lineOf(path), reason: `warning: ${warning}` });
    };
    const isMain = isMainFile(stem, parsedFile);
    const knownKeys = [...(isMain ? FIELDS[scope.kind] : []), ...SECTIONS];
    for (const key of keysOf(content).filter((candidate) => !knownKeys.includes(candidate))) {
      const reason = `${showPath([key])} is not one of ${knownKeys.join(', ')}; put pillars under "pillars"`;
      problems.push({ file, line: lineOf([key]), reason });
    }
    const scopeRecord =
      parsedFile === files[0]
        ? checked(parsedFile, problems, () => buildScopeRecord(scope, isMain ? content : {}))
        : undefined;
    if (scopeRecord !== undefined) records.push({ record: scopeRecord, file, line: () => undefined });
    if (scopeRecord?.kind === 'collection' && scopeRecord.rule)
      warn(['rule'], warnAboutRule(scopeRecord.rule));
    if (knownKeys.includes('schemas')) records.push(...buildSchemaRecords(scope, parsedFile, problems));
    for (const section of SECTIONS) {
      const pillars = checked(parsedFile, problems, () => sectionOf(content, section), [section]) ?? [];
      for (const [key, form] of pillars) {
        const path = [section, String(readKey(key))];
        const name = checked(parsedFile, problems, () => checkPillar(key, form, fileByKey.get(key)), path);
        fileByKey.set(key, file);
        if (name === undefined) continue;
        warn(path, warnAboutMergeOptions({ name, value: form }));
        const record = { kind: 'pillar', scope, name, form, hidden: section === 'hidden' } as const;
        records.push({
          record,
          file,
          line: (field = []) => lineOf([...path, ...field.map((segment) => String(readKey(segment)))]),
        });
      }
    }
  }
  return records;
}

function buildSchemaRecords(
  scope: FileScope,
  parsedFile: ReadFile,
  problems: Findings['problems'],
): PlacedRecord[] {
  const members =
    checked(parsedFile, problems, () => schemasIn(scope, parsedFile.content), ['schemas']) ?? [];
  return members.flatMap(([key, definition]) => {
    const path = ['schemas', String(readKey(key))];
    const record = checked(parsedFile, problems, () => readSchema(scope, key, definition), path);
    return record === undefined ? [] : { record, file: parsedFile.file, line: () => parsedFile.lineOf(path) };
  });
}

/**
 * Returns undefined for an environment, which has no record of its own.
 * @throws ColonnadeError
 */
function buildScopeRecord(scope: FileScope, content: ValueObject): FileRecord | undefined {
  if (scope.kind === 'env') return undefined;
  const declaredFields = entriesOf(content).filter(
    ([key, value]) => value !== null && key !== 'schemas' && FIELDS[scope.kind].includes(key),
  );
  const defaults = scope.kind === 'minion' ? { collections: [] } : { name: scope.id };
  return decodeTree(
    zFileRecord,
    objectOf([...Object.entries(defaults), ...declaredFields, ...Object.entries(scope)]),
  ) as FileRecord;
}

/** @throws ColonnadeError */
export function sectionOf(content: ValueObject, section: (typeof SECTIONS)[number]): [string, Value][] {
  const pillars = content[section] ?? null;
  if (pillars === null) return [];
  if (hasKeys(pillars)) return entriesOf(pillars);
  throw createRefusal(`${section}: must be a mapping from names to values`);
}

/**
 * @param definingFile the file that already defines this name, if any
 * @returns the pillar's name
 * @throws ColonnadeError
 */
function checkPillar(key: string, form: Value, definingFile: string | undefined): string {
  const name = readKey(key);
  if (typeof name !== 'string') throw createRefusal(`the name ${name} is a number; put it in quotes`);
  if (definingFile !== undefined)
    throw createRefusal(`${showPath([], name)} is already defined in ${definingFile}`);
  if (canonicalBytes(form).length > LIMITS.valueBytes)
    throw createRefusal(`${showPath([], name)} is larger than ${LIMITS.valueBytes} bytes`);
  return decodeTree(zPillarName, name);
}

function createRefusal(reason: string): ColonnadeError {
  return new ColonnadeError('unprocessable', reason);
}
