import { matchesGlob } from '@colonnade/contracts';
import type { Value, ValueObject } from '@colonnade/value';
import type { Note, Problem } from './problem.ts';
import { mergeValues, readSls } from './read-sls.ts';

export type Files = ReadonlyMap<string, string>;

/**
 * Assembles a minion's pillar from SLS files, in the same order and with the same repetitions as Salt's
 * `render_pillar`. Each problem is reported once, no matter how often its file is read.
 */
export type Renderer = {
  /** Reads a single file without following its includes. */
  read(file: string): ValueObject | undefined;
  render(names: readonly string[]): ValueObject;
};

/**
 * The SLS files read so far in one rendering, by name. As in Salt, including a file a second time contributes only its
 * own keys.
 */
type Seen = Map<string, ValueObject>;

export function createRenderer(
  files: Files,
  problems: Problem[],
  notes: Note[],
  secrets: readonly string[],
): Renderer {
  const read = new Map<string, ValueObject | undefined>();
  const told = new Set<string>();
  const tell = (...found: Problem[]) => {
    for (const problem of found) {
      const key = JSON.stringify(problem);
      if (!told.has(key)) problems.push(problem);
      told.add(key);
    }
  };
  const readFile = (file: string): ValueObject | undefined => {
    if (read.has(file)) return read.get(file);
    const text = files.get(file);
    const found =
      text === undefined ? [{ file, reason: 'is not in the tree' }] : readSls(file, text, notes, secrets);
    if (Array.isArray(found)) tell(...found);
    const state = Array.isArray(found) ? undefined : found;
    read.set(file, state);
    return state;
  };
  const available = namesOf(files);
  const fitting = (name: string) =>
    GLOB.test(name) ? available.filter((one) => matchesGlob(name, one)) : [];
  const renderOne = (name: string, from: string, seen: Seen): ValueObject => {
    const file = fileOf(files, name);
    if (file === undefined) {
      tell({ file: from, reason: `the SLS ${JSON.stringify(name)} is not in the tree` });
      return none();
    }
    const { include = [], ...rest } = readFile(file) ?? none();
    const own = Object.setPrototypeOf(rest, null) as ValueObject;
    seen.set(name, own);
    if (!Array.isArray(include) || include.some((item) => typeof item !== 'string')) {
      tell({
        file,
        reason: 'includes with options (key, defaults) are not supported; add those pillars by hand',
      });
      return own;
    }
    let merged: Value = none();
    for (const included of include.flatMap((item) =>
      includedBy(files, name, file, item as string, fitting),
    )) {
      merged = mergeValues(merged, seen.get(included) ?? renderOne(included, file, seen));
    }
    return mergeValues(merged, own) as ValueObject;
  };
  return {
    read: readFile,
    render(names) {
      const seen: Seen = new Map();
      let pillar: Value = none();
      for (const wanted of new Set(names)) {
        // As in Salt, a file is merged again if a glob matches it again.
        for (const name of orItself(fitting(wanted), wanted))
          pillar = mergeValues(pillar, renderOne(name, 'top.sls', seen));
      }
      return pillar as ValueObject;
    },
  };
}

function none(): ValueObject {
  return Object.setPrototypeOf({}, null) as ValueObject;
}

/** The characters that make a name a pattern for Salt's `fnmatch`. */
const GLOB = /[*?[]/u;

/** Lists all SLS names in the order in which Salt expands a glob. */
function namesOf(files: Files): readonly string[] {
  const paths = [...files.keys()].filter((path) => path.endsWith('.sls'));
  return [
    ...new Set(paths.map((path) => path.replace(/(?:\/init)?\.sls$/u, '').replaceAll('/', '.'))),
  ].sort();
}

function fileOf(files: Files, name: string): string | undefined {
  const stem = name.replaceAll('.', '/');
  return [`${stem}.sls`, `${stem}/init.sls`].find((path) => files.has(path));
}

/**
 * Resolves an include, which may be a glob. `.x` means `a.x` in `a/b.sls` and `a.b.x` in `a/b/init.sls`. It also
 * includes the top-level `x`, if that exists.
 */
function includedBy(
  files: Files,
  name: string,
  file: string,
  included: string,
  fitting: (glob: string) => readonly string[],
): readonly string[] {
  const plain = included.replace(/^\.+/u, '').replaceAll('/', '.');
  if (!included.startsWith('.')) return GLOB.test(plain) ? orItself(fitting(plain), plain) : [plain];
  const folder = file.endsWith('/init.sls') ? name : name.split('.').slice(0, -1).join('.');
  const near = folder === '' ? included.slice(1) : `${folder}${included}`;
  if (GLOB.test(plain)) return orItself([...fitting(plain), ...fitting(near)], near);
  return [...new Set(fileOf(files, plain) === undefined ? [near] : [plain, near])];
}

function orItself(found: readonly string[], name: string): readonly string[] {
  return found.length > 0 ? found : [name];
}
