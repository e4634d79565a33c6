import { matchesGlob } from '@colonnade/contracts';
import { createKeyLineFinder, isMapping, type Value, type ValueObject } from '@colonnade/value';
import type { FileProblem } from './problem.ts';

/** A top file target and its SLS names, in order. */
export type TopEntry = { match: string; names: readonly string[] } & (
  | { kind: 'root' }
  | { kind: 'minions'; ids: readonly string[] }
  /** `matchesMinion` is undefined if a minion's ID alone can't decide whether the target matches. */
  | { kind: 'collection'; id: string; matchesMinion: ((minion: string) => boolean) | undefined }
);

export type TopOptions = {
  collections?: Readonly<Record<string, string>>;
  environment?: string;
};

export const TOP_FILE = 'top.sls';
/** A literal ID, with no glob or compound syntax. */
const MINION_ID = /^[A-Za-z0-9_.-]+$/u;
const GLOB = /^[A-Za-z0-9_.*?[\]!-]+$/u;

/** Returns a top file's targets in order. Unsupported ones are added to `problems` with their line numbers. */
export function parseTopFile(
  top: ValueObject,
  text: string,
  { collections = {}, environment = 'base' }: TopOptions,
  problems: FileProblem[],
): readonly TopEntry[] {
  const findLine = createKeyLineFinder(text);
  const addProblem = (path: readonly string[], reason: string) => {
    const line = findLine(path);
    problems.push({ file: TOP_FILE, ...(line === undefined ? {} : { line }), reason });
    return [];
  };
  for (const other of Object.keys(top).filter((name) => name !== environment)) {
    addProblem([other], `found another environment, ${JSON.stringify(other)}; import it separately`);
  }
  const targets = top[environment];
  if (!isMapping(targets)) {
    return addProblem([environment], `no targets for the environment ${JSON.stringify(environment)}`);
  }
  for (const target of Object.keys(collections)) {
    if (!Object.hasOwn(targets, target)) addProblem([], `there is no target ${JSON.stringify(target)}`);
  }
  return Object.entries(targets).flatMap(([match, list]) => {
    const result = parseTarget(match, list, collections);
    if (typeof result !== 'string') return [result];
    return addProblem([environment, match], `the target ${JSON.stringify(match)} ${result}`);
  });
}

/** @returns the entry, or a message saying what is wrong with the target */
function parseTarget(
  match: string,
  list: Value,
  collections: Readonly<Record<string, string>>,
): TopEntry | string {
  if (!Array.isArray(list)) return 'has no list of SLS files';
  const names = list.filter((item) => typeof item === 'string');
  const options = list.filter(isMapping);
  if (names.length + options.length < list.length) return 'has an entry in its list that is not an SLS name';
  const unknown = options.flatMap((option) => Object.keys(option)).find((key) => key !== 'match');
  if (unknown !== undefined) return `has the option ${JSON.stringify(unknown)}, which is not supported`;
  const matcher = options.at(-1)?.match ?? 'compound';
  const isPlain = matcher === 'compound' || matcher === 'glob';
  if (Object.hasOwn(collections, match)) {
    const isGlob = isPlain && GLOB.test(match);
    const matchesMinion = isGlob ? (minion: string) => matchesGlob(match, minion) : undefined;
    return { match, names, kind: 'collection', id: collections[match] as string, matchesMinion };
  }
  if (isPlain && match === '*') return { match, names, kind: 'root' };
  const ids = matcher === 'list' ? match.split(',') : [match];
  if ((isPlain || matcher === 'list') && ids.every((id) => MINION_ID.test(id))) {
    return { match, names, kind: 'minions', ids };
  }
  return 'is neither "*" nor a list of minion IDs; map it to a collection';
}
