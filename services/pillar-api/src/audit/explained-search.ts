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
import { searchAudit } from './search.ts';

type Requester = Pick<Bus, 'request'>;
type SearchQuery = Parameters<typeof searchAudit>[1];
type ExplainedPage = Awaited<ReturnType<typeof searchAudit>> & { filter_note?: string };

/** A cursor begins with these words if no page so far had a record, and if the search ignores letter case. */
const CURSOR_PATTERN = /^(empty )?(any-case )?(.*)$/su;
const MAX_PROBE_MS = 3 * LIMITS.auditSearchMs;

/** @throws the same errors as `searchAudit` */
export async function searchAuditWithNote(
  bus: Requester,
  { after: cursor, ...query }: SearchQuery,
  call: CallContext,
): Promise<ExplainedPage> {
  const [, empty, anyCase, after] = CURSOR_PATTERN.exec(cursor ?? '') ?? [];
  const search = { ...query, ...(anyCase && { any_case: true }) };
  const page = await searchAudit(bus, { ...search, ...(after && { after }) }, call);
  const wasEmpty = cursor === undefined || empty !== undefined;
  const isEmpty = wasEmpty && page.items.length === 0;
  const next = page.next && `${isEmpty ? 'empty ' : ''}${anyCase ?? ''}${page.next}`;
  if (!isEmpty || next)
    return { ...page, next, ...(anyCase && wasEmpty && !isEmpty && { filter_note: OTHER_CASE_NOTE }) };
  // Programs search by UID, often in vain, and should not have to wait for an explanation.
  if (query.uid !== undefined) return page;
  const probeCall = withNewDeadline(Math.min(MAX_PROBE_MS, remainingMs(call) / 3), call);
  const { note, mayBeOtherCase } = await explainEmptyAuditSearch(query, (filter) =>
    // The result is complete without its explanation.
    hasMatch(bus, search, filter, probeCall).catch(() => undefined),
  );
  if (anyCase || !mayBeOtherCase) return { ...page, filter_note: note };
  const retry = await searchAuditWithNote(bus, { ...query, after: 'empty any-case ' }, call);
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
  let after: string | undefined;
  while (remainingMs(call) > 0) {
    const { items, next } = await searchAudit(bus, { ...probe, after }, call);
    if (items.length > 0 || next === undefined) return items.length > 0;
    after = next;
  }
  return undefined;
}
