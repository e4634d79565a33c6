import { hash } from 'node:crypto';
import { ColonnadeError, decodeTree } from '@colonnade/contracts';
import { createKeyFinder, objectOf, ValueError, type ValueObject, valueFromSaltYaml } from '@colonnade/value';
import { readDefaultNames } from './default-names.ts';
import { readDefinition, withoutVersion, zTechniqueFile } from './definitions.ts';

/** A repository's files, by path. `link` marks a symbolic link or a submodule. */
export type RepositoryFiles = ReadonlyMap<string, Buffer | 'link'>;

/** A technique in a repository. `value` is its pillar, which can be loaded only if `faults` is empty. */
export type LibraryEntry = { id: string; path: string; value: ValueObject; faults: string[] };

const DEFAULT_NAMES = 'techniques/default-directive-names.conf';
const DESCRIPTION = 'technique.yaml';

/**
 * Reads every technique under `techniques/CATEGORY/ID/VERSION`, sorted by path. Each fault names its file and, if
 * known, its line.
 */
export function readLibrary(files: RepositoryFiles): LibraryEntry[] {
  const names = files.get(DEFAULT_NAMES);
  const defaults = readDefaultNames(typeof names === 'object' ? names : new Uint8Array());
  const entries = findFolders([...files.keys()]).map((path) => readEntry(path, files, defaults));
  for (const entry of entries) {
    const twin = entries.find((other) => other !== entry && other.id === entry.id);
    if (twin !== undefined) entry.faults.push(`${entry.path}: ${twin.path} has the same id and version`);
  }
  return entries;
}

/** Finds the folders that contain a technique.yaml or init.sls. Nested folders belong to the outer technique. */
function findFolders(paths: readonly string[]): string[] {
  const marked = paths.flatMap(
    (file) => /^(techniques\/.+)\/(?:technique\.ya?ml|init\.sls)$/iu.exec(file)?.[1] ?? [],
  );
  const folders = [...new Set(marked)].sort();
  return folders.filter((folder) => !folders.some((outer) => folder.startsWith(`${outer}/`)));
}

function readEntry(path: string, all: RepositoryFiles, defaults: ReadonlyMap<string, string>): LibraryEntry {
  const id = path.split('/').slice(-2).join('/');
  const faults: string[] = [];
  const own = new Map<string, Buffer>();
  for (const [file, content] of all) {
    if (!file.startsWith(`${path}/`)) continue;
    if (content === 'link') faults.push(`${file}: is a link or a submodule; replace it with the actual file`);
    else own.set(file.slice(path.length + 1), content);
  }
  faults.push(...faultsOfFolder(path, own));
  const fields = readDescription(`${path}/${DESCRIPTION}`, own.get(DESCRIPTION));
  if (typeof fields === 'string') return { id, path, value: {}, faults: [fields, ...faults] };
  own.delete(DESCRIPTION);
  const hashes = [...own].map(([file, content]) => [file, hash('sha256', content)] as const);
  const files = objectOf(hashes.sort(([a], [b]) => (a < b ? -1 : 1)));
  const name = defaults.get(id) ?? defaults.get(withoutVersion(id));
  const value = { ...fields, ...(name === undefined ? {} : { default_name: name }), path, files };
  const found = readDefinition(`technique/${id}`, value);
  if (typeof found === 'string') faults.push(`${path}: ${found}`);
  return { id, path, value, faults };
}

function* faultsOfFolder(path: string, own: ReadonlyMap<string, Buffer>): Generator<string> {
  if (path.split('/').length < 4) yield `${path}: move it to techniques/CATEGORY/ID/VERSION`;
  const has = (folder: string) => [...own.keys()].some((file) => file.startsWith(folder));
  if (has('resource/') && has('resources/')) yield `${path}: has both resource/ and resources/; keep one`;
  // All of a minion's techniques are combined into one SLS file, which these lines would break.
  const lines = own.get('init.sls')?.toString().split('\n') ?? [];
  for (const [at, line] of lines.entries()) {
    const where = `${path}/init.sls:${at + 1}`;
    if (line.startsWith('\ufeff')) yield `${where}: save the file without a byte order mark`;
    const [found] =
      /^(?:(?:include|extend|exclude):|---|\.\.\.)(?=\s|$)|^#!(?!jinja *\| *yaml)/u.exec(line) ?? [];
    if (found !== undefined)
      yield `${where}: a technique cannot have "${found}"; it shares one SLS file with the others`;
  }
}

/** Returns the fields of a technique.yaml, or an error message. */
function readDescription(file: string, content: Buffer | undefined): ValueObject | string {
  if (content === undefined) return `${file}: is missing`;
  // Salt never reads this file, so a byte order mark does no harm.
  const yaml = content.subarray(content.indexOf('\ufeff') === 0 ? 3 : 0);
  try {
    const fields = valueFromSaltYaml(yaml) ?? {};
    decodeTree(zTechniqueFile, fields);
    return fields as ValueObject;
  } catch (thrown) {
    if (thrown instanceof ValueError) return `${file}: ${thrown.message}`;
    if (!(thrown instanceof ColonnadeError)) throw thrown;
    const line = thrown.field && createKeyFinder(yaml.toString())([thrown.field]);
    return `${file}:${line ?? 1}: ${thrown.message}`;
  }
}
