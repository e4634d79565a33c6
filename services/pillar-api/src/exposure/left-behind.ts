// Programs depend on what a departed user set up, so it keeps working. Only the audit log says who set it up.
import type { Bus } from '@colonnade/bus';
import {
  type AuditEntry,
  type CallContext,
  describeAuditCoverage,
  LIMITS,
  remainingMs,
  toColonnadeError,
  withNewDeadline,
} from '@colonnade/contracts';
import type { EstateStore } from '@colonnade/estate-store';
import { iterateAuditPages } from '../audit/search.ts';
import { hasExpired, readCredentialMetadata } from '../identity/credentials.ts';
import { toSubscriber } from '../subscriptions/subscriber.ts';
import { describeAuditGaps } from './secrets.ts';

export type LeftBehindStore = Parameters<typeof readCredentialMetadata>[0] &
  Pick<EstateStore, 'getService' | 'getMaster' | 'getRepository'>;

const RESOURCES = ['services', 'masters', 'repositories'] as const;
/** The search for one of those resources. */
export const LEFT_BEHIND_FILTER = { kind: 'notable', omit_routine: true } as const;
const MAX_SEARCH_MS = 5000;

/** Describes what these users set up and what still works. Says so if part of the audit log wasn't searched. */
export async function findLeftBehind(
  { store, bus, call }: { store: LeftBehindStore; bus: Pick<Bus, 'request'>; call: CallContext },
  names: ReadonlySet<string>,
): Promise<string[]> {
  const searchCall = withNewDeadline(Math.min(MAX_SEARCH_MS, remainingMs(call) / 2), call);
  const sentences = new Set<string>();
  const search = async (resource: string) => {
    const query = { ...LEFT_BEHIND_FILTER, resource, limit: LIMITS.pageRows };
    for await (const page of iterateAuditPages(bus, query, searchCall)) {
      for (const sentence of await describeLeftBehind(store, page.items, names)) sentences.add(sentence);
      for (const gap of describeAuditGaps(page)) sentences.add(gap);
      const coverage = page.next === undefined ? describeAuditCoverage(page) : undefined;
      if (coverage !== undefined) sentences.add(`This list may be incomplete, because ${coverage}.`);
    }
  };
  try {
    for (const resource of RESOURCES) await search(resource);
  } catch (error) {
    sentences.add(
      `Not all of the user's service keys, webhooks, masters and repositories could be listed (${toColonnadeError(error).message}). "colonnade exposure --user" searches for as long as it takes.`,
    );
  }
  return [...sentences];
}

/** Returns a sentence for each record in which one of these users set up something that still works. */
export async function describeLeftBehind(
  store: LeftBehindStore,
  entries: readonly AuditEntry[],
  names: ReadonlySet<string>,
): Promise<string[]> {
  const sentences: string[] = [];
  for (const entry of entries) {
    // A Kubernetes cluster has services and users of its own.
    if (!names.has(entry.user) || entry.cluster !== undefined || entry.verb === 'delete') continue;
    if (entry.kind !== 'change' && entry.kind !== 'reveal') continue;
    const sentence = await describeEntry(store, entry);
    if (sentence !== undefined) sentences.push(sentence);
  }
  return sentences;
}

async function describeEntry(
  store: LeftBehindStore,
  { user, at, verb, resource, name, uid }: AuditEntry,
): Promise<string | undefined> {
  const isValid = async (ids: readonly string[] = []) =>
    ids.includes(uid) && !(await readCredentialMetadata(store, [uid])).some(hasExpired);
  switch (resource) {
    case 'services/enrolments':
    case 'services/trusts': {
      const ids = (await store.getService(name))?.enrolmentIds;
      if (!ids?.includes(uid)) return undefined;
      const state = (await isValid(ids))
        ? 'still works'
        : 'has expired, but a key that was enrolled with it still works';
      return `The enrollment ${uid} of the service ${name}, which ${user} created, ${state}. To revoke it, run: colonnade service unenrol ${name} ${uid}`;
    }
    case 'services':
    case 'services/subscription':
    case 'services/webhook-secret': {
      if (resource === 'services' && verb !== 'create') return undefined;
      const service = await store.getService(name);
      if (service === undefined || (service.createdAtMs ?? 0) > Date.parse(at)) return undefined;
      if (toSubscriber(service)?.wants.webhook === undefined) return undefined;
      if (resource === 'services/webhook-secret')
        return `${user} revealed the webhook secret of the service ${name}. Unless someone else has replaced it since, run: colonnade subscription rotate-secret ${name}`;
      return `The webhook of the service ${name} still gets events, and ${user} set it up. To check its URL, run: colonnade subscription get ${name}`;
    }
    case 'masters/tokens':
    case 'masters/enrolments':
      if (!(await isValid((await store.getMaster(name))?.tokenIds))) return undefined;
      return `The token ${uid} of the master ${name}, which ${user} created, still works. To revoke it, run: colonnade master token delete ${name} ${uid}`;
    case 'masters':
      if (verb !== 'create' || (await store.getMaster(name)) === undefined) return undefined;
      return `${user} registered the master ${name}, and saw its first token and its Redis password. To list its tokens, run: colonnade master get ${name}`;
    case 'repositories':
      if ((await store.getRepository(name)) === undefined) return undefined;
      return `The repository ${name}, which ${user} set up, can still be applied. To see which CI jobs it trusts, run: colonnade repository get ${name}`;
    default:
      return undefined;
  }
}
