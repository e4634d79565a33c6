import { ColonnadeError } from '@colonnade/contracts';
import { CsvError, parse } from 'csv-parse/sync';
import { removeFormulaGuard } from '../terminal/csv.ts';

/** `rawCells` holds the original cells, including any apostrophes that guard formulas. */
type Row = { line: number; cells: string[]; rawCells: string[] };
/** The header's titles are lowercase, with spaces replaced by underscores. */
export type CsvTable = { header: Row; rows: Row[]; rowsAboveHeader: Row[] };

const EMPTY_OR_FENCE = /^(?:```\w*)?$/u;
const DELIMITERS = [',', ';', '\t', '|'];
/** The number of rows to search for the header. */
const HEADER_SEARCH_ROWS = 20;

/**
 * Reads CSV the way spreadsheets save it, with any common separator, title rows above the header, and empty rows.
 * @returns undefined if there is no header row
 * @throws ColonnadeError `value_invalid` for an unclosed quote
 */
export function readCsvTable(
  text: string,
  isHeader: (titles: readonly string[]) => boolean,
): CsvTable | undefined {
  const normalizeTitles = ({ cells }: Row) =>
    cells.map((cell) =>
      cell
        .trim()
        .toLowerCase()
        .replace(/[\s-]+/gu, '_'),
    );
  for (const delimiter of DELIMITERS) {
    const topRows = readRows(text, {
      delimiter,
      to: HEADER_SEARCH_ROWS,
      relax_quotes: true,
      skip_records_with_error: true,
    });
    const header = topRows.find((row) => isHeader(normalizeTitles(row)));
    if (header === undefined) continue;
    // In "a, b, c", the space is part of the separator.
    const isSpaced = header.cells.slice(1).every((cell) => cell.startsWith(' '));
    const rows = readRows(text, { delimiter: isSpaced ? [`${delimiter} `, delimiter] : delimiter });
    const headerIndex = rows.findIndex((row) => isHeader(normalizeTitles(row)));
    const headerRow = rows[headerIndex];
    if (headerRow !== undefined)
      return {
        header: { ...headerRow, cells: normalizeTitles(headerRow) },
        rows: rows.slice(headerIndex + 1),
        rowsAboveHeader: rows.slice(0, headerIndex),
      };
  }
  return undefined;
}

function readRows(
  text: string,
  options: { delimiter: string | string[]; to?: number; relax_quotes?: true; skip_records_with_error?: true },
): Row[] {
  const rows: Row[] = [];
  let line = 1;
  try {
    parse(text, {
      ...options,
      record_delimiter: ['\r\n', '\n', '\r'],
      relax_column_count: true,
      on_record(cells) {
        if (!EMPTY_OR_FENCE.test(cells.join('').trim()))
          rows.push({ line, cells: cells.map(removeFormulaGuard), rawCells: cells });
        // Count lines here, because the library counts a CRLF inside a cell as two.
        line += cells.join(' ').split(/\r\n?|\n/u).length;
        return cells;
      },
    });
    return rows;
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    // Don't use the library's message: it quotes the cell, which may be a secret.
    const advice =
      'put the whole cell in quotes, with no spaces around them, and double each quote inside it';
    throw new ColonnadeError('value_invalid', `line ${line} of the CSV has a stray quote: ${advice}`);
  }
}
