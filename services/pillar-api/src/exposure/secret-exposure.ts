// Answers "who got this secret?" from its history and the audit log, a page at a time.
import type { Bus } from '@colonnade/bus';
import {
  type CallContext,
  ColonnadeError,
  describeAuditCoverage,
  LIMITS,
  remainingMs,
  type SecretRecipient,
  withNewDeadline,
} from '@colonnade/contracts';
import { mergeRecipients } from '@colonnade/contracts/secret-recipients';
import type { PillarVersion } from '@colonnade/estate-store';
import { yieldIfBusy } from '@colonnade/service-kit/scheduling';
import { searchAudit } from '../audit/search.ts';
import type { Estate } from '../estate/estate.ts';
import {
  couldBeInAcceptedPillar,
  findRequestRecipient,
  listEntitledRecipients,
  type PastEstate,
  readPastEstate,
} from './minion-recipients.ts';
import { GAP_FILTER, isRecordedLoss } from './minion-requests.ts';
import { listSecretAuthors } from './secret-authors.ts';
import {
  type Caveats,
  describeSecretHistory,
  LOST_REFERENCE_GAP,
  type RetentionSettings,
} from './secret-caveats.ts';
import { readSecretHistory, readSecretVersions, wasEverHidden } from './secret-history.ts';
import { describeAuditGaps } from './secrets.ts';

type Deps = {
  store: Estate['store'];
  bus: Pick<Bus, 'request'>;
  call: CallContext;
  retention: RetentionSettings;
};
type AuditPage = Awaited<ReturnType<typeof searchAudit>>;
type AuditFilter = Partial<Parameters<typeof searchAudit>[1]>;
type Results = Caveats & { items: SecretRecipient[] };

/** One request's share of the search. */
type Search = { estate: PastEstate; createdAtMs: number; wasHidden: boolean; results: Results };

type Stage = {
  /** Returns undefined if the log can have nothing of interest. */
  buildFilter(search: Search): AuditFilter | undefined;
  read(search: Search, page: AuditPage): void | Promise<void>;
};

/** Records are dated by other hosts' clocks. */
const CLOCK_SKEW_MS = 3_600_000;
/** Short enough for the console to show progress. */
const MAX_PAGE_MS = 5000;
const GENERATION_GAP =
  'Some minions may have been served their last accepted pillar after they had lost the secret, and those merges are not listed.';

/** Requests that can erase a reference without leaving a trace in the history. The last one is retention. */
const ERASING_RESOURCES = ['pillars/purge', 'pillars/purge-history', 'versions'];

/** The merges come last, because they make up most of the log. */
const STAGES: readonly Stage[] = [
  { buildFilter: () => GAP_FILTER, read: addLogCoverage },
  { buildFilter: ({ estate }) => ({ kind: 'reveal', uid: estate.pid }), read: addReveals },
  ...ERASING_RESOURCES.map(
    (resource): Stage => ({
      buildFilter: ({ wasHidden, createdAtMs }) =>
        wasHidden ? { kind: 'change', resource, since: toSince(createdAtMs - LIMITS.proposalMs) } : undefined,
      read: addErasures,
    }),
  ),
  {
    buildFilter(search) {
      const [name, ...others] = search.estate.deliveries.lookupNames;
      if (name === undefined) return undefined;
      return { ...buildRequestFilter(search, 'minions/secret'), ...(others.length === 0 && { name }) };
    },
    read: addRequests,
  },
  {
    buildFilter: (search) =>
      search.estate.deliveries.wasMergeable ? buildRequestFilter(search, 'minions/pillar') : undefined,
    read: addRequests,
  },
];

/**
 * Returns one page of a secret's recipients. A page ends once half of the request's time is spent. If the log cannot be
 * searched, the result says so, because those who could have got the secret are too urgent to withhold.
 * @throws ColonnadeError `not_found` | `conflict` for a plain pillar | `unprocessable` for an invalid cursor
 */
export async function findSecretRecipients(
  { store, bus, call, retention }: Deps,
  pid: string,
  cursor: string | undefined,
): Promise<Results & { next: string | undefined }> {
  const reservedMs = Math.max(remainingMs(call) / 2, remainingMs(call) - MAX_PAGE_MS);
  let { index, after } = parseCursor(cursor);
  const versions = await readSecretVersions(store, pid);
  const history = await readSecretHistory(store, versions);
  const estate = await readPastEstate(store, history);
  const results: Results = { items: [], gaps: [], notes: [] };
  if (cursor === undefined) {
    Object.assign(results, await describeSecretHistory(store, history, retention));
    results.items = [
      ...(await listSecretAuthors(store, versions)),
      ...(await listEntitledRecipients(estate)),
    ];
  }
  const { createdAtMs } = versions[0] as PillarVersion;
  const search = { estate, results, createdAtMs, wasHidden: wasEverHidden(versions) };
  // A later page always takes a step, or the search might never end.
  let isStepDue = cursor !== undefined;
  for (let stage = STAGES[index]; stage !== undefined; stage = STAGES[index]) {
    if (!isStepDue && remainingMs(call) < reservedMs) break;
    isStepDue = false;
    const filter = stage.buildFilter(search);
    try {
      const query = { ...filter, limit: LIMITS.pageRows, ...(after && { after }) };
      const page = filter && (await searchAudit(bus, query, withNewDeadline(remainingMs(call) * 0.8, call)));
      if (page !== undefined) results.gaps.push(...describeAuditGaps(page));
      if (page !== undefined) await stage.read(search, page);
      after = page?.next;
      if (after === undefined) index += 1;
    } catch (error) {
      if (!(error instanceof ColonnadeError) || error.code === 'unprocessable') throw error;
      results.gaps.push(
        `Reveals, merges and lookups are missing, because the audit log could not be searched to its end: ${error.message}.`,
      );
      index = STAGES.length;
    }
  }
  return {
    items: mergeRecipients(results.items),
    gaps: [...new Set(results.gaps)],
    notes: [...new Set(results.notes)],
    next: index < STAGES.length ? `${index}:${after ?? ''}` : undefined,
  };
}

