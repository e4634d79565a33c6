// Lists the files in the encrypted copy of the operator's folder, and compares two versions of it.
import { readdirSync, readFileSync, statSync } from 'node:fs';
import path from 'node:path';
import { HOOKS_DIR_NAME } from '../config/operator-files.ts';
import { writeFolderRecord } from '../history/folder-record.ts';
import { SALT_FILE } from '../history/revisions.ts';
import type { Installation } from '../installation.ts';
import { ROOT_KEY_NAMES } from '../root-key/keys.ts';
import { computeDigest } from '../text.ts';
import type { ArchivedFile } from './tar.ts';

export const CONFIG_FILE = 'colonnade.yaml';
export const COPIED_FOLDERS = ['secrets', 'files', HOOKS_DIR_NAME];
/** The file in `secrets` with the last copy, so that `deploy files` writes the same bytes until the folder changes. */
export const CACHE_FILE = '.folder-copy';
/** The file in `secrets` with the digests of the file versions that this folder has had. */
const SEEN_FILE = '.seen';
const MIN_SEEN_DIGESTS = 1000;

/** The cache, the dates of backups, and the drafts of interrupted writes. */
const OMITTED_PATTERN = /^secrets\/(?:\.folder-copy|last-[\w-]+|.*\.[0-9a-f]{8}\.new)$/u;
/** These files are copied, but differ between operators who are in step. */
const BOOKKEEPING_PATTERN = /^secrets\/\.(?:gitignore|revisions|seen|used|proven-recipients)$/u;

export const isBookkeepingFile = (name: string): boolean => BOOKKEEPING_PATTERN.test(name);

/** Follows symlinks, as `apply` does. */
function readFiles(file: string, name: string): ArchivedFile[] {
  const stats = statSync(file, { throwIfNoEntry: false });
  if (stats?.isDirectory())
    return readdirSync(file)
      .filter((entry) => entry !== '.git' && !entry.startsWith('..'))
      .sort()
      .flatMap((entry) => readFiles(path.join(file, entry), `${name}/${entry}`));
  if (!stats?.isFile() || OMITTED_PATTERN.test(name)) return [];
  return [{ name, bytes: readFileSync(file), isExecutable: (stats.mode & 0o100) !== 0 }];
}

/** Leaves out a plain root key that has been protected, and is only waiting to be deleted. */
export function readFolder({ config, configFile, dir, secrets }: Installation): ArchivedFile[] {
  const leftoverKeys = ROOT_KEY_NAMES.filter(
    (name) => config.root_key !== undefined && secrets.has(`${name}.id`) && secrets.has(`${name}.age`),
  );
  return [
    ...readFiles(configFile, CONFIG_FILE),
    ...COPIED_FOLDERS.flatMap((folder) => readFiles(path.join(dir, folder), folder)),
  ].filter(({ name }) => !leftoverKeys.some((key) => name === `secrets/${key}`));
}

export type FolderDigests = {
  /** Changes whenever the copy has to. */
  digest: string;
  /** For colonnade.yaml, this covers only the settings that all operators share. */
  files: Record<string, string>;
};

export function computeFolderDigests(site: Installation): FolderDigests {
  // No host or pod has the CA's key, so none can guess a short secret from its digest.
  const salt = [site.secrets.find('ca.key'), site.secrets.find(SALT_FILE)];
  const files = Object.fromEntries(
    readFolder(site)
      .filter(({ name }) => !isBookkeepingFile(name))
      .map(({ name, bytes, isExecutable }) => [
        name,
        computeDigest([salt, name, bytes.toString('base64'), isExecutable && !name.startsWith('secrets/')]),
      ]),
  );
  const { ssh: _ssh, release: _release, ...sharedConfig } = site.config;
  return {
    digest: computeDigest(files),
    files: { ...files, [CONFIG_FILE]: computeDigest([salt, sharedConfig]) },
  };
}

/**
 * Remembers these versions of the files.
 * @returns every digest that the folder remembers
 */
export function recordSeenVersions(site: Installation, versions: readonly FolderDigests[]): Set<string> {
  const current = new Set(versions.flatMap(({ files }) => Object.values(files)));
  const earlier = (site.secrets.find(SEEN_FILE)?.split('\n') ?? []).filter((digest) => !current.has(digest));
  const seen = [...earlier.slice(-Math.max(MIN_SEEN_DIGESTS, 2 * current.size)), ...current];
  writeFolderRecord(site, SEEN_FILE, seen.join('\n'));
  return new Set(seen);
}
