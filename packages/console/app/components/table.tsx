import type { ComponentChildren } from 'preact';
import type { LoadState } from '../api/load.ts';
import { formatCount, formatNumber } from '../lib/format.ts';
import { Button } from './controls.tsx';
import { Await } from './states.tsx';

type TableProps<T> = {
  title: string;
  rows: readonly T[];
  columns: Record<string, (row: T) => ComponentChildren>;
};

/** On a phone, a table with more columns than this shows each row as a list. */
const MAX_PHONE_COLUMNS = 4;

export function TableCard<T>({ empty = 'None.', ...table }: TableProps<T> & { empty?: ComponentChildren }) {
  return (
    <section class="sheet">
      <h2>{table.title}</h2>
      {table.rows.length === 0 ? <p class="faint">{empty}</p> : <Table {...table} />}
    </section>
  );
}

type PanelProps = { title: string; count?: number; tools?: ComponentChildren; children: ComponentChildren };

/** A card with a count and controls next to its title. */
export function Panel({ title, count = 0, tools, children }: PanelProps) {
  return (
    <section class="sheet panel" aria-label={title}>
      <header>
        <h2>
          {title} {count > 0 && <small>{formatNumber(count)}</small>}
        </h2>
        {tools}
      </header>
      {children}
    </section>
  );
}

type PagedTableProps<T> = Omit<TableProps<T>, 'rows'> & {
  /** The pages that have been loaded, newest first. */
  pages: LoadState<T[]> & { loadMore?: () => void };
  /** The noun for one row, such as `task`. */
  noun: string;
  isFiltered: boolean;
  empty: ComponentChildren;
};

/** A table that starts with the newest rows, says when there are older ones, and loads them on request. */
export function PagedTable<T>({ pages, noun, isFiltered, empty, ...table }: PagedTableProps<T>) {
  const { loadMore } = pages;
  const nothingFound = loadMore ? `No ${noun} matches so far.` : isFiltered ? `No ${noun} matches.` : empty;
  return (
    <Await loaded={pages} subject={`the ${noun}s`}>
      {(rows) => (
        <>
          {rows.length > 0 ? <Table {...table} rows={rows} /> : <p class="faint">{nothingFound}</p>}
          {loadMore && (
            <div class="row cut">
              <Button onClick={loadMore}>Look further back</Button>
              {rows.length > 0 && (
                <span class="faint">This shows only the newest {formatCount(rows.length, noun)}.</span>
              )}
            </div>
          )}
        </>
      )}
    </Await>
  );
}

export function Table<T>({ title, rows, columns }: TableProps<T>) {
  const names = Object.keys(columns);
  return (
    <table aria-label={title} class={names.length > MAX_PHONE_COLUMNS ? 'stacks' : undefined}>
      <thead>
        <tr>
          {names.map((name) => (
            <th key={name}>{name}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr>
            {Object.entries(columns).map(([name, cell]) => (
              <td key={name} data-name={name}>
                {cell(row)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
