// The folder's record of its deployments. It is kept in `secrets`, so that a safe copy has it too.
import { LAST_BACKUP_FILE } from '../backup/manifest.ts';
import type { Installation } from '../installation.ts';
import { wasDeployedWithoutRecord } from '../migrations.ts';
import { hasRootKey, ROOT_KEY_NAMES } from '../root-key/keys.ts';
import { MAX_REVISIONS, type Revision } from './revisions.ts';

const REVISIONS_FILE = '.revisions';
/**
 * Holds `no` from the start of the first `apply`, and `yes` once the services have run. From the moment that the
 * operator deletes the data until the services run again, it holds `deleted`.
 */
const DEPLOYED_FILE = '.deployed';

export const readKnownRevisionIds = ({ secrets }: Installation): string[] =>
  secrets.find(REVISIONS_FILE)?.match(/\S+/gu) ?? [];

export function recordLatestRevision(site: Installation, revisions: readonly Revision[]): void {
  const ids = new Set([...readKnownRevisionIds(site), ...revisions.slice(-1).map(({ id }) => id)]);
  writeFolderRecord(site, REVISIONS_FILE, [...ids].slice(-MAX_REVISIONS).join('\n'));
}

/** Whether an installation has run with these secrets, and its data wasn't deleted on purpose. */
export function wasDeployed(site: Installation): boolean {
  const { secrets } = site;
  if (!ROOT_KEY_NAMES.some((name) => hasRootKey(site, name))) return false;
  const record = secrets.find(DEPLOYED_FILE);
  if (record === 'deleted') return false;
  if ([LAST_BACKUP_FILE, 'masters'].some(secrets.has)) return true;
  return record === undefined ? wasDeployedWithoutRecord(site) : record === 'yes';
}

export function recordDeployed(site: Installation, isDeployed: boolean): void {
  if (isDeployed || site.secrets.find(DEPLOYED_FILE) !== 'deleted')
    writeFolderRecord(site, DEPLOYED_FILE, isDeployed ? 'yes' : 'no');
}

/** Lets the next `apply` create an empty estate. */
export const recordDataDeleted = (site: Installation): void =>
  writeFolderRecord(site, DEPLOYED_FILE, 'deleted');

export function writeFolderRecord({ secrets }: Installation, file: string, text: string): void {
  try {
    if (secrets.find(file) !== text) secrets.put(file, text);
  } catch (error) {
    // A CI job may mount the folder read-only.
    if (!['EROFS', 'EACCES', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
  }
}
