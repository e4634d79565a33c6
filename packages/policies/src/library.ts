import { hash } from 'node:crypto';
import { ColonnadeError, decodeTree } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import {
  createKeyLineFinder,
  toOrderedObject,
  ValueError,
  type ValueObject,
  valueFromSaltYaml,
} from '@colonnade/value';
import { parseDefaultDirectiveNames } from './default-names.ts';
import { parsePolicyDefinition, stripTechniqueVersion, zTechniqueFile } from './definitions.ts';

/** A repository's files, by path. `link` marks a symbolic link or a submodule. */
export type RepositoryFiles = ReadonlyMap<string, Buffer | 'link'>;

/** A technique in a repository. `value` is its pillar, which can be loaded only if `faults` is empty. */
export type TechniqueLibraryEntry = { id: string; path: string; value: ValueObject; faults: string[] };

const DEFAULT_NAMES_FILE = 'techniques/default-directive-names.conf';
const TECHNIQUE_FILE = 'technique.yaml';

/**
 * Reads every technique under `techniques/CATEGORY/ID/VERSION`, sorted by path. Each fault names its file and, if
 * known, its line.
 */
export function readTechniqueLibrary(files: RepositoryFiles): TechniqueLibraryEntry[] {
  const names = files.get(DEFAULT_NAMES_FILE);
  const defaults = parseDefaultDirectiveNames(
    typeof names === 'object' ? decodeTextFile(names, DEFAULT_NAMES_FILE) : '',
  );
  const entries = findFolders([...files.keys()]).map((path) => readEntry(path, files, defaults));
  for (const entry of entries) {
    const duplicate = entries.find((other) => other !== entry && other.id === entry.id);
    if (duplicate !== undefined)
      entry.faults.push(`${entry.path}: ${duplicate.path} has the same id and version`);
  }
  return entries;
}

/** Finds the folders that contain a technique.yaml or init.sls. Nested folders belong to the outer technique. */
function findFolders(paths: readonly string[]): string[] {
  const candidates = paths.flatMap(
    (file) => /^(techniques\/.+)\/(?:technique\.ya?ml|init\.sls)$/iu.exec(file)?.[1] ?? [],
  );
  const folders = [...new Set(candidates)].sort();
  return folders.filter((folder) => !folders.some((outer) => folder.startsWith(`${outer}/`)));
}

function readEntry(
  path: string,
  repositoryFiles: RepositoryFiles,
  defaults: ReadonlyMap<string, string>,
): TechniqueLibraryEntry {
  const id = path.split('/').slice(-2).join('/');
  const problems: string[] = [];
  const folderFiles = new Map<string, Buffer>();
  for (const [file, content] of repositoryFiles) {
    if (!file.startsWith(`${path}/`)) continue;
    if (content === 'link')
      problems.push(`${file}: is a link or a submodule; replace it with the actual file`);
    else folderFiles.set(file.slice(path.length + 1), content);
  }
  problems.push(...findFolderProblems(path, folderFiles));
  const fields = parseTechniqueFile(`${path}/${TECHNIQUE_FILE}`, folderFiles.get(TECHNIQUE_FILE));
  if (typeof fields === 'string') return { id, path, value: {}, faults: [fields, ...problems] };
  folderFiles.delete(TECHNIQUE_FILE);
  const hashes = [...folderFiles].map(([file, content]) => [file, hash('sha256', content)] as const);
  const files = toOrderedObject(hashes.sort(([a], [b]) => (a < b ? -1 : 1)));
  const name = defaults.get(id) ?? defaults.get(stripTechniqueVersion(id));
  const value = { ...fields, ...(name === undefined ? {} : { default_name: name }), path, files };
  const definition = parsePolicyDefinition(`technique/${id}`, value);
  if (typeof definition === 'string') problems.push(`${path}: ${definition}`);
  return { id, path, value, faults: problems };
}

function* findFolderProblems(path: string, folderFiles: ReadonlyMap<string, Buffer>): Generator<string> {
  if (path.split('/').length < 4) yield `${path}: move it to techniques/CATEGORY/ID/VERSION`;
  const hasFolder = (folder: string) => [...folderFiles.keys()].some((file) => file.startsWith(folder));
  if (hasFolder('resource/') && hasFolder('resources/'))
    yield `${path}: has both resource/ and resources/; keep one`;
  // All of a minion's techniques are combined into one SLS file, which these lines would break.
  const lines = folderFiles.get('init.sls')?.toString().split('\n') ?? [];
  for (const [index, line] of lines.entries()) {
    const location = `${path}/init.sls:${index + 1}`;
    if (line.startsWith('\ufeff')) yield `${location}: save the file without a byte order mark`;
    const [forbidden] =
      /^(?:(?:include|extend|exclude):|---|\.\.\.)(?=\s|$)|^#!(?!jinja *\| *yaml)/u.exec(line) ?? [];
    if (forbidden !== undefined)
      yield `${location}: a technique cannot have "${forbidden}"; it shares one SLS file with the others`;
  }
}

/** Returns the fields of a technique.yaml, or an error message. */
function parseTechniqueFile(file: string, content: Buffer | undefined): ValueObject | string {
  if (content === undefined) return `${file}: is missing`;
  let yaml = '';
  try {
    yaml = decodeTextFile(content, 'it');
    const fields = valueFromSaltYaml(yaml) ?? {};
    decodeTree(zTechniqueFile, fields);
    return fields as ValueObject;
  } catch (error) {
    if (error instanceof ValueError) return `${file}: ${error.message}`;
    if (!(error instanceof ColonnadeError)) throw error;
    const line = error.field && createKeyLineFinder(yaml)([error.field]);
    return `${file}:${line ?? 1}: ${error.message}`;
  }
}
