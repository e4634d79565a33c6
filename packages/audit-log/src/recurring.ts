import type { ParsedEvent } from './parse-message.ts';
import { getEventCluster, isRoutineEvent, isUnchangedInventoryWrite, summarizeEvent } from './summarize.ts';

/** Workloads make these requests all day, and none of them changes the estate. */
const WORKLOAD_RESOURCES: ReadonlySet<string> = new Set([
  'events',
  'events/next',
  'events/ack',
  'events/delay',
  'events/reject',
  'identity/token',
  'identity/renew',
]);
/** A cluster's own components write these continually. The same write by a person is worth seeing. */
const COMPONENT_RESOURCES =
  /^(leases|events|endpoints|endpointslices|tokenreviews|subjectaccessreviews|[a-z]+\/status)$/u;
/** Despite their prefix, these users are not components. k3s and OpenShift call their administrator `system:admin`. */
const HUMAN_SYSTEM_USERS: ReadonlySet<string> = new Set(['system:anonymous', 'system:admin']);
/** A search for these skips recurring writes, so a cluster's resource with the same name doesn't count as one. */
const NEVER_RECURRING_RESOURCES = /^(pillars|tokens)(\/|$)/u;

/** Whether a successful write is one that programs repeat by themselves, such as the renewal of a lease. */
export function isRecurringWrite(event: ParsedEvent): boolean {
  const { kind, verb, resource, user } = summarizeEvent(event);
  if (kind !== 'change' || verb.startsWith('delete') || isNeverRecurring(resource)) return false;
  if (getEventCluster(event).cluster === undefined)
    return isUnchangedInventoryWrite(event) || WORKLOAD_RESOURCES.has(resource);
  // Leader election renews a lease under whatever name the program's kubeconfig has.
  if (resource === 'leases' && verb === 'update') return user !== 'system:anonymous';
  return user.startsWith('system:') && !HUMAN_SYSTEM_USERS.has(user) && COMPONENT_RESOURCES.test(resource);
}

/** Whether the event is routine or a recurring write. The writer calls this too, so it must never throw. */
export function isRoutineOrRecurring(event: ParsedEvent): boolean {
  return isRoutineEvent(event) || isRecurringWrite(event);
}

/** Whether a search with this filter can ignore all recurring writes. */
export function canSkipRecurringWrites(kind: string | undefined, resource: string | undefined): boolean {
  return (kind !== undefined && kind !== 'change' && kind !== 'notable') || isNeverRecurring(resource ?? '');
}

/** Whether a workload read this secret. Like a tree's lookups, such reveals may be repeated all day. */
export function isWorkloadRead(event: ParsedEvent): boolean {
  const { kind, uri } = summarizeEvent(event);
  return kind === 'reveal' && uri.startsWith('/identity/');
}

function isNeverRecurring(resource: string): boolean {
  return NEVER_RECURRING_RESOURCES.test(resource);
}
