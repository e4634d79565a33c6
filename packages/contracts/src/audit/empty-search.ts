// An empty result reads as "nobody did it", so a search that finds nothing tries each of its filters alone.

const LABELS = {
  user: 'user',
  token_id: 'token ID',
  verb: 'verb',
  resource: 'resource',
  namespace: 'namespace',
  name: 'name',
  cluster: 'cluster',
  audit_id: 'Audit-ID',
  kind: 'kind',
} as const;

export type AuditFilterName = keyof typeof LABELS;

/** Two values of these filters may differ only in letter case, so the exact spelling is tried first. */
const CASE_SENSITIVE_FILTERS: readonly AuditFilterName[] = ['user', 'namespace', 'name', 'cluster'];

export const OTHER_CASE_NOTE = 'no record has this exact spelling, so letter case was ignored';

/**
 * Explains why a search found nothing. The explanation never quotes a filter, which may be a pasted secret.
 * @param hasMatch searches the same period with one filter, and returns undefined if it runs out of time
 * @returns a sentence without its capital and period, and whether a search in any letter case may find more
 */
export async function explainEmptyAuditSearch(
  search: Partial<Record<AuditFilterName | 'since' | 'until', string | undefined>>,
  hasMatch: (filter: AuditFilterName) => Promise<boolean | undefined>,
): Promise<{ note: string; mayBeOtherCase: boolean }> {
  const filters = (Object.keys(LABELS) as AuditFilterName[]).filter((name) => search[name] !== undefined);
  const results = filters.length === 1 ? [false] : await Promise.all(filters.map(hasMatch));
  const unmatched = filters.filter((_, index) => results[index] === false);
  const unchecked = filters.filter((_, index) => results[index] === undefined);
  const period = (search.since ?? search.until) === undefined ? '' : ' in this period';
  const formatFilters = (names: readonly AuditFilterName[]) =>
    names.map((name) => `this ${LABELS[name]}`).join(' or ');
  const describe = () => {
    if (filters.length === 0) return `there is no record${period}`;
    if (unmatched.length > 0) return `no record${period} has ${formatFilters(unmatched)}`;
    if (unchecked.length === 0)
      return `each filter matches some records${period}, but no record matches them all`;
    return `no record matches all the filters, and there was no time to check whether any has ${formatFilters(unchecked)}`;
  };
  const mayBeOtherCase = [...unmatched, ...unchecked].some((name) => CASE_SENSITIVE_FILTERS.includes(name));
  return { note: describe(), mayBeOtherCase };
}
