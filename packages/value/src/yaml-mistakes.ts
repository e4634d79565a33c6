import { CST, type Document, Lexer, Scalar, visit } from 'yaml';
import { escapeCharacter } from './invisible.ts';

type YamlMistake = { offset: number; message: string };

export const LONE_CR_MESSAGE = 'a line that ends with CR alone; save the file with LF or CRLF line endings';

const MISTAKE_PATTERNS: readonly (readonly [RegExp, string])[] = [
  [/\r(?!\n)/u, LONE_CR_MESSAGE],
  [/^(?:```|~~~)/mu, 'a Markdown fence; remove this line'],
  [/^[ -]*(?:\w[\w./-]*:)?[\u00a0\u2007\u202f]/mu, 'a no-break space; use a regular space'],
];

/**
 * Looks for the real cause of an error in YAML, such as an artifact of pasting from a web page. The parser would report
 * something else, often several lines later.
 * @param errorOffset where the parser stopped
 */
export function findYamlMistake(text: string, errorOffset = text.length): YamlMistake | undefined {
  for (const [pattern, message] of MISTAKE_PATTERNS) {
    const match = pattern.exec(text);
    if (match !== null) return { offset: match.index + match[0].length - 1, message };
  }
  return findOpenQuote(text, errorOffset);
}

/** The lexer's signals, which are not part of the text. */
const SIGNALS: readonly string[] = [CST.DOCUMENT, CST.FLOW_END, CST.SCALAR];

function findOpenQuote(text: string, errorOffset: number): YamlMistake | undefined {
  let offset = 0;
  let previous = '';
  for (const token of new Lexer().lex(text)) {
    if (offset > errorOffset) break;
    // A plain or block scalar may start with a quote too, but a signal precedes it.
    const quote = previous === CST.SCALAR ? undefined : /^["']/u.exec(token)?.[0];
    if (quote !== undefined && !token.slice(1).endsWith(quote))
      return { offset, message: `a quote that is not closed; add the closing ${quote}` };
    if (!SIGNALS.includes(token)) offset += token.length;
    previous = token;
  }
  return undefined;
}

/** Matches up to a character that looks like indentation, or like nothing, but that YAML reads as text. */
const FALSE_INDENT = /^[ -]*[\u00a0\u1680\u2000-\u200d\u202f\u205f\u2060\u3000]/gmu;

/**
 * Looks for indentation with no-break spaces and the like. Such YAML is often valid, but the indented field leaves its
 * mapping. These characters are fine inside quotes and block scalars.
 */
export function findSpecialSpaceIndent(text: string, document: Document.Parsed): YamlMistake | undefined {
  const offsets = Array.from(text.matchAll(FALSE_INDENT), (match) => match.index + match[0].length - 1);
  if (offsets.length === 0) return undefined;
  const quoted = new Uint8Array(text.length);
  visit(document, {
    Scalar(_, { type, range }) {
      if (type !== Scalar.PLAIN && range) quoted.fill(1, range[0], range[1]);
    },
  });
  const offset = offsets.find((candidate) => quoted[candidate] === 0);
  if (offset === undefined) return undefined;
  const character = escapeCharacter(text.charAt(offset));
  return {
    offset,
    message: `the indentation has a no-break or other special space (${character}); use regular spaces`,
  };
}
