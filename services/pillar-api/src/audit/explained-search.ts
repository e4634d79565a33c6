// A person's search of the audit log, which forgives letter case and explains an empty result.
import type { Bus } from '@colonnade/bus';
import {
  type AuditFilterName,
  type CallContext,
  explainEmptyAuditSearch,
  LIMITS,
  OTHER_CASE_NOTE,
  remainingMs,
  withNewDeadline,
} from '@colonnade/contracts';
import { type ExplainedCursor, formatExplainedCursor, parseExplainedCursor } from './explained-cursor.ts';
import { iterateAuditPages, searchAudit } from './search.ts';

type Requester = Pick<Bus, 'request'>;
type SearchQuery = Parameters<typeof searchAudit>[1];
type ExplainedPage = Awaited<ReturnType<typeof searchAudit>> & { filter_note?: string };

const MAX_PROBE_MS = 3 * LIMITS.auditSearchMs;

/** @throws the same errors as `searchAudit` */
export async function searchAuditWithNote(
  bus: Requester,
  { after, ...query }: SearchQuery,
  call: CallContext,
): Promise<ExplainedPage> {
  return await searchFrom(bus, query, parseExplainedCursor(after), call);
}

async function searchFrom(
  bus: Requester,
  query: SearchQuery,
  { after, isEmpty: wasEmpty, ignoresCase }: ExplainedCursor,
  call: CallContext,
): Promise<ExplainedPage> {
  const search = { ...query, ...(ignoresCase && { any_case: true }) };
  const page = await searchAudit(bus, { ...search, ...(after && { after }) }, call);
  const isEmpty = wasEmpty && page.items.length === 0;
  const next = formatExplainedCursor({ after: page.next, isEmpty, ignoresCase });
  if (!isEmpty || next)
    return { ...page, next, ...(ignoresCase && wasEmpty && !isEmpty && { filter_note: OTHER_CASE_NOTE }) };
  // Programs search by UID, often in vain, and should not have to wait for an explanation.
  if (query.uid !== undefined) return page;
  const probeCall = withNewDeadline(Math.min(MAX_PROBE_MS, remainingMs(call) / 3), call);
  const { note, mayBeOtherCase } = await explainEmptyAuditSearch(query, (filter) =>
    // The result is complete without its explanation.
    hasMatch(bus, search, filter, probeCall).catch(() => undefined),
  );
  if (ignoresCase || !mayBeOtherCase) return { ...page, filter_note: note };
  const retry = await searchFrom(bus, query, { isEmpty: true, ignoresCase: true }, call);
  return { ...page, ...retry, unverified: Math.max(page.unverified, retry.unverified) };
}

async function hasMatch(
  bus: Requester,
  search: SearchQuery,
  filter: AuditFilterName,
  call: CallContext,
): Promise<boolean | undefined> {
  const { since, until, any_case } = search;
  const probe = { since, until, any_case, [filter]: search[filter], limit: 1 };
  if (remainingMs(call) <= 0) return undefined;
  for await (const { items, next } of iterateAuditPages(bus, probe, call)) {
    if (items.length > 0 || next === undefined) return items.length > 0;
    if (remainingMs(call) <= 0) break;
  }
  return undefined;
}
