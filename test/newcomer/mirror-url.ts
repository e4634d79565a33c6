import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';

/** On cloud images and GitHub's runners, apt's source is a list of mirrors, but debootstrap needs a single URL. */
export async function resolveMirrorUrl(source: string): Promise<string> {
  const file = /^mirror\+file:(.*?)\/?$/u.exec(source)?.[1];
  if (file === undefined) return source;
  const url = /^[^#\s]+/mu.exec(await readFile(decodeURIComponent(file), 'utf8'))?.[0];
  assert.ok(url, `${file} lists no mirror`);
  return url;
}
