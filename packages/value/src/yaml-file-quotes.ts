/** The characters that yamlfmt escapes, apart from the double quote. */
const ESCAPED = /[\\\0-\x1f\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/gu;

const NAMED_ESCAPES: Readonly<Record<string, string>> = {
  '\0': '0',
  '\x07': 'a',
  '\b': 'b',
  '\t': 't',
  '\n': 'n',
  '\v': 'v',
  '\f': 'f',
  '\r': 'r',
  '\x1b': 'e',
  '\\': '\\',
  '\x85': 'N',
  '\u2028': 'L',
  '\u2029': 'P',
};

/** Quotes a string with the quotes that prettier would choose and the escapes that yamlfmt would. */
export function quoteForFormatters(text: string): string {
  const escaped = text.replaceAll(
    ESCAPED,
    (character) => `\\${NAMED_ESCAPES[character] ?? toHexEscape(character)}`,
  );
  return escaped === text && text.includes('"')
    ? `'${text.replaceAll("'", "''")}'`
    : `"${escaped.replaceAll('"', '\\"')}"`;
}

function toHexEscape(character: string): string {
  const hex = (character.codePointAt(0) ?? 0).toString(16).toUpperCase();
  return hex.length <= 2 ? `x${hex.padStart(2, '0')}` : `u${hex}`;
}
