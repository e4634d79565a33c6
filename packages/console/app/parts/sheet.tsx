import type { ComponentChildren } from 'preact';

type SheetProps<T> = {
  title: string;
  rows: readonly T[];
  columns: Record<string, (row: T) => ComponentChildren>;
  empty?: ComponentChildren;
};

export function Sheet<T>({ title, rows, columns, empty = 'None.' }: SheetProps<T>) {
  return (
    <section class="sheet">
      <h2>{title}</h2>
      {rows.length === 0 ? (
        <p class="faint">{empty}</p>
      ) : (
        <table aria-label={title}>
          <thead>
            <tr>
              {Object.keys(columns).map((name) => (
                <th key={name}>{name}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map((row) => (
              <tr>
                {Object.entries(columns).map(([name, cell]) => (
                  <td key={name}>{cell(row)}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}
