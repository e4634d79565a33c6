import { ColonnadeError } from '@colonnade/contracts';
import { type Installation, listHostsRunningPart } from '../installation.ts';
import type { InstalledInstance } from './installed.ts';

export const isAuditLogCopy = ({ files }: InstalledInstance): boolean =>
  files.start?.includes("AUDIT_LOG_COPY='true'") === true;

/**
 * Checks that no host switches between the first audit log and its copy. Each log has its own position in the stream,
 * and only the first has anchors.
 * @throws ColonnadeError `misconfigured` if a host would continue its log in the other role
 */
export function assertAuditLogHostsNotSwapped(
  site: Installation,
  installed: readonly InstalledInstance[],
): void {
  const desiredHosts = listHostsRunningPart(site, 'audit-sink');
  for (const instance of installed.filter(({ part }) => part === 'audit-sink')) {
    const { host } = instance;
    const isCopy = isAuditLogCopy(instance);
    if (desiredHosts[isCopy ? 0 : 1] !== host) continue;
    const role = isCopy ? 'the copy of the audit log' : 'the first audit log';
    const position = isCopy ? 'second' : 'first';
    throw new ColonnadeError(
      'misconfigured',
      `nothing was changed: ${host} writes ${role}, and the two logs cannot swap roles. List ${host} ${position} in instances.audit-sink`,
    );
  }
}
