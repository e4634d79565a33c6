/**
 * Matches cells that a spreadsheet would run as formulas. Leading apostrophes match too, so that the guard can be
 * reversed.
 */
const FORMULA = /^'*\s*[=+\-@\t\r]/u;
const NUMBER = /^-\d+(?:\.\d+)?$/u;

/**
 * Formats one CSV row (RFC 4180). Formulas get a leading apostrophe, and the `-` that tables show for empty cells is
 * dropped.
 */
export function formatCsvLine(cells: readonly string[]): string {
  return cells
    .map((cell) => (cell === '-' ? '' : cell))
    .map((cell) => (FORMULA.test(cell) && !NUMBER.test(cell) ? `'${cell}` : cell))
    .map((cell) => (/[",;\t\r\n]/u.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell))
    .join(',');
}

/** Removes the apostrophe that formatCsvLine puts before a formula. */
export function removeFormulaGuard(cell: string): string {
  return cell.startsWith("'") && FORMULA.test(cell) ? cell.slice(1) : cell;
}
