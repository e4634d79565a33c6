const SLIPS: readonly (readonly [RegExp, string])[] = [
  [/^(?:```|~~~)/mu, 'a Markdown fence; remove this line'],
  [/^[ -]*(?:\w[\w./-]*:)?[\u00a0\u2007\u202f]/mu, 'a no-break space; use a regular space'],
];

/**
 * Looks for artifacts of pasting from a web page or chat in invalid YAML. The parser would report an error only several
 * lines later.
 */
export function findPasteArtifact(text: string): { offset: number; what: string } | undefined {
  for (const [pattern, what] of SLIPS) {
    const found = pattern.exec(text);
    if (found !== null) return { offset: found.index + found[0].length - 1, what };
  }
  return undefined;
}
