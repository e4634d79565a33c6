import { describeOmittedLookups } from '@colonnade/api-client/explained-lookups';
import { describeWithheldKeys } from '@colonnade/api-client/lookups';
import { getLookupName } from '@colonnade/contracts/lookup-names';
import { minionEnv } from '@colonnade/contracts/pillarenv';
import { formatShortList } from '@colonnade/contracts/short-list';
import { formatName } from '@colonnade/value/json';
import { useMemo } from 'preact/hooks';
import { canReadAsTeam } from '../../api/permissions.ts';
import { Button, FilterInput, ViewFilterChip } from '../../components/controls.tsx';
import { NewPillarButton } from '../../components/new-pillar.tsx';
import { linkTo, route } from '../../lib/router.ts';
import { describeScope } from '../../lib/scopes.ts';
import { isExportStopMarker } from '../../lib/values.ts';
import { EditMembershipsButton } from '../minions/memberships.tsx';
import { PillarDeliveryStatusLine } from '../minions/state.tsx';
import { DraftTray, type PreviewedDrafts, usePreviewedDrafts } from './drafts.tsx';
import { ExplainPanel } from './explain-panel.tsx';
import { GenerationLagNotice } from './generation.tsx';
import { MinionHeading } from './heading.tsx';
import { Policies } from './policies.tsx';
import { buildMissingRow, type MinionPillarRow, type MinionPillars, mayBeUnlisted } from './rows.ts';
import { selectPillar } from './selection.ts';
import { MinionPillarTable } from './table.tsx';
import { MinionTimeline } from './timeline.tsx';
import { useMinionPillars } from './use-minion.ts';

const ROW_FILTERS: { id?: string; label: string; matches: (row: MinionPillarRow) => boolean }[] = [
  { label: 'All', matches: () => true },
  { id: 'overridden', label: 'Overridden', matches: ({ layers }) => layers.length > 1 },
  { id: 'secrets', label: 'Secrets', matches: ({ shown }) => shown?.is_secret === true },
  { id: 'own', label: 'Its own', matches: ({ layers }) => layers[0]?.tgt_type === 'minion' },
  { id: 'waiting', label: 'Waiting', matches: ({ isWaiting }) => isWaiting === true },
];

/** Shows each of a minion's pillars, with its value and the scopes that it overrides. */
export function MinionScreen({ master, id }: { master: string; id: string }) {
  const drafts = usePreviewedDrafts({ master, minion_id: id });
  const minion = useMinionPillars(master, id, drafts.changes);
  const { rows, current, changes, span, policies, generation } = minion;
  return (
    <div class="page">
      <Title master={master} id={id} current={current} rows={rows.data} policies={policies?.order.length} />
      <BrokenReferences rows={rows.data ?? []} />
      <PillarDeliveryStatusLine master={master} id={id} />
      {generation && <GenerationLagNotice generation={generation} />}
      {minion.withheld && <p class="notice">{describeWithheldKeys(minion.withheld)}</p>}
      <LookupNotes minion={minion} />
      <MinionTimeline changes={changes} span={span} isPreview={drafts.changes.length > 0} />
      <div class="split" aria-busy={rows.isStale}>
        {route.value.query.show === 'policies' && policies ? (
          <Policies {...policies} />
        ) : (
          <Keys minion={minion} drafts={drafts} />
        )}
      </div>
      {drafts.changes.length > 0 && <DraftTray drafts={drafts} />}
    </div>
  );
}

function LookupNotes({ minion }: { minion: ReturnType<typeof useMinionPillars> }) {
  const { lookups, showAllLookups } = minion;
  const omitted = describeOmittedLookups(lookups);
  // Every lookup is explained for `base`, where only a name without a shared value fails.
  const failing = lookups?.failing.map(({ name }) => formatName(getLookupName(name) ?? name)) ?? [];
  return (
    <>
      {failing.length > 0 && (
        <p class="notice">
          Lookups in base fail for {formatShortList(failing, MAX_BROKEN_SHOWN)}, because only environments
          have values.
        </p>
      )}
      {omitted && (
        <p class="notice">
          {omitted}{' '}
          <Button class="link" onClick={showAllLookups}>
            Show them
          </Button>
        </p>
      )}
    </>
  );
}

