import { textWidth } from './text-width.cjs';

/** A word with the spaces before it. Quoted text counts as one word, because it is a value or a command to copy. */
const WORD = / *(?:"(?:[^"\\]|\\.)*"|[^ ])+/gu;

/** Breaks text at spaces. A word that is wider than `width` stays whole. */
export function wrap(text: string, width: number): string[] {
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
