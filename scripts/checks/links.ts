import { readFile } from 'node:fs/promises';
import path from 'node:path';

const SOURCE = /\.(?:tsx?|py|ya?ml|conf)$/u;

/** Finds broken Markdown links, missing tests that a page mentions, and missing pages that the code mentions. */
export async function checkLinks(root: string, files: readonly string[]): Promise<string[]> {
  const pages = new Map<string, string>();
  for (const file of files.filter((name) => name.endsWith('.md'))) {
    const text = await readFile(path.join(root, file), 'utf8');
    pages.set(file, text.replaceAll(/^ *```.*?^ *```$/gmsu, ''));
  }
  const folders = new Set(files.flatMap(listParentFolders));
  const knownFiles = new Set(files);
  const tests = new Set(files.filter((file) => file.endsWith('.test.ts')).map((file) => path.basename(file)));
  const missingTests = [...pages].flatMap(([file, text]) =>
    Array.from(text.matchAll(/`([\w./-]+\.test\.ts)`/gu), ([, name = '']) => name)
      .filter((name) => !knownFiles.has(name) && !tests.has(path.basename(name)))
      .map((name) => `${file}: ${name}: no such test`),
  );
  const checkLink = (file: string, link: string, folder: string): string[] => {
    const [to = '', heading] = link.split('#');
    const target = to === '' ? file : path.posix.join(folder, to).replace(/\/$/u, '');
    if (!knownFiles.has(target) && !folders.has(target)) return [`${file}: ${link}: no such file`];
    const page = pages.get(target);
    const hasHeading = heading === undefined || page === undefined || listHeadingAnchors(page).has(heading);
    return hasHeading ? [] : [`${file}: ${link}: no such heading`];
  };
  const deadLinks = [...pages].flatMap(([file, text]) =>
    Array.from(text.matchAll(/\]\(([^)\s]+)\)/gu), ([, link = '']) => link)
      .filter((link) => !/^[a-z]+:/u.test(link))
      .flatMap((link) => checkLink(file, link, path.posix.dirname(file))),
  );
  for (const file of files.filter((name) => SOURCE.test(name))) {
    const text = await readFile(path.join(root, file), 'utf8');
    for (const [link] of text.matchAll(/\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/gu))
      deadLinks.push(...checkLink(file, link, '.'));
  }
  return [...deadLinks, ...missingTests];
}

function listParentFolders(file: string): string[] {
  const segments = file.split('/').slice(0, -1);
  return segments.map((_, index) => segments.slice(0, index + 1).join('/'));
}

/** Returns the anchors that GitHub generates for a page's headings. */
export function listHeadingAnchors(text: string): ReadonlySet<string> {
  return new Set(
    Array.from(text.matchAll(/^#+ (.*)$/gmu), ([, title = '']) =>
      title
        .replaceAll(/\]\([^)]*\)/gu, '')
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
        .replaceAll(' ', '-'),
    ),
  );
}
