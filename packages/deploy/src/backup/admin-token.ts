import { findAdminTokenId } from '../history/revisions.ts';
import type { Installation } from '../installation.ts';
import { isTokenRetiredInBackup } from './estate.ts';

/** A copy of `secrets` may be older than the backup. Its admin token would then lock the operator out of the restore. */
export async function renewReplacedAdminToken(site: Installation, dir: string): Promise<void> {
  const { secrets } = site;
  const id = findAdminTokenId(site);
  // This check must never stop a restore. If the estate is unreadable, loading it reports that.
  if (id === undefined || !(await isTokenRetiredInBackup(dir, id).catch(() => false))) return;
  secrets.remove('admin-token');
  secrets.adminToken();
  site.print(
    `${secrets.path('admin-token')} has a new token, because its old one was revoked before the backup`,
  );
}
