import { readFileSync } from 'node:fs';

/** A Markdown table; a `|` within a cell is escaped. */
export function renderTable(titles: readonly string[], rows: readonly (readonly string[])[]): string {
  const formatRow = (cells: readonly string[]) => `| ${cells.map(escapeCell).join(' | ')} |`;
  return [formatRow(titles), `|${' --- |'.repeat(titles.length)}`, ...rows.map(formatRow)].join('\n');
}

function escapeCell(text: string): string {
  return text.replaceAll(/(?<!\\)\|/gu, '\\|').replaceAll('\n', ' ');
}

/** Formats text as inline code. An empty string stays empty. */
export function inlineCode(text: string): string {
  return text === '' ? '' : `\`${text}\``;
}

export function renderPage(title: string, intro: string, ...sections: readonly string[]): string {
  return `${[`# ${title}`, intro, ...sections].join('\n\n')}\n`;
}

/**
 * Extracts the one-line doc comment above each name in a source file's list or object, for display on a page.
 * @throws Error if a name has no such comment
 */
export function readDocComments(file: URL, names: readonly string[]): ReadonlyMap<string, string> {
  const text = readFileSync(file, 'utf8');
  return new Map(
    names.map((name) => {
      const match = new RegExp(String.raw`/\*\* ([^\n]*) \*/\n\s*(?:${name}:|'${name}',)`, 'u').exec(text);
      if (match?.[1] === undefined) throw new Error(`${file.pathname}: ${name} has no one-line comment`);
      return [name, match[1]];
    }),
  );
}
