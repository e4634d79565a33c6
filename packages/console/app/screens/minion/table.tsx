import { useMemo } from 'preact/hooks';
import type { Loaded } from '../../api/load.ts';
import { setQuery } from '../../lib/address.ts';
import { formatNumber } from '../../lib/format.ts';
import { focusOn } from '../../lib/keyboard.ts';
import { describeScope } from '../../lib/scopes.ts';
import { showBriefly } from '../../lib/values.ts';
import { Time } from '../../parts/controls.tsx';
import { Icon } from '../../parts/icon.tsx';
import { List } from '../../parts/list.tsx';
import { Await, Instead } from '../../parts/states.tsx';
import { type KeyRow, roleOf } from './rows.ts';

type Heading = { heading: string; count: number };
type TableProps = {
  all: Loaded<KeyRow[]>;
  /** Those that pass the filters. */
  rows: KeyRow[];
  scopes: string[];
  selected: KeyRow | undefined;
  span: string;
  notice: string | null | undefined;
  onOpen: () => void;
};

const isHeading = (row: KeyRow | Heading): row is Heading => 'heading' in row;

/** The colonnade: a row for each key, and a column for each scope in the order applied. */
export function KeyTable({ all, rows, scopes, selected, span, notice, onOpen }: TableProps) {
  const lines = useMemo(() => withHeadings(rows, span), [rows, span]);
  const select = (row: KeyRow | Heading) => isHeading(row) || setQuery({ key: row.name });
  const open = (row: KeyRow | Heading, byKeyboard: boolean) => {
    select(row);
    onOpen();
    if (byKeyboard) setTimeout(() => ['.why', '.why .actions button'].forEach(focusOn));
  };
  const list = selected && (
    <List
      isPrimary
      label="Keys"
      rows={lines}
      isHeading={isHeading}
      onOpen={open}
      selection={{ index: lines.indexOf(selected), set: select }}
    >
      {(row) =>
        isHeading(row) ? <HeadingLine {...row} scopes={scopes} /> : <KeyLine row={row} scopes={scopes} />
      }
    </List>
  );
  return (
    <div class="table keys" style={{ '--scopes': scopes.length || 3 }}>
      <div class="cols">
        <span>Key</span>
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
      <Await loaded={all} what="this minion">
        {({ length }) => list ?? (length > 0 ? <p class="none">No key fits this filter.</p> : <NoKeys />)}
      </Await>
      {notice && <p class="notice">{notice}</p>}
    </div>
  );
}

function NoKeys() {
  return (
    <Instead title="This minion gets no pillar">
      <p>Create one for all minions, for one of its collections, or for this minion.</p>
      <code>colonnade pillar create --help</code>
    </Instead>
  );
}

function withHeadings(rows: KeyRow[], span: string): (KeyRow | Heading)[] {
  const tone = rows[0]?.tone;
  if (tone === undefined) return rows;
  const [first, second] = (
    {
      fresh: [`Changed in ${span}`, 'As before'],
      past: ['Differs from now', 'Same as now'],
      draft: ['Would change', 'Would stay'],
    } as const
  )[tone];
  const groups = Map.groupBy(rows, (row) => (row.tone ? first : second));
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
        {scopes.map((scope) => (
          <i key={scope} />
        ))}
      </span>
    </div>
  );
}

function KeyLine({ row, scopes }: { row: KeyRow; scopes: string[] }) {
  const { name, shown, layers, tone = '', note, change } = row;
  const { by, at } = change ?? layers[0] ?? {};
  const places = layers.map(({ pillarenv }) => scopes.indexOf(pillarenv));
  const isOnLine = (index: number) => index > Math.min(...places) && index <= Math.max(...places);
  const origin = layers.map(({ pillarenv }) => describeScope(pillarenv).name).join(' over ');
  return (
    <div class={`key ${tone}`}>
      <span class="name mono">
        <span title={name}>{name}</span>
        {shown?.is_secret && <Icon name="lock" />}
        {row.isWaiting && <small>waits</small>}
      </span>
      <span class="layers" role="img" aria-label={`from ${origin || 'no scope'}`}>
        {scopes.map((scope, index) => (
          <i key={scope} class={`${roleOf(row, scope)} ${isOnLine(index) ? 'run' : ''}`} />
        ))}
      </span>
      <span class="value mono">
        {shown ? <span>{showBriefly(shown)}</span> : <span class="unset">not set</span>}
        {note && <small class={tone === 'fresh' ? 'was' : 'is'}>{note}</small>}
      </span>
      <span class="last">
        <span>{by}</span>
        {at && <Time at={at} />}
      </span>
    </div>
  );
}
