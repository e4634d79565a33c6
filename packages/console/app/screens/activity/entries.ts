import type { OperationRequest } from '@colonnade/api-client/operations';
import type { AuditEntry, PillarView } from '@colonnade/contracts';
import { describeAuditCoverage } from '@colonnade/contracts/audit-coverage';
import { describeAuditAction, withoutProposalId } from '@colonnade/contracts/audit-sentences';
import { DAY_MS } from '@colonnade/contracts/time';
import { isGeneratedPillarName } from '@colonnade/value/outline';
import { callApi, type ListItem } from '../../api/client.ts';
import { PAGE_SIZE, readPages } from '../../api/load.ts';
import { hasGlobalPermission } from '../../api/permissions.ts';
import { proposalAffectsTarget } from '../../api/safeguards.ts';
import { formatCount, formatDateTime } from '../../lib/format.ts';
import { linkTo } from '../../lib/router.ts';
import { describeScope } from '../../lib/scopes.ts';
import { linkToView } from '../system/views.ts';
import type { ActivityEntry } from './entry.ts';
import { collapseGeneratedValueEntries } from './generated.ts';
import { fromHookRun, HOOK_RUN_STATUSES } from './hook-runs.ts';
import { getLastWriteVerb } from './wording.ts';

const ENTRY_PAGE_SIZE = '50';
const MAX_PILLARS = 500;
/** Per-minion generated values share a row, so they don't count toward `MAX_PILLARS`, but they do count toward this. */
const MAX_PILLARS_WITH_GENERATED = 5000;
const KINDS = ['change', 'reveal', 'refused', 'failed'] as const;

export type EntryFilter = Partial<
  Record<
    | 'show'
    | 'user'
    | 'token_id'
    | 'name'
    | 'cluster'
    | 'since'
    | 'until'
    | 'event'
    | 'status'
    | 'search'
    | 'generation',
    string
  >
>;
export type ActivityPage = {
  items: ActivityEntry[];
  next_cursor: string | null;
  /** How far a search of the audit log has come. */
  searchedBackTo?: string | undefined;
  /** Says how far back the audit log goes, if the period begins before that. */
  coverageNote?: string | undefined;
  /** Says which filter matched nothing, or that letter case was ignored. */
  filterNote?: string | undefined;
};

/**
 * Reads one page of entries, newest first. A user who may not read the audit log gets the last change to each pillar
 * instead.
 * @param isPoll skips deleted pillars in that fallback, because finding them reads the whole history
 * @throws ApiError
 */
export async function readActivityEntries(
  { show, event, status, search, generation, ...filter }: EntryFilter,
  cursor?: string,
  signal?: AbortSignal,
  isPoll = false,
): Promise<ActivityPage> {
  const query = { cursor, limit: ENTRY_PAGE_SIZE };
  if (show === 'hooks') {
    const runFilter = { event, search, status: HOOK_RUN_STATUSES.find((candidate) => candidate === status) };
    return mapPage(
      await callApi('GET /hooks/runs', { query: { ...query, ...runFilter }, signal }),
      fromHookRun,
    );
  }
  if (show === 'generations' && generation !== undefined) {
    const item = await callApi('GET /generations/:id', { params: { id: generation }, signal });
    return { items: [fromGeneration(item)], next_cursor: null };
  }
  if (show === 'generations')
    return mapPage(await callApi('GET /generations', { query, signal }), fromGeneration);
  if (show === 'deleted') return await readDeletedPillarEntries(filter.name, signal);
  if (show === 'pillars' || !hasGlobalPermission('audit:read'))
    return await readPillarEntries(filter, isPoll, signal);
  const kind = show === 'all' ? undefined : (KINDS.find((candidate) => candidate === show) ?? 'notable');
  const routine = show === 'all' ? undefined : 'omit';
  const auditPage = await callApi('GET /audit', {
    query: { ...filter, ...query, kind, notes: 'show', routine },
    signal,
  });
  const items = show === 'all' ? auditPage.items : omitDuplicateApplies(auditPage.items);
  const page = mapPage({ ...auditPage, items }, fromAudit);
  const at = page.items[0]?.at ?? new Date().toISOString();
  return {
    ...page,
    searchedBackTo: auditPage.searched_back_to,
    coverageNote: describeAuditCoverage(auditPage, formatDateTime),
    filterNote: auditPage.filter_note,
    items: [...buildWarningEntries(auditPage, at, cursor), ...page.items],
  };
}

/**
 * Reads pages until one has an entry or the log ends. A page of the audit log is empty if its time ran out first.
 * @param onProgress called before each further page. It returns false to stop
 * @throws ApiError
 */
