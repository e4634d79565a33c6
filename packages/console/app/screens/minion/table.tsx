import { getLookupName } from '@colonnade/contracts/lookup-names';
import { useMemo } from 'preact/hooks';
import type { LoadState } from '../../api/load.ts';
import { PillarNameLabel, Time } from '../../components/controls.tsx';
import { Icon } from '../../components/icon.tsx';
import { VirtualList } from '../../components/list.tsx';
import { Await, EmptyState } from '../../components/states.tsx';
import { formatNumber } from '../../lib/format.ts';
import { focusOn } from '../../lib/keyboard.ts';
import { toPolicyDefinitionSummary } from '../../lib/policies.ts';
import { describeScope } from '../../lib/scopes.ts';
import { formatShortValue } from '../../lib/values.ts';
import { getLayerMergeStatus, isPolicyDefinitionRow, type MinionPillarRow } from './rows.ts';
import { openPillar, selectPillar } from './selection.ts';

type Heading = { heading: string; count: number };
type TableProps = {
  allRows: LoadState<MinionPillarRow[]>;
  /** The rows that match the filters. */
  rows: MinionPillarRow[];
  scopes: string[];
  selected: MinionPillarRow | undefined;
  span: string;
  notice: string | null | undefined;
};

const DEFINITIONS_HEADING = 'Policy definitions';

const isHeading = (row: MinionPillarRow | Heading): row is Heading => 'heading' in row;

/** The pillar table, with a row for each pillar and a column for each scope in the order applied. */
export function MinionPillarTable({ allRows, rows, scopes, selected, span, notice }: TableProps) {
  const lines = useMemo(() => withHeadings(rows, span), [rows, span]);
  const select = (row: MinionPillarRow | Heading) => isHeading(row) || selectPillar(row.name);
  const onOpen = (row: MinionPillarRow | Heading, byKeyboard: boolean) => {
    if (!isHeading(row)) openPillar(row.name);
    if (byKeyboard) setTimeout(() => ['.why', '.why .actions button'].forEach(focusOn));
  };
  const list = selected && rows.length > 0 && (
    <VirtualList
      isPrimary
      label="Pillars"
      rows={lines}
      isHeading={isHeading}
      onOpen={onOpen}
      selection={{ index: lines.indexOf(selected), set: select }}
    >
      {(row) =>
        isHeading(row) ? <HeadingLine {...row} scopes={scopes} /> : <KeyLine row={row} scopes={scopes} />
      }
    </VirtualList>
  );
  return (
    <div
      class={isCrowded(scopes) ? 'table keys crowded' : 'table keys'}
      style={{ '--scopes': scopes.length || 3 }}
    >
      <div class="cols">
        <span>Pillar</span>
        <span class="layers">
          {scopes.map(describeScope).map(({ name, short, link }) => (
            <a key={link} href={link} title={name}>
              {short}
            </a>
          ))}
        </span>
        <span>Value</span>
        <span>Last change</span>
      </div>
      <Await loaded={allRows} subject="this minion">
        {({ length }) =>
          list ?? (length > 0 ? <p class="none">No pillars match this filter.</p> : <NoKeys />)
        }
      </Await>
      {notice && <p class="notice">{notice}</p>}
    </div>
  );
}

/** Whether the scopes' headings must be turned on their side to stay whole and leave room for the values. */
function isCrowded(scopes: string[]): boolean {
  return scopes.length > 5 || scopes.some((scope) => describeScope(scope).short.length > 7);
}

function NoKeys() {
  return (
    <EmptyState title="This minion gets no pillar">
      <p>Create one in base, in one of its collections, or for this minion.</p>
    </EmptyState>
  );
}

/** Groups the rows: changed pillars first, then the other pillars, then rules, directives and techniques. */
function withHeadings(rows: MinionPillarRow[], span: string): (MinionPillarRow | Heading)[] {
  const headingsByTone = {
    none: ['', 'Pillars'],
    fresh: [`Changed in ${span}`, 'As before'],
    past: ['Differs from now', 'Same as now'],
    draft: ['Would change', 'Would not change'],
  } as const;
  const [changedHeading, unchangedHeading] = headingsByTone[rows[0]?.tone ?? 'none'];
  const groups = Map.groupBy(rows, (row) =>
    row.tone ? changedHeading : isPolicyDefinitionRow(row) ? DEFINITIONS_HEADING : unchangedHeading,
  );
  if (groups.size === 1 && groups.has('Pillars')) return rows;
  return [...groups].flatMap(([heading, group]) => [{ heading, count: group.length }, ...group]);
}

function HeadingLine({ heading, count, scopes }: Heading & { scopes: string[] }) {
  return (
    <div class="key heading">
      <span>
        {heading}
        <em>{formatNumber(count)}</em>
      </span>
      <span class="layers">
        <Marks roles={scopes.map(() => 'unset').join()} />
      </span>
    </div>
  );
}

function KeyLine({ row, scopes }: { row: MinionPillarRow; scopes: string[] }) {
  const { name, shown, layers, tone = '', note, change } = row;
  const { by, at } = change ?? layers[0] ?? {};
  const definition = toPolicyDefinitionSummary(name, shown);
  const isLookup = shown?.hidden === true && getLookupName(name) !== undefined;
  const origin = layers.map(({ pillarenv }) => describeScope(pillarenv).name).join(' over ');
  return (
    <div class={`key ${tone}`}>
      <span class={`name mono ${shown?.is_secret || shown?.hidden || row.isWaiting ? '' : 'alone'}`}>
        <span title={name}>
          <PillarNameLabel name={name} definition={definition} />
        </span>
        {shown?.is_secret && <Icon name="lock" />}
        {shown?.hidden && !isLookup && <small>hidden</small>}
        {row.isWaiting && <small>waiting</small>}
      </span>
      <span class="layers" role="img" aria-label={`from ${origin || 'no scope'}`}>
        <Marks roles={scopes.map((scope) => getLayerMergeStatus(row, scope)).join()} />
      </span>
      <span class={`value ${definition ? '' : 'mono'} ${note || isLookup || row.lookupEnvs ? '' : 'alone'}`}>
        {shown ? (
          <span>{definition?.summary ?? formatShortValue(shown)}</span>
        ) : (
          <span class="unset">not set</span>
        )}
        {isLookup && <small class="faint">may be looked up</small>}
        {row.lookupEnvs && <small class="faint">other values for {row.lookupEnvs.join(', ')}</small>}
        {note && <small class={tone === 'fresh' ? 'was' : 'is'}>{note}</small>}
      </span>
      <span class="last">{by}</span>
      {at && <Time at={at} />}
    </div>
  );
}

/**
 * Draws a column for each scope, a block for each layer, and a line from the first layer to the last. `roles` is a
 * string so that identical rows are not rerendered.
 */
function Marks({ roles }: { roles: string }) {
  return useMemo(() => {
    const roleList = roles.split(',');
    const isLayer = (role: string) => role !== 'unset' && role !== 'gone';
    const first = roleList.findIndex(isLayer);
    const spanned = roleList.findLastIndex(isLayer) - first + 1;
    return (
      <>
        {roleList.map((_, index) => (
          <u style={{ gridColumn: `${index + 1}` }} />
        ))}
        {spanned > 1 && <s style={{ gridColumn: `${first + 1} / span ${spanned}`, '--spanned': spanned }} />}
        {roleList.map(
          (role, index) => role !== 'unset' && <i class={role} style={{ gridColumn: `${index + 1}` }} />,
        )}
      </>
    );
  }, [roles]);
}
