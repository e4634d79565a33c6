import { ColonnadeError } from '@colonnade/contracts';
import { asOutlineYaml, ValueError } from '@colonnade/value';
import { markersIn } from '@colonnade/value/outline';
import type { Output } from './output.ts';

const TAG = /!(?:secret(?:-ref|-text)?|sealed|generate|ref|text|!binary)(?=[\s,\]}]|$)/u;
const TAG_AT_VALUE = new RegExp(String.raw`(?:^|[:?-]\s|[[{,])\s*(?:&[\w-]+\s+)?(${TAG.source})`, 'gu');
const QUOTED_OR_COMMENT = /"[^"]*"|'[^']*'|(?:^|\s)#.*/gu;

/** The tags of markers in a text, where YAML would read them. */
export function tagsIn(text: string): string[] {
  if (!TAG.test(text)) return [];
  try {
    const tags = markersIn(asOutlineYaml(text).value).map(({ tag }) =>
      tag === '!binary' ? '!!binary' : tag,
    );
    return [...new Set(tags)].filter((tag) => tag !== '!int');
  } catch (thrown) {
    if (!(thrown instanceof ValueError)) throw thrown;
    // Jinja or a typing error must not hide a secret, so each line is judged by itself.
    const lines = text.split(/\r\n?|\n/u).map((line) => line.replaceAll(QUOTED_OR_COMMENT, '_'));
    return [...new Set(lines.flatMap((line) => [...line.matchAll(TAG_AT_VALUE)].map(([, tag = '']) => tag)))];
  }
}

/**
 * Warns of tags in input that is stored as readable text.
 * @throws ColonnadeError `value_invalid` for `!secret`
 */
export function checkTagsInText(out: Pick<Output, 'note'>, where: string, text: string): void {
  const tags = tagsIn(text);
  const how = 'give --as yaml to read its tags, or --as text to keep it as text';
  if (tags.includes('!secret'))
    throw new ColonnadeError(
      'value_invalid',
      `${where} is read as text, so its !secret would stay readable; nothing was stored: ${how}`,
    );
  if (tags.length > 0)
    out.note(`warning: ${where} is read as text, although it has ${tags.join(', ')}: ${how}`);
}
