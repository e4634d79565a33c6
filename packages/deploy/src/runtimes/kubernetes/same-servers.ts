// Servers cannot change their number or place under their data: a member that is left alone has no majority, and
// another MongoDB has no estate. `deploy files` never asks the cluster, so `secrets` records each namespace's choice.
import { ColonnadeError } from '@colonnade/contracts';
import type { Installation } from '../../installation.ts';
import { requireOutsidePasswords } from '../../servers/outside-mongodb.ts';

const recordOf = ({ description }: Installation): string => `.servers-${description.kubernetes}`;

const serversOf = ({ description: { size = 'standard', mongodb } }: Installation): string =>
  mongodb === undefined ? size : `${size} with an outside MongoDB`;

/** Replaces the record, which is only safe for a namespace without volumes. */
export const recordServers = (site: Installation): void => site.secrets.put(recordOf(site), serversOf(site));

/** @throws ColonnadeError `misconfigured` if `size` has changed, or `mongodb` was added or removed */
export function requireSameServers(site: Installation): void {
  const { secrets, description } = site;
  const [record, wanted] = [recordOf(site), serversOf(site)];
  // Releases up to 0.5.0 had one size, and kept no record.
  const hasMembers = secrets.has(`mongodb-mongodb-1.mongodb.${description.kubernetes}.svc.key`);
  const found = secrets.find(record) ?? (hasMembers ? 'standard' : wanted);
  if (found !== wanted)
    throw new ColonnadeError(
      'misconfigured',
      `nothing was written: the installation in ${description.kubernetes} is "${found}", and its data would not survive a change to "${wanted}". Undo the change to "size" or "mongodb", make a backup, and restore it into a new namespace with the change. If ${description.kubernetes} has no volumes yet, write "${wanted}" into ${secrets.path(record)} instead`,
    );
  requireOutsidePasswords(site);
  if (!secrets.has(record)) recordServers(site);
}
