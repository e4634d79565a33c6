// Decides which records outlive their rotated file.
import { hash } from 'node:crypto';
import {
  getEventCluster,
  getEventTokenId,
  isFinalEvent,
  isRecurringWrite,
  isWorkloadRead,
  type ParsedEvent,
  summarizeEvent,
} from '@colonnade/audit-log';
import { type AuditEntry, DRY_RUN_ANNOTATION } from '@colonnade/contracts';

/** With `latestKey`, a record is kept only until later ones have all of its subjects. See `listSubjects`. */
export type KeepRule = { latestKey?: string };

const CHANGE_VERBS = /^(create|update|patch|delete|deletecollection|generate|rewrap|key\..+)$/u;
/** Programs send these all day, or anyone can send them without a token. */
const ROUTINE_RESOURCES: ReadonlySet<string> = new Set([
  'inventories',
  'shared-files/pieces',
  'shared-files/open',
  'sign-in/device',
]);
/** In a cluster, these are controllers, nodes and service accounts. */
const COMPONENT_USERS = /^system:(?!admin$|anonymous$)/u;
const SUBJECT_BYTES = 15;

/**
 * Returns how a record is kept, or undefined if it is routine. For a stage other than the last, the answer applies only
 * if the request never finished.
 */
export function findKeepRule(event: ParsedEvent): KeepRule | undefined {
  const entry = summarizeEvent(event);
  const { status, user, verb, uri, resource } = entry;
  const annotations = (event.annotations ?? {}) as Readonly<Record<string, unknown>>;
  const { cluster } = getEventCluster(event);
  if (cluster === undefined && verb === 'gap') return {};
  if (cluster === undefined && resource === 'minions/secret')
    return status === 200 ? keepLatestLookup(entry) : undefined;
  if ((status >= 400 && status < 500) || annotations[DRY_RUN_ANNOTATION]) return undefined;
  if (cluster === undefined && isWorkloadRead(event))
    return keepLatest(resource, user, entry.uid, ...Object.values(getEventTokenId(event)));
  if (!isChangeOrReveal(event, entry, cluster !== undefined)) return undefined;
  if (isFinalEvent(event) && status > 0 && status < 400) return {};
  // A request that failed or never finished may still have taken effect, but clients repeat those during an outage.
  return user === 'system:anonymous' ? undefined : keepLatest(cluster, user, verb, uri, entry.name);
}

function isChangeOrReveal(event: ParsedEvent, entry: AuditEntry, isFromCluster: boolean): boolean {
  const { verb, resource, user, uri } = entry;
  if (isFromCluster ? COMPONENT_USERS.test(user) : ROUTINE_RESOURCES.has(resource)) return false;
  const isNodeRotation = resource.startsWith('nodes/') && uri.startsWith('/nodes/');
  if (resource === 'pillars/reveal' || verb === 'reveal' || isNodeRotation) return true;
  return CHANGE_VERBS.test(verb) && !isRecurringWrite({ ...event, responseStatus: undefined });
}

/** Splits a key into what its record is the evidence for. A lookup has one subject for each secret that it sent. */
export function listSubjects(latestKey: string): string[] {
  return latestKey.split(' ');
}

function keepLatestLookup({ resource, namespace, name, uid, secrets }: AuditEntry): KeepRule {
  const subjects = (secrets ?? [uid]).map((secret) => hashSubject([resource, namespace, name, secret]));
  return { latestKey: subjects.join(' ') };
}

function keepLatest(...parts: unknown[]): KeepRule {
  return { latestKey: hashSubject(parts) };
}

/** Subjects are hashed because audit-sink holds every key in memory. */
function hashSubject(parts: readonly unknown[]): string {
  return hash('sha256', JSON.stringify(parts), 'buffer').toString('base64', 0, SUBJECT_BYTES);
}
