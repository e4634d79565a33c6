import { hash } from 'node:crypto';
import type { FileScope } from '@colonnade/contracts';
import { SETTINGS_FILE } from './settings.ts';

// Which file holds which scope. Paths are relative to the estate's folder, with `/`.

const LONGEST_NAME = 100;
const OWN_NAME = /^[a-z0-9_-](?:[a-z0-9._-]*[a-z0-9_-])?$/u;
const DEVICE_OF_WINDOWS = /^(?:con|prn|aux|nul|com\d|lpt\d)(?:\.|$)/u;
const DERIVED_NAME = /^[a-z0-9_-]+~[0-9a-f]{8}$/u;

/** The name of an id's file or folder, without `.yaml`. It is the same on file systems that ignore letter case. */
function nameOf(id: string): string {
  const isOwn =
    id.length <= LONGEST_NAME && OWN_NAME.test(id) && !id.endsWith('.yaml') && !DEVICE_OF_WINDOWS.test(id);
  if (isOwn) return id;
  const plain = id.toLowerCase().replaceAll(/[^a-z0-9_-]/gu, '_');
  return `${plain.slice(0, LONGEST_NAME)}~${hash('sha256', id).slice(0, 8)}`;
}

/** The path of a scope's file without `.yaml`. A folder of that name holds further files. */
export function stemOf(scope: FileScope): string {
  if (scope.kind === 'minion') return `minions/${nameOf(scope.master)}/${nameOf(scope.id)}`;
  if (scope.kind === 'collection') return `collections/${nameOf(scope.id)}`;
  return scope.id === 'base' ? 'base' : `envs/${nameOf(scope.id)}`;
}

/** What a file must say as `id`, because its path does not. */
export function statedIdOf(scope: FileScope): string | undefined {
  if (!stemOf(scope).includes('~')) return undefined;
  return scope.kind === 'minion' ? `${scope.master}/${scope.id}` : scope.id;
}

/**
 * The scope of a stem. It is not checked.
 * @param stated the `id` in its file
 */
export function scopeAt(stem: string, stated?: string): FileScope {
  const [top = '', ...names] = stem.split('/');
  const id = stated ?? names.join('/');
  if (top === 'base') return { kind: 'env', id: stated ?? top };
  if (top !== 'minions') return { kind: top === 'envs' ? 'env' : 'collection', id };
  const [master = '', ...rest] = id.split('/');
  return { kind: 'minion', master, id: rest.join('/') };
}

export function isDerived(stem: string): boolean {
  return stem.split('/').some((name) => DERIVED_NAME.test(name));
}

export type FilePlace =
  | { kind: 'settings' }
  | { kind: 'ignored' }
  | { kind: 'scope'; stem: string; isMain: boolean }
  | { kind: 'wrong'; reason: string };

/** How many names of a path make the stem, by the first of them. */
const STEM_NAMES: ReadonlyMap<string, number> = new Map([
  ['base', 1],
  ['envs', 2],
  ['collections', 2],
  ['minions', 3],
]);
const LIKE_YAML = /\.(?:ya?ml|sls)$/iu;
/** What editors, merges and people leave beside the files. */
const HARMLESS =
  /^(?:readme|codeowners|licen[cs]e|thumbs\.db$|desktop\.ini$)|(?:\.(?:md|orig|rej|bak)|~|#)$/iu;
const LAYOUT = 'estate.yaml, base.yaml, envs/NAME.yaml, collections/ID.yaml and minions/MASTER/ID.yaml';

/** What a file is. One that looks like a scope's file is never ignored, because the apply would delete its pillars. */
export function placeOfFile(path: string): FilePlace {
  if (path === SETTINGS_FILE) return { kind: 'settings' };
  const names = path.split('/');
  const last = names.at(-1) ?? '';
  const top = (names.length === 1 ? last.split('.')[0] : names[0]) ?? '';
  const isAmongScopes = STEM_NAMES.has(top.toLowerCase());
  if (names.some((name) => name.startsWith('.'))) return { kind: 'ignored' };
  if (!LIKE_YAML.test(last) && (!isAmongScopes || HARMLESS.test(last))) return { kind: 'ignored' };
  const wrong = (reason: string) => ({ kind: 'wrong', reason }) as const;
  if (!last.endsWith('.yaml')) return wrong('its name must end in .yaml');
  const depth = STEM_NAMES.get(top);
  const bare = path.slice(0, -'.yaml'.length).split('/');
  if (depth === undefined || bare.length < depth || (top === 'base' && bare[0] !== top))
    return wrong(`no scope has such a file; a folder has ${LAYOUT}`);
  return { kind: 'scope', stem: bare.slice(0, depth).join('/'), isMain: bare.length === depth };
}
