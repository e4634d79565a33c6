import { textWidth } from './text-width.cjs';

/** A word with the spaces before it. Quoted text and commands count as one word, because people copy them. */
const WORD = / *(?:"(?:[^"\\]|\\.)*"|`[^`]*`|colonnade (?:(?![.,;] ).)+|[^ ])+/gu;

/** Breaks text at spaces. A word that is wider than `width` stays whole. */
export function wrapText(text: string, width: number): string[] {
  if (textWidth(text) <= width) return [text];
  const lines: string[] = [];
  let line = '';
  for (const word of text.trimEnd().match(WORD) ?? []) {
    const fits = line === '' || textWidth(line + word) <= width;
    if (!fits) lines.push(line);
    line = fits ? line + word : word.trimStart();
  }
  return [...lines, line];
}
