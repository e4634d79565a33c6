import { matchesGlob } from '@colonnade/contracts';
import type { Value, ValueObject } from '@colonnade/value';
import type { FileProblem, FileWarning } from './problem.ts';
import { mergeValues, readSls } from './read-sls.ts';

export type SlsFiles = ReadonlyMap<string, string>;

/**
 * Assembles a minion's pillar from SLS files, in the same order and with the same repetitions as Salt's
 * `render_pillar`. Each problem is reported once, no matter how often its file is read.
 */
export type SlsRenderer = {
  /** Reads a single file without following its includes. */
  read(file: string): ValueObject | undefined;
  render(names: readonly string[]): ValueObject;
};

/**
 * The SLS files read so far in one rendering, by name. As in Salt, including a file a second time contributes only its
 * own keys.
 */
type VisitedFiles = Map<string, ValueObject>;

export function createSlsRenderer(
  files: SlsFiles,
  problems: FileProblem[],
  notes: FileWarning[],
  secrets: readonly string[],
): SlsRenderer {
  const cache = new Map<string, ValueObject | undefined>();
  const reportedKeys = new Set<string>();
  const report = (...newProblems: FileProblem[]) => {
    for (const problem of newProblems) {
      const key = JSON.stringify(problem);
      if (!reportedKeys.has(key)) problems.push(problem);
      reportedKeys.add(key);
    }
  };
  const readFile = (file: string): ValueObject | undefined => {
    if (cache.has(file)) return cache.get(file);
    const text = files.get(file);
    const result =
      text === undefined ? [{ file, reason: 'is not in the tree' }] : readSls(file, text, notes, secrets);
    if (Array.isArray(result)) report(...result);
    const state = Array.isArray(result) ? undefined : result;
    cache.set(file, state);
    return state;
  };
  const available = listSlsNames(files);
  const expandGlob = (name: string) =>
    GLOB.test(name) ? available.filter((candidate) => matchesGlob(name, candidate)) : [];
  const renderSls = (name: string, parentFile: string, seen: VisitedFiles): ValueObject => {
    const file = findSlsFile(files, name);
    if (file === undefined) {
      report({ file: parentFile, reason: `the SLS ${JSON.stringify(name)} is not in the tree` });
      return createEmptyMapping();
    }
    const { include = [], ...rest } = readFile(file) ?? createEmptyMapping();
    const ownValues = Object.setPrototypeOf(rest, null) as ValueObject;
    seen.set(name, ownValues);
    if (!Array.isArray(include) || include.some((item) => typeof item !== 'string')) {
      report({
        file,
        reason: 'includes with options (key, defaults) are not supported; add those pillars by hand',
      });
      return ownValues;
    }
    let merged: Value = createEmptyMapping();
    for (const included of include.flatMap((item) =>
      resolveInclude(files, name, file, item as string, expandGlob),
    )) {
      merged = mergeValues(merged, seen.get(included) ?? renderSls(included, file, seen));
    }
    return mergeValues(merged, ownValues) as ValueObject;
  };
  return {
    read: readFile,
    render(names) {
      const seen: VisitedFiles = new Map();
      let pillar: Value = createEmptyMapping();
      for (const pattern of new Set(names)) {
        // As in Salt, a file is merged again if a glob matches it again.
        for (const name of withFallback(expandGlob(pattern), pattern))
          pillar = mergeValues(pillar, renderSls(name, 'top.sls', seen));
      }
      return pillar as ValueObject;
    },
  };
}

function createEmptyMapping(): ValueObject {
  return Object.setPrototypeOf({}, null) as ValueObject;
}

/** The characters that make a name a pattern for Salt's `fnmatch`. */
const GLOB = /[*?[]/u;

/** Lists all SLS names in the order in which Salt expands a glob. */
function listSlsNames(files: SlsFiles): readonly string[] {
  const paths = [...files.keys()].filter((path) => path.endsWith('.sls'));
  return [
    ...new Set(paths.map((path) => path.replace(/(?:\/init)?\.sls$/u, '').replaceAll('/', '.'))),
  ].sort();
}

function findSlsFile(files: SlsFiles, name: string): string | undefined {
  const stem = name.replaceAll('.', '/');
  return [`${stem}.sls`, `${stem}/init.sls`].find((path) => files.has(path));
}

/**
 * Resolves an include, which may be a glob. `.x` means `a.x` in `a/b.sls` and `a.b.x` in `a/b/init.sls`. It also
 * includes the top-level `x`, if that exists.
 */
function resolveInclude(
  files: SlsFiles,
  name: string,
  file: string,
  included: string,
  expandGlob: (glob: string) => readonly string[],
): readonly string[] {
  const topLevelName = included.replace(/^\.+/u, '').replaceAll('/', '.');
  if (!included.startsWith('.'))
    return GLOB.test(topLevelName) ? withFallback(expandGlob(topLevelName), topLevelName) : [topLevelName];
  const folder = file.endsWith('/init.sls') ? name : name.split('.').slice(0, -1).join('.');
  const relativeName = folder === '' ? included.slice(1) : `${folder}${included}`;
  if (GLOB.test(topLevelName))
    return withFallback([...expandGlob(topLevelName), ...expandGlob(relativeName)], relativeName);
  return [
    ...new Set(
      findSlsFile(files, topLevelName) === undefined ? [relativeName] : [topLevelName, relativeName],
    ),
  ];
}

function withFallback(matches: readonly string[], name: string): readonly string[] {
  return matches.length > 0 ? matches : [name];
}