function parseCursor(cursor = '0:'): { index: number; after: string | undefined } {
  const [, index, after] = /^(\d):(.*)$/u.exec(cursor) ?? [];
  if (STAGES[Number(index)] === undefined)
    throw new ColonnadeError('unprocessable', 'cursor: does not belong to this list', { field: 'cursor' });
  return { index: Number(index), after: after || undefined };
}

function buildRequestFilter({ createdAtMs }: Search, resource: string): AuditFilter {
  return { resource, verb: 'get', since: toSince(createdAtMs) };
}

function toSince(timeMs: number): string {
  return new Date(Math.max(0, timeMs - CLOCK_SKEW_MS)).toISOString();
}

function addErasures({ results, createdAtMs }: Search, { items }: AuditPage): void {
  for (const { at, status, cluster } of items) {
    // A purge that was proposed can be applied until its proposal expires.
    const latestMs = Date.parse(at) + (status === 202 ? LIMITS.proposalMs : 0);
    if (cluster === undefined && latestMs >= createdAtMs) results.gaps.push(LOST_REFERENCE_GAP);
  }
}

function addLogCoverage({ results, createdAtMs }: Search, page: AuditPage): void {
  const isRelevant = (time: string | undefined) => time !== undefined && !(Date.parse(time) < createdAtMs);
  const loss = page.items.find((entry) => isRecordedLoss(entry) && isRelevant(entry.at));
  if (loss !== undefined)
    results.gaps.push(
      `The audit log lost records before ${loss.at}, so reveals, merges and lookups may be missing.`,
    );
  if (page.next !== undefined) return;
  if (isRelevant(page.complete_since))
    results.gaps.push(`The secret is older than the record of its merges: ${describeAuditCoverage(page)}.`);
  // A log that was lost together with its stream starts again without any sign of the loss.
  else if (isRelevant(page.oldest))
    results.gaps.push(`The secret is older than the audit log, which begins at ${page.oldest}.`);
  else
    results.notes.push(
      `The audit log goes back to ${page.complete_since ?? page.oldest ?? 'its first record'}.`,
    );
}

function addReveals({ results }: Search, { items }: AuditPage): void {
  for (const { user, uri, status, resource, at, token_id, cluster, notes } of items) {
    if (cluster !== undefined) continue;
    const isUnseal = resource === 'pillars/unseal';
    // A proposal that is decrypted only when it is applied says so in its summary.
    if (isUnseal && status === 202 && !notes?.summary)
      results.gaps.push(`${user} proposed to unseal it at ${at}, and viewers could read that proposal.`);
    if (status !== 200) continue;
    // An API token can have any name, so only the route proves that the reader is a workload.
    const reader = uri.startsWith('/identity/') ? parseWorkload(user, token_id) : undefined;
    results.items.push({
      kind: 'user',
      name: user,
      ...reader,
      why: ['revealed'],
      last_at: new Date(at).toISOString(),
    });
  }
}

function parseWorkload(
  subject: string,
  enrollment: string | undefined,
): Pick<SecretRecipient, 'kind' | 'name' | 'enrollment'> | undefined {
  const [kind, ...ids] = subject.split(':');
  if (kind === 'service') return { kind, name: ids.join(':'), ...(enrollment && { enrollment }) };
  return kind === 'task' || kind === 'minion' || kind === 'master'
    ? { kind, name: ids.join('/') }
    : undefined;
}

async function addRequests({ estate, results }: Search, { items }: AuditPage): Promise<void> {
  for (const entry of items) {
    await yieldIfBusy();
    if (entry.status !== 200 || entry.cluster !== undefined) continue;
    const recipient = findRequestRecipient(estate, entry);
    if (recipient !== undefined) results.items.push(recipient);
    else if (couldBeInAcceptedPillar(estate, entry)) results.gaps.push(GENERATION_GAP);
    if (entry.merge === undefined)
      results.gaps.push('Some requests were recorded without their clock, and could not be checked.');
  }
}