function Keys({ minion, drafts }: { minion: ReturnType<typeof useMinionPillars>; drafts: PreviewedDrafts }) {
  const { rows, current, span, notice, withheld, lookups } = minion;
  const { key, q = '', show, front } = route.value.query;
  const visible = useMemo(() => {
    const rowFilter = ROW_FILTERS.find((candidate) => candidate.id === show);
    return (
      rows.data?.filter(
        (row) => rowFilter?.matches(row) !== false && row.name.toLowerCase().includes(q.trim().toLowerCase()),
      ) ?? []
    );
  }, [rows.data, q, show]);
  const isMissing = key !== undefined && rows.data?.every(({ name }) => name !== key);
  // The panel would say that the minion doesn't get it.
  const missingRow =
    isMissing && !mayBeUnlisted({ withheld, lookups }, key) ? buildMissingRow(key) : undefined;
  const selected = isMissing ? missingRow : (visible.find(({ name }) => name === key) ?? visible[0]);
  const scopes = useMemo(
    () => omitEmptyScopes(current?.scopes.filter(isShownScope) ?? [], rows.data ?? []),
    [current, rows.data],
  );
  return (
    <>
      <MinionPillarTable
        allRows={rows}
        rows={visible}
        scopes={scopes}
        selected={selected}
        span={span.label}
        notice={notice}
      />
      {selected && !rows.error && (
        <ExplainPanel
          key={selected.name}
          row={selected}
          scopes={scopes}
          drafts={drafts}
          isOpen={key !== undefined && front !== 'list'}
          onClose={() => selectPillar(selected.name)}
        />
      )}
    </>
  );
}

const MAX_BROKEN_SHOWN = 5;

/** A single broken reference in a delivered pillar makes the whole merge fail. */
function BrokenReferences({ rows }: { rows: readonly MinionPillarRow[] }) {
  const broken = rows.flatMap(({ name, shown }) =>
    shown?.hidden
      ? []
      : (shown?.fields ?? [])
          .filter(({ fault }) => fault !== undefined)
          .map(({ path, marker }) => ({ name, path, marker })),
  );
  if (broken.length === 0) return null;
  return (
    <p class="alarm" role="alert">
      <b>With these values, the minion gets no pillar.</b>{' '}
      {broken.every(({ marker }) => isExportStopMarker(marker)) ? 'Stopped by the export' : 'Broken'}:{' '}
      {broken.slice(0, MAX_BROKEN_SHOWN).map(({ name, path }) => (
        <>
          <a class="mono" href={linkTo(route.value.path, { ...route.value.query, key: name })}>
            {formatName(path === '' ? name : `${name}:${path}`)}
          </a>{' '}
        </>
      ))}
      {broken.length > MAX_BROKEN_SHOWN && `and ${broken.length - MAX_BROKEN_SHOWN} more`}
    </p>
  );
}

type TitleProps = {
  master: string;
  id: string;
  current?: MinionPillars;
  rows?: MinionPillarRow[];
  policies?: number;
};

function Title({ master, id, current, rows, policies }: TitleProps) {
  const memberships = current?.pillarenv.split(',').filter((env) => env.startsWith('collection:')) ?? [];
  // Count pillars that the minion doesn't have only in the waiting view, because a deletion can be waiting for a
  // generation.
  const countRows = ({ id, matches }: (typeof ROW_FILTERS)[number]) =>
    rows?.filter((row) => matches(row) && (row.shown !== undefined || id === 'waiting')).length;
  return (
    <div class="title">
      <MinionHeading
        master={master}
        id={id}
        collections={memberships.map((env) => describeScope(env).name)}
      />
      <div class="tools">
        <FilterInput
          label="Filter pillars"
          isDisabled={policies !== undefined && route.value.query.show === 'policies'}
        />
        {ROW_FILTERS.filter((rowFilter) => rowFilter.id !== 'waiting' || current?.generation).map(
          (rowFilter) => (
            <ViewFilterChip
              key={rowFilter.label}
              id={rowFilter.id}
              label={rowFilter.label}
              count={countRows(rowFilter)}
            />
          ),
        )}
        {policies !== undefined && <ViewFilterChip id="policies" label="Policies" count={policies} />}
        <EditMembershipsButton master={master} id={id} />
        {route.value.query.at === undefined && (
          <NewPillarButton pillarenv={minionEnv(id, master)} scopes={current?.scopes} />
        )}
      </div>
    </div>
  );
}

/** A team sees the merge without the layer of `MASTER.secrets`, which it can't read. */
function isShownScope(pillarenv: string): boolean {
  return !pillarenv.startsWith('collection:') || canReadAsTeam(pillarenv);
}

/** With more than eight scopes, the empty ones get no column. */
function omitEmptyScopes(scopes: string[], rows: readonly MinionPillarRow[]): string[] {
  if (scopes.length <= 8) return scopes;
  const usedScopes = new Set(rows.flatMap(({ layers }) => layers.map(({ pillarenv }) => pillarenv)));
  return scopes.filter((scope) => usedScopes.has(scope));
}
