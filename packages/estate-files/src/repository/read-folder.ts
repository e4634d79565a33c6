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
    const place = placeOfFile(file);
    if (place.kind === 'wrong') problems.push({ file, reason: place.reason });
    if (place.kind === 'wrong' || place.kind === 'ignored') continue;
    const read = readFile(file, text, findings);
    if (place.kind === 'settings')
      settings = read && checked(read, problems, () => decodeTree(zSettings, read.content));
    else if (read === undefined) unreadable.add(place.stem);
    else {
      const files = byStem.get(place.stem) ?? [];
      byStem.set(place.stem, files);
      files[place.isMain ? 'unshift' : 'push'](read);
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
  const records = [...scopes].flatMap(([stem, one]) => recordsOf(stem, one, findings));
  return { ...findings, settings, scopes, records };
}

export function isMainFile(stem: string, { file }: Pick<ReadFile, 'file'>): boolean {
  return file === `${stem}.yaml`;
}

function findScope(stem: string, first: ReadFile): FileScope {
  const hasMain = isMainFile(stem, first);
  const stated = hasMain ? first.content.id : undefined;
  if (stated !== undefined && typeof stated !== 'string')
    throw refuse('id: must be a string; put it in quotes');
  if (!hasMain && (isDerived(stem) || stem.startsWith('collections/')))
    throw refuse(`its folder needs the main file ${stem}.yaml`);
  if (stated === undefined && isDerived(stem))
    throw refuse('the scope cannot be derived from the file name; add "id"');
  const scope = decodeTree(zFileScope, scopeAt(stem, stated));
  if (stemOf(scope) === stem) return scope;
  const proper = `the file for ${nameScope(scope)} is ${stemOf(scope)}.yaml`;
  if (stated !== undefined || stem === 'envs/base') throw refuse(proper);
  const lower =
    stem.toLowerCase() === stem
      ? ''
      : `file names must be lowercase; rename it to ${stem.toLowerCase()}.yaml. Otherwise, `;
  throw refuse(`${lower}${proper}, and it must declare its "id"`);
}

function recordsOf(
  stem: string,
  { scope, files }: ScopeFiles,
  { problems, notes }: Findings,
): PlacedRecord[] {
  const records: PlacedRecord[] = [];
  const holders = new Map<string, string>();
  for (const read of files) {
    const { file, content, lineOf } = read;
    const warn = (path: readonly string[], warnings: readonly string[]) => {
      for (const one of warnings) notes.push({ file, line: lineOf(path), reason: `warning: ${one}` });
    };
    const isMain = isMainFile(stem, read);
    const known = [...(isMain ? FIELDS[scope.kind] : []), ...SECTIONS];
    for (const key of keysOf(content).filter((one) => !known.includes(one))) {
      const reason = `${showPath([key])} is not one of ${known.join(', ')}; put pillars under "pillars"`;
      problems.push({ file, line: lineOf([key]), reason });
    }
    const own =
      read === files[0]
        ? checked(read, problems, () => recordOfScope(scope, isMain ? content : {}))
        : undefined;
    if (own !== undefined) records.push({ record: own, file, line: () => undefined });
    if (own?.kind === 'collection' && own.rule) warn(['rule'], warnAboutRule(own.rule));
    if (known.includes('schemas')) records.push(...schemaRecordsOf(scope, read, problems));
    for (const section of SECTIONS) {
      const pillars = checked(read, problems, () => sectionOf(content, section), [section]) ?? [];
      for (const [key, form] of pillars) {
        const path = [section, String(readKey(key))];
        const name = checked(read, problems, () => checkPillar(key, form, holders.get(key)), path);
        holders.set(key, file);
        if (name === undefined) continue;
        warn(path, warnAboutMergeOptions({ name, value: form }));
        const record = { kind: 'pillar', scope, name, form, hidden: section === 'hidden' } as const;
        records.push({
          record,
          file,
          line: (field = []) => lineOf([...path, ...field.map((one) => String(readKey(one)))]),
        });
      }
    }
  }
  return records;
}

function schemaRecordsOf(scope: FileScope, read: ReadFile, problems: Findings['problems']): PlacedRecord[] {
  const members = checked(read, problems, () => schemasIn(scope, read.content), ['schemas']) ?? [];
  return members.flatMap(([key, written]) => {
    const path = ['schemas', String(readKey(key))];
    const record = checked(read, problems, () => readSchema(scope, key, written), path);
    return record === undefined ? [] : { record, file: read.file, line: () => read.lineOf(path) };
  });
}

/**
 * Returns undefined for an environment, which has no record of its own.
 * @throws ColonnadeError
 */
function recordOfScope(scope: FileScope, content: ValueObject): FileRecord | undefined {
  if (scope.kind === 'env') return undefined;
  const said = entriesOf(content).filter(
    ([key, value]) => value !== null && key !== 'schemas' && FIELDS[scope.kind].includes(key),
  );
  const defaults = scope.kind === 'minion' ? { collections: [] } : { name: scope.id };
  return decodeTree(
    zFileRecord,
    objectOf([...Object.entries(defaults), ...said, ...Object.entries(scope)]),
  ) as FileRecord;
}

/** @throws ColonnadeError */
export function sectionOf(content: ValueObject, section: (typeof SECTIONS)[number]): [string, Value][] {
  const pillars = content[section] ?? null;
  if (pillars === null) return [];
  if (hasKeys(pillars)) return entriesOf(pillars);
  throw refuse(`${section}: must be a mapping from names to values`);
}

/**
 * @param holder the file that already defines this name, if any
 * @returns the pillar's name
 * @throws ColonnadeError
 */
function checkPillar(key: string, form: Value, holder: string | undefined): string {
  const name = readKey(key);
  if (typeof name !== 'string') throw refuse(`the name ${name} is a number; put it in quotes`);
  if (holder !== undefined) throw refuse(`${showPath([], name)} is already defined in ${holder}`);
  if (canonicalBytes(form).length > LIMITS.valueBytes)
    throw refuse(`${showPath([], name)} is larger than ${LIMITS.valueBytes} bytes`);
  return decodeTree(zPillarName, name);
}

function refuse(why: string): ColonnadeError {
  return new ColonnadeError('unprocessable', why);
}
