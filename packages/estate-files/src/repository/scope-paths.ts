import { hash } from 'node:crypto';
import type { FileScope } from '@colonnade/contracts';
import { SETTINGS_FILE } from './settings.ts';

// Maps scopes to files. Paths are relative to the estate folder and use `/` as the separator.

const MAX_NAME_LENGTH = 100;
const SAFE_NAME = /^[a-z0-9_-](?:[a-z0-9._-]*[a-z0-9_-])?$/u;
const WINDOWS_DEVICE_NAME = /^(?:con|prn|aux|nul|com\d|lpt\d)(?:\.|$)/u;
const DERIVED_NAME = /^[a-z0-9_-]+~[0-9a-f]{8}$/u;

/** Returns the file or folder name for an ID, without `.yaml`. The name is safe on case-insensitive file systems. */
function toFileName(id: string): string {
  const isSafe =
    id.length <= MAX_NAME_LENGTH &&
    SAFE_NAME.test(id) &&
    !id.endsWith('.yaml') &&
    !WINDOWS_DEVICE_NAME.test(id);
  if (isSafe) return id;
  const sanitized = id.toLowerCase().replaceAll(/[^a-z0-9_-]/gu, '_');
  return `${sanitized.slice(0, MAX_NAME_LENGTH)}~${hash('sha256', id).slice(0, 8)}`;
}

/** The path of a scope's main file, without `.yaml`. Additional files go in a folder of the same name. */
export function getScopePathStem(scope: FileScope): string {
  if (scope.kind === 'minion') return `minions/${toFileName(scope.master)}/${toFileName(scope.id)}`;
  if (scope.kind === 'collection') return `collections/${toFileName(scope.id)}`;
  return scope.id === 'base' ? 'base' : `envs/${toFileName(scope.id)}`;
}

/** Returns the `id` that a file must declare, if the ID can't be derived from its path. */
export function getIdToDeclare(scope: FileScope): string | undefined {
  if (!getScopePathStem(scope).includes('~')) return undefined;
  return scope.kind === 'minion' ? `${scope.master}/${scope.id}` : scope.id;
}

/**
 * Returns the scope for a stem, without validating it.
 * @param declaredId the `id` declared in the scope's file
 */
export function parseScopePathStem(stem: string, declaredId?: string): FileScope {
  const [top = '', ...names] = stem.split('/');
  const id = declaredId ?? names.join('/');
  if (top === 'base') return { kind: 'env', id: declaredId ?? top };
  if (top !== 'minions') return { kind: top === 'envs' ? 'env' : 'collection', id };
  const [master = '', ...rest] = id.split('/');
  return { kind: 'minion', master, id: rest.join('/') };
}

export function hasHashedFileName(stem: string): boolean {
  return stem.split('/').some((name) => DERIVED_NAME.test(name));
}

export type FileClassification =
  | { kind: 'settings' }
  | { kind: 'ignored' }
  | { kind: 'scope'; stem: string; isMain: boolean }
  | { kind: 'wrong'; reason: string };

/** The number of path segments in a stem, keyed by the first segment. */
const STEM_DEPTHS: ReadonlyMap<string, number> = new Map([
  ['base', 1],
  ['envs', 2],
  ['collections', 2],
  ['minions', 3],
]);
const YAML_EXTENSION = /\.(?:ya?ml|sls)$/iu;
/** Stray files that editors, merges and people leave in the folder. */
const STRAY_FILE =
  /^(?:readme|codeowners|licen[cs]e|thumbs\.db$|desktop\.ini$)|(?:\.(?:md|orig|rej|bak)|~|#)$/iu;
const LAYOUT = 'estate.yaml, base.yaml, envs/NAME.yaml, collections/ID.yaml and minions/MASTER/ID.yaml';

/**
 * Classifies a file by its path. Anything that looks like a scope file is never ignored, because an apply would then
 * delete its pillars.
 */
export function classifyEstateFile(path: string): FileClassification {
  if (path === SETTINGS_FILE) return { kind: 'settings' };
  const names = path.split('/');
  const fileName = names.at(-1) ?? '';
  const top = (names.length === 1 ? fileName.split('.')[0] : names[0]) ?? '';
  const isAmongScopes = STEM_DEPTHS.has(top.toLowerCase());
  if (names.some((name) => name.startsWith('.'))) return { kind: 'ignored' };
  if (!YAML_EXTENSION.test(fileName) && (!isAmongScopes || STRAY_FILE.test(fileName)))
    return { kind: 'ignored' };
  const reject = (reason: string) => ({ kind: 'wrong', reason }) as const;
  if (!fileName.endsWith('.yaml')) return reject('its name must end in .yaml');
  const depth = STEM_DEPTHS.get(top);
  const segments = path.slice(0, -'.yaml'.length).split('/');
  if (depth === undefined || segments.length < depth || (top === 'base' && segments[0] !== top))
    return reject(`this path does not belong to any scope; the layout is ${LAYOUT}`);
  return { kind: 'scope', stem: segments.slice(0, depth).join('/'), isMain: segments.length === depth };
}
