// A service that reads pillars is stored and merged as a minion of a reserved master. This file also runs in the
// browser, so it imports no schemas.
import { minionEnv, minionTarget, type ResolvedTarget } from './pillarenv.ts';
import { SERVICES_MASTER } from './services-master.ts';

export { SERVICES_MASTER };

export const NO_SERVICE_PILLAR_MESSAGE =
  'there is no such service, or it has no collections yet; give it some with "colonnade service set NAME --collection ID"';

/** Whether a minion's record, or anything else that names its master, stands for a service. */
export function isServiceMember({ master }: { master?: string | undefined }): boolean {
  return master === SERVICES_MASTER;
}

/** Returns the service that a `master/id` key stands for, or undefined for a real minion. */
export function parseServiceKey(key: string): string | undefined {
  return key.startsWith(`${SERVICES_MASTER}/`) ? key.slice(SERVICES_MASTER.length + 1) : undefined;
}

/** Names a `master/id` key for people: `service shop` for a service, and the key itself for a minion. */
export function describeMinionKey(key: string): string {
  const service = parseServiceKey(key);
  return service === undefined ? key : `service ${service}`;
}

/** The pillarenv of a service's own pillars. */
export function serviceEnv(service: string): string {
  return minionEnv(service, SERVICES_MASTER);
}

export function serviceTarget(service: string): ResolvedTarget {
  return minionTarget(service, SERVICES_MASTER);
}
