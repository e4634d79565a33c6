import { getLookupName } from '@colonnade/contracts/lookup-names';
import { DAY_MS } from '@colonnade/contracts/time';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { callApi, isApiErrorWithStatus } from '../../api/client.ts';
import { type LoadState, useLoad } from '../../api/load.ts';
import type { UnsavedPillarChange } from '../../editor/save.ts';
import { HOUR_MS } from '../../lib/format.ts';
import { route } from '../../lib/router.ts';
import { toApiTarget } from '../../lib/scopes.ts';
import { useGeneration } from './generation.tsx';
import { readRecentChanges } from './recent-changes.ts';
import {
  buildCurrentRows,
  buildPastOrPreviewRows,
  type MinionPillarRow,
  type MinionPillars,
  markRowsAwaitingGeneration,
} from './rows.ts';

/** With more pillars than this, counting omitted lookup secrets, names are shown before the values have loaded. */
const NAMES_FIRST_THRESHOLD = 1000;
const MAX_PREVIEW_ATTEMPTS = 3;

export const TIME_SPANS = [
  { id: '', label: '12 hours', ms: 12 * HOUR_MS },
  { id: '1h', label: '1 hour', ms: HOUR_MS },
  { id: '7d', label: '7 days', ms: 7 * DAY_MS },
  { id: '30d', label: '30 days', ms: 30 * DAY_MS },
] as const;

type MinionQuery = { master: string; minion_id: string; at?: string; lookups?: 'all' };
/** `base` is the state that a preview starts from. It may be newer than what the screen has loaded. */
type ComparedPillars = MinionPillars & { base?: MinionPillars };

/** Loads a minion's pillars as they are now, at the time given in the URL, or with unsaved changes applied. */
export function useMinionPillars(master: string, id: string, drafts: readonly UnsavedPillarChange[]) {
  const { at, span: spanId, q, key } = route.value.query;
  const [showsAllLookups, setShowsAllLookups] = useState(false);
  const span = TIME_SPANS.find((candidate) => candidate.id === spanId) ?? TIME_SPANS[0];
  // A comparison needs the same secrets on both sides.
  const isNow = at === undefined && drafts.length === 0;
  const hasAllLookups = showsAllLookups || !isNow;
  const minionQuery: MinionQuery = { master, minion_id: id, ...(hasAllLookups && { lookups: 'all' }) };
  const [namesOnly, setNamesOnly] = useState<MinionPillars>();
  const currentLoad = useLoad(
    async (signal) => {
      if (namesOnly === undefined)
        setNamesOnly({
          ...(await callApi('GET /explain', { query: { ...minionQuery, values: 'omit' }, signal })),
          hasValues: false,
        });
      const pillars = await fetchPillars(minionQuery, [], signal);
      // The changes decide the order of the rows, which must not move just as the user clicks one.
      const shownLookups = pillars.lookups?.omitted ? 'used' : 'all';
      return {
        current: pillars,
        ...(await readRecentChanges({ master, id }, span.ms, shownLookups, signal)),
      };
    },
    [span, showsAllLookups],
  );
  const comparison = useLoad(
    (signal): Promise<ComparedPillars> | undefined => {
      if (isNow) return undefined;
      return at
        ? fetchPillars({ ...minionQuery, at }, [], signal)
        : fetchPreview(minionQuery, drafts, signal);
    },
    [at, drafts],
  );
  const { current, changes = [], gap } = currentLoad.data ?? {};
  const listed = current ?? namesOnly;
  const isKeyOmitted =
    getLookupName(key ?? '') !== undefined && current?.keys.every(({ name }) => name !== key) === true;
  const needsOmitted = Boolean(current?.lookups?.omitted) && (Boolean(q) || isKeyOmitted || !isNow);
  useEffect(() => {
    if (needsOmitted) setShowsAllLookups(true);
  }, [needsOmitted]);
  const { generation, waiting } = useGeneration(listed);
  const data = useMemo(() => {
    if (current === undefined)
      return isNow &&
        namesOnly &&
        namesOnly.keys.length + (namesOnly.lookups?.omitted ?? 0) > NAMES_FIRST_THRESHOLD
        ? buildCurrentRows(namesOnly, [])
        : undefined;
    if (isNow) return markRowsAwaitingGeneration(buildCurrentRows(current, changes), waiting);
    return (
      comparison.data &&
      buildPastOrPreviewRows(
        comparison.data,
        comparison.data.base ?? current,
        comparison.data.at === undefined ? 'draft' : 'past',
      )
    );
  }, [current, namesOnly, comparison.data, isNow, waiting]);
  const rows: LoadState<MinionPillarRow[]> = {
    ...(isNow || currentLoad.error ? currentLoad : comparison),
    data,
  };
  const notice =
    current?.hasValues === false
      ? 'The values are too large to list. Select a pillar to see its value.'
      : gap;
  const { policies, withheld, lookups } = (isNow ? current : comparison.data) ?? {};
  const showAllLookups = () => setShowsAllLookups(true);
  return {
    rows,
    current: listed,
    changes,
    span,
    notice,
    policies,
    withheld,
    generation,
    lookups,
    showAllLookups,
  };
}

/**
 * Loads the pillars with and without the unsaved changes, retrying to get both at the same clock. On a busy estate the
 * clocks may still differ.
 */
async function fetchPreview(
  minionQuery: MinionQuery,
  drafts: readonly UnsavedPillarChange[],
  signal: AbortSignal,
): Promise<ComparedPillars> {
  for (let attempt = 1; ; attempt++) {
    const [changed, base] = await Promise.all([
      fetchPillars(minionQuery, drafts, signal),
      fetchPillars(minionQuery, [], signal),
    ]);
    if (changed.clock === base.clock || attempt === MAX_PREVIEW_ATTEMPTS) return { ...changed, base };
  }
}

/** Loads the minion's pillars. If the values don't fit in one response, loads just the names. */
async function fetchPillars(
  minionQuery: MinionQuery,
  drafts: readonly UnsavedPillarChange[],
  signal: AbortSignal,
): Promise<MinionPillars> {
  const changes = drafts.map(({ pillar, value, asOutline }) => ({
    op: 'set' as const,
    ...toApiTarget(pillar.pillarenv),
    name: pillar.name,
    ...(asOutline ? { outline: value, ...asOutline } : { value }),
  }));
  const request = async (values: 'show' | 'omit') => {
    const query = { ...minionQuery, values, layers: 'show' } as const;
    const response =
      changes.length === 0
        ? callApi('GET /explain', { query, signal })
        : callApi('POST /explain/preview', { body: { ...query, changes }, signal });
    return { ...(await response), hasValues: values === 'show' };
  };
  return await request('show').catch((error) =>
    isApiErrorWithStatus(error, 422) ? request('omit') : Promise.reject(error),
  );
}
