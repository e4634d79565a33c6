// Servers cannot change their number or place under their data: a member that is left alone has no majority, and
// another MongoDB has no estate. `deploy files` never asks the cluster, so `secrets` records each namespace's choice.
import { ColonnadeError } from '@colonnade/contracts';
import type { Installation } from '../../installation.ts';
import { findUnrecordedServerLayout } from '../../migrations.ts';
import { requireExternalMongodbPasswords } from '../../servers/external-mongodb.ts';

const getLayoutFileName = ({ config }: Installation): string => `.servers-${config.kubernetes}`;

const describeServerLayout = ({ config: { size = 'standard', mongodb } }: Installation): string =>
  mongodb === undefined ? size : `${size} with an outside MongoDB`;

/** Replaces the record, which is only safe for a namespace without volumes. */
export const recordServerLayout = (site: Installation): void =>
  site.secrets.put(getLayoutFileName(site), describeServerLayout(site));

/** @throws ColonnadeError `misconfigured` if `size` has changed, or `mongodb` was added or removed */
export function requireSameServerLayout(site: Installation): void {
  const { secrets, config } = site;
  const layoutFile = getLayoutFileName(site);
  const desired = describeServerLayout(site);
  const current = secrets.find(layoutFile) ?? findUnrecordedServerLayout(site) ?? desired;
  if (current !== desired)
    throw new ColonnadeError(
      'misconfigured',
      `nothing was written: the installation in ${config.kubernetes} is "${current}", and its data would not survive a change to "${desired}". Undo the change to "size" or "mongodb", make a backup, and restore it into a new namespace with the change. If ${config.kubernetes} has no volumes yet, write "${desired}" into ${secrets.path(layoutFile)} instead`,
    );
  requireExternalMongodbPasswords(site);
  if (!secrets.has(layoutFile)) recordServerLayout(site);
}
