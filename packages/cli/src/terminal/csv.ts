/** A spreadsheet runs such a cell as a formula. Apostrophes before it count too, so that guarding can be undone. */
const FORMULA = /^'*\s*[=+\-@\t\r]/u;
const NUMBER = /^-\d+(?:\.\d+)?$/u;

/** One row of CSV (RFC 4180). A formula gets an apostrophe, and the dash that tables show for nothing is left out. */
export function csvLine(cells: readonly string[]): string {
  return cells
    .map((cell) => (cell === '-' ? '' : cell))
    .map((cell) => (FORMULA.test(cell) && !NUMBER.test(cell) ? `'${cell}` : cell))
    .map((cell) => (/[",;\t\r\n]/u.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell))
    .join(',');
}

/** A cell without the apostrophe that csvLine puts before a formula. */
export function unguard(cell: string): string {
  return cell.startsWith("'") && FORMULA.test(cell) ? cell.slice(1) : cell;
}
