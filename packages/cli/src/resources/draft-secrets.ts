// Guesses whether the draft of a failed edit has a secret, in which case it must not stay on disk.
import { findLikelySecrets } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';

const FILLED_SECRET = /!secret[ \t]+(?:[^\s#,\]}]|#\S)/u;
const STORED_SECRET = /!(?:sealed|generate)\b.*/gu;
/** The key of a line, or the dash of a list item that has none. */
const LINE_START = /^[^:]*:|^-/u;
const TEMPLATE_REFERENCE = /\$\{[^{}]*\}/gu;
/** A key starts a line, a comment, or an entry in brackets. `=`, or no space after the colon, is a usual typo. */
const KEY = /(?:^|[{[,#])([^{[,#:=]+)(?::|=(?=.))/gu;
const KEY_WITHOUT_COLON = /^[\w.-]+(?= +[^\s:=]\S*\s*$)/u;
/** A misspelled `!secret`, or text in the place of a stored secret's ID. */
const DOUBTFUL_TAG = /^!(?!(?:secret|generate|ref|text|int|binary|!\w+)\b)\S+ +\S/u;
const HARMLESS_VALUE = /^(?:!(?:secret|generate|ref)\b|(?:null|~|true|false|!text)?(?:$| ?# ))/u;

/** Whether an outline has a likely secret that the stored one lacks. */
export function addsLikelySecret(name: string, before: Value, after: Value): boolean {
  const stored = new Set(findLikelySecrets([name], before).map(({ text }) => text));
  return findLikelySecrets([name], after).some(({ text }) => !stored.has(text));
}

export function hasSecretInComment(draft: string): boolean {
  return mayHaveSecret('', '', draft.match(/(?<!\S)#.*/gu)?.join('\n') ?? '');
}

/** Reads a draft line by line, because it isn't valid YAML. */
export function mayHaveSecret(name: string, original: string, draft: string): boolean {
  if (FILLED_SECRET.test(draft)) return true;
  const originalLines = new Set(original.split('\n').map((line) => line.trim()));
  const overwrittenStarts = findStartsOfLostSecrets(originalLines, draft);
  const storedMarkers = new Set(original.match(STORED_SECRET));
  const parents: { indent: number; key: string; text: string }[] = [];
  let pairName = '';
  for (const rawLine of draft.split('\n')) {
    const indent = rawLine.search(/[^\s-]/u);
    if (indent < 0) continue;
    const line = rawLine.trim();
    const content = rawLine.slice(indent).replaceAll(TEMPLATE_REFERENCE, '');
    const isComment = content.startsWith('#');
    while (!isComment && (parents.at(-1)?.indent ?? -1) >= indent) parents.pop();
    const keys = isComment ? [] : [name, ...parents.map(({ key }) => key)];
    const isInRecipe = !isComment && parents.at(-1)?.text === '!generate';
    const fields = splitFields(content);
    if (!isComment && fields[1] !== undefined) parents.push({ indent, ...fields[1] });
    const isNew = !originalLines.has(line) && !isInRecipe;
    // A URL with a password is only recognized as a whole.
    if (isNew && findLikelySecrets([], content).length > 0) return true;
    for (const { key, text } of fields) {
      // In `{name: DB_PASSWORD, value: hunter2}`, the name is the real key.
      if (key === 'name') pairName = text;
      if (!isNew || HARMLESS_VALUE.test(text) || storedMarkers.has(text)) continue;
      if (DOUBTFUL_TAG.test(text)) return true;
      const path = key === '' ? keys : [...keys, key === 'value' ? pairName : key];
      if (overwrittenStarts.has(getLineStart(line)) || findLikelySecrets(path, text).length > 0) return true;
    }
  }
  return false;
}

/** Finds where a secret or a recipe is gone from the draft, as when someone types a new password over it. */
function findStartsOfLostSecrets(originalLines: ReadonlySet<string>, draft: string): Set<string> {
  const markers = new Set(draft.match(STORED_SECRET)?.map((marker) => marker.trim()));
  const starts = [...originalLines].flatMap((line) => {
    const index = line.search(STORED_SECRET);
    return index < 0 || markers.has(line.slice(index)) ? [] : getLineStart(line.slice(0, index));
  });
  return new Set(starts);
}

function getLineStart(line: string): string {
  return LINE_START.exec(line)?.[0] ?? '';
}

/** The first field is the text before any key. */
function splitFields(line: string): { key: string; text: string }[] {
  const parts = line
    .replace(KEY_WITHOUT_COLON, '$&:')
    .split(KEY)
    .map((part) => part.replace(/[\s"',[\]{}]+/gu, ' ').trim());
  return parts.flatMap((text, index) => (index % 2 === 0 ? { key: parts[index - 1] ?? '', text } : []));
}
