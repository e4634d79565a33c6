// A master's Redis password, and the line of users.acl that lets it in.
import { randomBytes } from 'node:crypto';
import { buildMasterAclRules, masterRedisUser } from '@colonnade/contracts';
import type { SecretsFolder } from './secrets.ts';

/** Returns the master that a file in `secrets` belongs to, if it is one of those two. */
export const findMasterOfPasswordFile = (name: string): string | undefined =>
  /^masters\/(\w[\w.-]*)\/(?:redis-password|users\.acl)$/u.exec(name)?.[1];

/**
 * Writes a master's users.acl, and its password if that is missing.
 * @param keptHashes those of earlier passwords that still work
 */
export function writeMasterUser(
  secrets: SecretsFolder,
  id: string,
  keptHashes: readonly string[] = [],
): void {
  const password = secrets.find(`masters/${id}/redis-password`) ?? randomBytes(32).toString('base64url');
  const rules = new Set([...buildMasterAclRules(id, password), ...keptHashes]);
  secrets.put(`masters/${id}/users.acl`, `user ${masterRedisUser(id)} ${[...rules].join(' ')}`);
  secrets.put(`masters/${id}/redis-password`, password);
}

/** @param renewed the files in `secrets` that were regenerated */
export function adviseOnRenewedMasterPasswords(renewed: readonly string[]): string[] {
  return renewed
    .filter((name) => name.endsWith('/redis-password'))
    .flatMap((name) => findMasterOfPasswordFile(name) ?? [])
    .map(
      (id) =>
        `The master ${id} gets no pillars until it has its new Redis password. Run "colonnade deploy master ${id} --installer FILE", and run that file on its hosts.`,
    );
}