export async function searchActivityEntries(
  filter: EntryFilter,
  cursor: string | undefined,
  signal: AbortSignal | undefined,
  onProgress: (searchedBackTo: string | undefined) => boolean,
): Promise<ActivityPage> {
  let page = await readActivityEntries(filter, cursor, signal);
  const items = [...page.items];
  while (page.next_cursor !== null && items.every(({ isWarning }) => isWarning)) {
    if (!onProgress(page.searchedBackTo)) break;
    page = await readActivityEntries(filter, page.next_cursor, signal);
    items.push(...page.items);
  }
  return { ...page, items };
}

/** Returns the rows that say what a page of the audit log lacks. */
function buildWarningEntries(
  {
    unverified,
    complete_until: completeUntil,
    missing_files: missingFiles,
  }: { unverified: number; complete_until?: string | undefined; missing_files?: number | undefined },
  at: string,
  cursor: string | undefined,
): ActivityEntry[] {
  const buildRow = (id: string, message: string, object: string): ActivityEntry[] => [
    {
      id,
      at,
      isWarning: true,
      kind: 'failed',
      user: 'audit-sink',
      action: `${message}. Run`,
      object,
      details: {},
    },
  ];
  const skipped = `skipped ${formatCount(unverified, 'line')} that failed the hash chain check`;
  return [
    ...(completeUntil
      ? buildRow(
          'behind',
          `is behind, so requests after ${formatDateTime(completeUntil)} may be missing`,
          'colonnade health',
        )
      : []),
    ...(missingFiles
      ? buildRow('missing', `cannot find ${formatCount(missingFiles, 'file')} of the log`, 'colonnade health')
      : []),
    ...(unverified > 0 ? buildRow(`unverified ${cursor}`, skipped, 'colonnade audit verify') : []),
  ];
}

/** Drops the request that applied a proposal if its changes have their own records, which say the same and more. */
function omitDuplicateApplies(records: readonly AuditEntry[]): AuditEntry[] {
  const isRequest = ({ resource }: AuditEntry) => resource === 'proposals/apply';
  const getAppliedProposals = ({ outcome }: AuditEntry) =>
    outcome?.result === 'applied' ? [outcome.proposal] : [];
  const recordedProposals = new Set(
    records.filter((record) => !isRequest(record)).flatMap(getAppliedProposals),
  );
  return records.filter(
    (record) => !isRequest(record) || !getAppliedProposals(record).some((id) => recordedProposals.has(id)),
  );
}

function mapPage<T>(
  { items, next_cursor }: { items: T[]; next_cursor: string | null },
  toEntry: (item: T) => ActivityEntry,
): ActivityPage {
  return { items: items.map(toEntry), next_cursor };
}

/**
 * Reads deleted pillars, newest first. The API sorts them by pid, so recent ones may be missing if there are too many
 * to read.
 */
async function readDeletedPillarEntries(
  name: string | undefined,
  signal?: AbortSignal,
): Promise<ActivityPage> {
  const deletedPillars = await readPages(
    (cursor) => callApi('GET /history/deleted', { query: { name, cursor, limit: PAGE_SIZE }, signal }),
    MAX_PILLARS,
  );
  const items = deletedPillars
    .sort((a, b) => b.clock - a.clock)
    .map(({ by, at, ...pillar }) => ({
      ...fromPillar({ ...pillar, updated_by: by, updated_at: at }),
      action: 'deleted',
      pid: undefined,
    }));
  return { items, next_cursor: null };
}

async function readPillarEntries(
  { user, name, until, since }: EntryFilter,
  isPoll: boolean,
  signal?: AbortSignal,
): Promise<ActivityPage> {
  const dayBefore = new Date((until ? Date.parse(until) : Date.now()) - DAY_MS).toISOString();
  const body = { updated_by: user, name, until, since: since ?? dayBefore };
  const [pillars, deleted, emergencies = []] = await Promise.all([
    searchPillars(body, signal),
    isPoll ? undefined : readDeletedPillarEntries(name, signal),
    isPoll ? undefined : readEmergencies(signal),
  ]);
  const fromMs = Date.parse(body.since);
  const toMs = until ? Date.parse(until) : Number.POSITIVE_INFINITY;
  const matchesFilter = (entry: ActivityEntry) =>
    (!user || entry.user === user) && Date.parse(entry.at) >= fromMs && Date.parse(entry.at) < toMs;
  const items = [
    ...pillars
      .sort((a, b) => b.clock - a.clock)
      .map((pillar) => ({
        ...fromPillar(pillar),
        mightBeEmergency: emergencies.some((proposal) =>
          proposalAffectsTarget(proposal, pillar.pillarenv, pillar.name),
        ),
      })),
    ...(deleted?.items.filter(matchesFilter) ?? []),
  ];
  items.sort((a, b) => Date.parse(b.at) - Date.parse(a.at));
  return { items: name ? items : collapseGeneratedValueEntries(items, pillars), next_cursor: null };
}

