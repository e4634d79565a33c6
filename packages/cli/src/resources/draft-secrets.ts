// Guesses whether the draft of a failed edit has a secret, in which case it must not stay on disk.
import { findLikelySecrets } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';

const FILLED_SECRET = /!secret[ \t]+(?:[^\s#,\]}]|#\S)/u;
const STORED_SECRET = /^(?<start>.*?)(?<marker>!(?:sealed|generate)\b.*)$/u;
const HARMLESS_TAG = /^!(?:secret|sealed|generate|ref)\b/u;
/** Also accepts the usual typos: `=`, or no space after the colon. */
const KEY = /(?<![\w.-])(?<key>[\w.-]+)["']?[ \t]*[:=]/gu;

/** Whether an outline has a likely secret that the stored one lacks. */
export function addsLikelySecret(name: string, before: Value, after: Value): boolean {
  const stored = new Set(findLikelySecrets([name], before).map(({ text }) => text));
  return findLikelySecrets([name], after).some(({ text }) => !stored.has(text));
}

/** Reads a draft line by line, because it isn't valid YAML. */
export function mayHaveSecret(name: string, original: string, draft: string): boolean {
  if (FILLED_SECRET.test(draft)) return true;
  const originalLines = new Set(original.split('\n').map((line) => line.trim()));
  const overwrittenStarts = [...originalLines].flatMap((line) => {
    const { start = '', marker = '' } = STORED_SECRET.exec(line)?.groups ?? {};
    return draft.includes(marker) ? [] : start.trim();
  });
  const parents: { indent: number; key: string }[] = [];
  for (const rawLine of draft.split('\n')) {
    const line = rawLine.trim();
    const indent = rawLine.search(/[^\s-]/u);
    if (indent < 0) continue;
    while ((parents.at(-1)?.indent ?? -1) >= indent) parents.pop();
    const fields = splitFields(rawLine.slice(indent));
    const keys = [name, ...parents.map(({ key }) => key)];
    const [, first] = fields;
    if (first?.key !== undefined) parents.push({ indent, key: first.key });
    if (originalLines.has(line)) continue;
    const plain = fields.filter(({ text }) => text !== '' && !HARMLESS_TAG.test(text));
    if (plain.length > 0 && overwrittenStarts.some((start) => line.startsWith(start))) return true;
    // A URL with a password is only recognized as a whole.
    if (findLikelySecrets([], line).length > 0) return true;
    for (const { key, text } of plain)
      if (findLikelySecrets(key === undefined ? keys : [...keys, key], text).length > 0) return true;
  }
  return false;
}

/** The first field is the text before any key. */
function splitFields(line: string): { key: string | undefined; text: string }[] {
  const parts = line.split(KEY);
  return parts.flatMap((part, index) =>
    index % 2 === 0 ? { key: parts[index - 1], text: part.replace(/[\s"',[\]{}]+/gu, ' ').trim() } : [],
  );
}
