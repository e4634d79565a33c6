import { ValueError } from './errors.ts';
import { listMarkers } from './outline/index.ts';
import { asOutlineYaml } from './yaml-read.ts';

const TAG = /!(?:secret(?:-ref|-text)?|sealed|generate|remove|ref|text|!binary)(?=[\s,\]}]|$)/u;
const TAG_AT_VALUE = new RegExp(String.raw`(?:^|[:?-]\s|[[{,])\s*(?:&[\w-]+\s+)?(${TAG.source})`, 'gu');
const QUOTED_OR_COMMENT = /"[^"]*"|'[^']*'|(?:^|\s)#.*/gu;

/** Returns the marker tags in a string, counting only those that YAML would read as tags. */
export function findMarkerTags(text: string): string[] {
  if (!TAG.test(text)) return [];
  try {
    const tags = listMarkers(asOutlineYaml(text).value).map(({ tag }) =>
      tag === '!binary' ? '!!binary' : tag,
    );
    return [...new Set(tags)].filter((tag) => tag !== '!int');
  } catch (error) {
    if (!(error instanceof ValueError)) throw error;
    // Jinja or a typo must not hide a secret, so fall back to checking each line separately.
    const lines = text.split(/\r\n?|\n/u).map((line) => line.replaceAll(QUOTED_OR_COMMENT, '_'));
    return [...new Set(lines.flatMap((line) => [...line.matchAll(TAG_AT_VALUE)].map(([, tag = '']) => tag)))];
  }
}