async function readEmergencies(signal?: AbortSignal) {
  const query = { state: 'overridden', limit: ENTRY_PAGE_SIZE } as const;
  return (await callApi('GET /proposals', { query, signal })).items;
}

function searchPillars(
  filter: OperationRequest<'POST /pillars/search'>['body'],
  signal?: AbortSignal,
): Promise<PillarView[]> {
  let ordinaryCount = 0;
  return readPages(async (cursor) => {
    const body = { ...filter, cursor, limit: BigInt(PAGE_SIZE) };
    const page = await callApi('POST /pillars/search', { body, signal });
    ordinaryCount += page.items.filter(({ name }) => !isGeneratedPillarName(name)).length;
    return ordinaryCount < MAX_PILLARS ? page : { ...page, next_cursor: null };
  }, MAX_PILLARS_WITH_GENERATED);
}

type PillarWrite = Pick<PillarView, 'pid' | 'clock' | 'name' | 'pillarenv' | 'updated_at' | 'updated_by'> &
  Partial<Pick<PillarView, 'created_at'>>;

function fromPillar(pillar: PillarWrite): ActivityEntry {
  const { pid, clock, name, pillarenv, updated_at: at, updated_by: user } = pillar;
  const link = linkTo(['pillars', pid]);
  const place = describeScope(pillarenv).name;
  return {
    id: `${pid} ${clock}`,
    at,
    kind: 'change',
    user,
    action: getLastWriteVerb(pillar),
    clock,
    object: name,
    link,
    place,
    pid,
    details: { Scope: pillarenv },
  };
}

function fromAudit(auditEntry: AuditEntry): ActivityEntry {
  const record = withoutProposalId(auditEntry);
  const { audit_id: id, at, kind, user, verb, uid, uri, notes, outcome, facts, cluster } = record;
  // A cluster's resource may have the same name as one of Colonnade's.
  const [resource = ''] = cluster === undefined ? record.resource.split('/') : [];
  return {
    id: `${id} ${at} ${uri}`,
    at,
    // A change that needs approval hasn't gone wrong.
    kind: outcome?.result === 'held' ? 'proposals' : kind,
    // A host has no name until it has exchanged its enrollment or its key for a token.
    user: user === 'enrolment' && resource === 'identity' ? 'A host' : user,
    cluster,
    ...describeAuditAction(record),
    link: getResourceLink(resource, record),
    ...(resource === 'identity' && describeEnrollment(record)),
    reason: notes?.reason,
    pid: resource === 'pillars' && kind === 'change' && outcome?.result !== 'proposed' ? uid : undefined,
    isMove:
      facts?.move !== undefined || record.resource === 'pillars/move' || record.resource === 'pillars/rename',
    outcome,
    details: {
      Request: `${verb} ${uri}`,
      Answer: `${record.status} ${record.reason}`,
      From: record.source_ip,
      'Audit-ID': id,
    },
  };
}

/** The summary of an enrollment is `service NAME` or `master NAME`. Older records and refusals have none. */
function describeEnrollment({ resource, notes }: AuditEntry): Partial<ActivityEntry> {
  const [kind, name] = notes?.summary.split(' ') ?? [];
  if (resource !== 'identity/enrol' || name === undefined) return {};
  const link = kind === 'service' ? linkToView('events', name) : linkToView('masters');
  return { action: `enrolled for ${kind}`, object: name, rest: '', link };
}

function getResourceLink(resource: string, { uid, name, namespace }: AuditEntry): string | undefined {
  if (resource === 'pillars' && uid) return linkTo([resource, uid]);
  if (resource === 'tasks' && name) return linkToView('tasks', name);
  if (resource === 'services' && name) return linkToView('events', name);
  if (resource === 'minions' && name && namespace) return linkTo([resource, namespace, name]);
  return (resource === 'collections' || resource === 'proposals') && name
    ? linkTo([resource, name])
    : undefined;
}

function fromGeneration({
  id,
  status,
  reason = '',
  updated_count,
  failed_count,
}: ListItem<'GET /generations'>): ActivityEntry {
  const kind = status === 'failed' || failed_count > 0 ? 'failed' : 'run';
  const action =
    status === 'failed'
      ? `failed to generate policies${failed_count > 0 ? ` for ${formatCount(failed_count, 'minion')}` : ''}`
      : `generated policies for ${formatCount(updated_count, 'minion')}`;
  const details = { Generation: id, Reason: reason };
  return { id, at: id, kind, user: 'hook-runner', action, object: '', generation: id, details };
}
