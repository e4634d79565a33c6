import { describeWithheldKeys } from '@colonnade/api-client/lookups';
import type { ExplainResponse } from '@colonnade/contracts';
import { formatShortList } from '@colonnade/contracts/short-list';
import { formatName } from '@colonnade/value/json';
import { useState } from 'preact/hooks';
import { callApi, isApiErrorWithStatus } from '../../api/client.ts';
import { type LoadState, useLoad } from '../../api/load.ts';
import { canOpenMinion, canReadMerge } from '../../api/merge-access.ts';
import { Button } from '../../components/controls.tsx';
import { formatCount, formatNumber } from '../../lib/format.ts';
import { describeScope } from '../../lib/scopes.ts';
import { formatShortValue } from '../../lib/values.ts';
import {
  diffMergedPillars,
  findBrokenReferences,
  type MergedPillarEntry,
  type MergedPillarEntryChange,
} from './compare.ts';

/** Kept small so that one long group does not push the others out of view. */
const MAX_ROWS_SHOWN = 8;
const MAX_BROKEN_SHOWN = 5;
const GROUPS = [
  ['lost', 'Loses'],
  ['changed', 'Gets a different value for'],
  ['gained', 'Gains'],
] as const;

/** A minion and the explicit memberships that it would have. `isNew` means that it is not registered yet. */
type MembershipChange = { master: string; id: string; collections: readonly string[]; isNew?: boolean };
type PreviewResult = ReturnType<typeof diffMergedPillars> & {
  broken: string[];
  byRule: string[];
  warnings: string[];
  hasValues: boolean;
  withheld: ExplainResponse['withheld'];
};

/**
 * `isSettled` is true once loading has finished, and `data` is null if the user may not read the merge. A failed preview
 * does not prevent saving.
 */
export type MembershipPreview = LoadState<PreviewResult | null> & { isSettled: boolean };

/** Previews what a minion would gain and lose with different memberships. */
export function useMembershipPreview(change: MembershipChange | undefined): MembershipPreview {
  const loaded = useLoad(
    async (signal) => {
      if (change === undefined) return undefined;
      if (!(await (change.isNew ? canOpenMinion(change) : canReadMerge(change, signal)))) return null;
      // The values may not fit in one response.
      return await loadPreview(change, 'show', signal).catch((error) =>
        isApiErrorWithStatus(error, 422) ? loadPreview(change, 'omit', signal) : Promise.reject(error),
      );
    },
    [JSON.stringify(change)],
  );
  return { ...loaded, isSettled: !loaded.isStale };
}

async function loadPreview(
  change: MembershipChange,
  values: 'show' | 'omit',
  signal: AbortSignal,
): Promise<PreviewResult> {
  const query = { master: change.master, minion_id: change.id, values, lookups: 'all' } as const;
  const body = { ...query, collections: [...change.collections], with_rules: true };
  const [before, after] = await Promise.all([
    change.isNew ? undefined : callApi('GET /explain', { query, signal }),
    callApi('POST /explain/preview', { body, signal }),
  ]);
  const hasValues = values === 'show';
  const withheld = after.withheld ?? before?.withheld;
  const names = new Set([before, after].flatMap((side) => side?.withheld?.names ?? []));
  const omitWithheld = (keys: ExplainResponse['keys'] = []) => keys.filter(({ name }) => !names.has(name));
  return {
    ...diffMergedPillars(omitWithheld(before?.keys), omitWithheld(after.keys), hasValues),
    withheld: withheld && { ...withheld, names: [...names] },
    broken: findBrokenReferences(after.keys),
    byRule: after.rule_collections ?? [],
    warnings: after.warnings ?? [],
    hasValues,
  };
}

/** Lists the pillars that a minion would gain, lose, or get a different value for. */
export function MembershipPreviewList({ preview: { data, error, isStale } }: { preview: MembershipPreview }) {
  // A rule may put a new minion in a collection that the user can't read.
  if (data === null || isApiErrorWithStatus(error, 403))
    return <p class="faint">Your role does not let you see what this minion gains and loses.</p>;
  if (error) return <p class="alarm">Could not preview what the minion gains and loses: {error.message}.</p>;
  if (data === undefined) return isStale ? <p class="faint">Comparing…</p> : null;
  const { broken, byRule, warnings, hasValues, withheld } = data;
  const groups = GROUPS.filter(([group]) => data[group].length > 0);
  return (
    <section class="outlook" aria-label="Effects" aria-busy={isStale}>
      {byRule.length > 0 && <p class="faint">By rule, it is in {byRule.map(formatName).join(', ')}.</p>}
      {broken.length > 0 && (
        <p class="alarm" role="alert">
          <b>The minion would get no pillar.</b> Broken references:{' '}
          {formatShortList(broken.map(formatName), MAX_BROKEN_SHOWN)}.
        </p>
      )}
      {warnings.map((warning) => (
        <p key={warning}>Warning: {warning}</p>
      ))}
      {withheld && <p class="faint">{describeWithheldKeys(withheld)}</p>}
      {groups.length === 0 && <p>None of this minion's {withheld && 'other '}pillars would change.</p>}
      {groups.map(([group, label]) => (
        <Group key={group} label={label} changes={data[group]} hasValues={hasValues} />
      ))}
    </section>
  );
}

function Group({
  label,
  changes,
  hasValues,
}: {
  label: string;
  changes: MergedPillarEntryChange[];
  hasValues: boolean;
}) {
  const [isExpanded, setExpanded] = useState(false);
  const title = `${label} ${formatCount(changes.length, 'pillar')}`;
  const formatPillar = (pillar: MergedPillarEntry) =>
    hasValues ? formatShortValue(pillar) : `from ${formatName(describeScope(pillar.winner.pillarenv).name)}`;
  return (
    <>
      <h4>{title}</h4>
      <ul class="mono" aria-label={title}>
        {(isExpanded ? changes : changes.slice(0, MAX_ROWS_SHOWN)).map(({ name, before, after }) => (
          <li key={name}>
            <b>{formatName(name)}</b>
            {before && <span class="was">{formatPillar(before)}</span>}
            {before && after && <i>→</i>}
            {after && <span class="is">{formatPillar(after)}</span>}
          </li>
        ))}
      </ul>
      {changes.length > MAX_ROWS_SHOWN && (
        <Button class="link" onClick={() => setExpanded(!isExpanded)}>
          {isExpanded ? 'Show fewer' : `Show ${formatNumber(changes.length - MAX_ROWS_SHOWN)} more`}
        </Button>
      )}
    </>
  );
}
