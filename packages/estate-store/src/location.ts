import type { RankInputs } from './migrations/secrets-rank.ts';
import {
  needsMongoMigration,
  openMongoReader,
  openMongoStore,
  readMongoInstallationId,
  readMongoRankInputs,
} from './mongo/on-demand.ts';
import type { MongoOptions } from './mongo/options.ts';
import type { EstateReader, EstateStore } from './port.ts';
import { readSqliteInstallationId, readSqliteRankInputs } from './sqlite/archive.ts';
import { needsSqliteMigration } from './sqlite/migrate.ts';
import { openSqliteReader, openSqliteStore } from './sqlite/store.ts';

/** The location of an existing or future estate. */
export type EstateLocation = { kind: 'sqlite'; path: string } | ({ kind: 'mongodb' } & MongoOptions);

/**
 * Parses `sqlite:///path` or `mongodb://host:port,…/database?options` (also `mongodb+srv://`).
 * @throws Error that names the problem without quoting the input, which might contain a password
 */
export function parseEstateLocation(text: string): EstateLocation {
  if (text.startsWith('sqlite:')) return { kind: 'sqlite', path: parseSqlitePath(text) };
  const [, hosts, database, options = ''] =
    /^(mongodb(?:\+srv)?:\/\/[^/?]+)\/([^/?]+)(\?.*)?$/u.exec(text) ?? [];
  if (hosts === undefined || database === undefined) {
    throw new Error('must be sqlite:///path or mongodb://host:port/database');
  }
  return { kind: 'mongodb', url: `${hosts}/${options}`, database };
}

function parseSqlitePath(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const path = url?.pathname ?? '';
  if (url?.host !== '' || url.search !== '' || url.hash !== '' || path.length < 2 || !path.startsWith('/')) {
    throw new Error('must be sqlite:/// followed by an absolute path');
  }
  return decodeURIComponent(path);
}

/**
 * Whether `openEstateStore` would migrate an existing estate. Changes nothing.
 * @throws ColonnadeError `unavailable` | `misconfigured`
 */
export async function needsMigration(location: EstateLocation): Promise<boolean> {
  return location.kind === 'sqlite' ? needsSqliteMigration(location.path) : needsMongoMigration(location);
}

/**
 * Reads the ID of the installation that an existing estate belongs to, migrated or not. Changes nothing.
 * @throws ColonnadeError `unavailable` | `misconfigured`
 */
export function readStoreInstallationId(location: EstateLocation): Promise<string | undefined> {
  return location.kind === 'sqlite'
    ? readSqliteInstallationId(location.path)
    : readMongoInstallationId(location);
}

/**
 * Reads what `describeRankChanges` needs from an estate of any release. Changes nothing.
 * @throws ColonnadeError `unavailable` | `misconfigured`
 */
export function readRankInputs(location: EstateLocation): Promise<RankInputs> {
  return location.kind === 'sqlite' ? readSqliteRankInputs(location.path) : readMongoRankInputs(location);
}

/**
 * Opens the estate for reading and writing. Pass `newIncarnation` once after a restore from a backup.
 * @throws ColonnadeError `unavailable` | `misconfigured`
 */
export function openEstateStore(
  location: EstateLocation,
  {
    onWarning,
    ...options
  }: {
    newIncarnation?: boolean;
    onMigrate?: (schema: number) => void;
    onWarning?: MongoOptions['onWarning'];
  } = {},
): Promise<EstateStore> {
  return location.kind === 'sqlite'
    ? openSqliteStore({ ...location, ...options })
    : openMongoStore({ ...location, ...options, onWarning });
}

/**
 * Opens the estate read-only. It need not exist yet.
 * @throws ColonnadeError `misconfigured`
 */
export function openEstateReader(
  location: EstateLocation,
  onWarning?: MongoOptions['onWarning'],
): Promise<EstateReader> {
  return location.kind === 'sqlite'
    ? openSqliteReader(location)
    : openMongoReader({ ...location, onWarning });
}
