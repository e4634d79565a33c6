import { readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { ignoreMissing } from '../../packages/service-kit/src/ignore-missing.ts';

/**
 * Returns the forms in which a secret could be stored: verbatim, in base64 at each of three alignments, or
 * JSON-escaped.
 */
function listEncodings(secret: string): readonly string[] {
  const bytes = Buffer.from(secret, 'utf8');
  const base64 = [0, 1, 2].map((shift) => {
    const text = Buffer.concat([Buffer.alloc(shift), bytes]).toString('base64');
    // Keep only the characters that do not depend on the surrounding bytes.
    return text.slice(shift === 0 ? 0 : shift + 1, text.length - 4 - (text.length % 4));
  });
  const url = base64.map((text) => text.replaceAll('+', '-').replaceAll('/', '_'));
  const escaped = JSON.stringify(secret).slice(1, -1);
  const ascii = [...escaped]
    .map((character) => (character > '\u007f' ? unicodeEscape(character) : character))
    .join('');
  return [...new Set([secret, escaped, ascii, bytes.toString('hex'), ...base64, ...url])].filter(
    (encoding) => encoding.length >= 8,
  );
}

function unicodeEscape(character: string): string {
  return [...Array(character.length).keys()]
    .map((i) => `\\u${character.charCodeAt(i).toString(16).padStart(4, '0')}`)
    .join('');
}

/** Returns every leak of a secret in `bytes` as `<location>: <which secret>`, without repeating the secret itself. */
export function findSecretLeaks(location: string, bytes: Buffer, secrets: readonly string[]): string[] {
  return secrets.flatMap((secret, i) =>
    listEncodings(secret).some((form) => bytes.includes(form)) ? [`${location}: secret ${i}`] : [],
  );
}

/** Searches every file under a folder, skipping files and folders that disappear during the search. */
export async function scanFolderForSecrets(
  dir: string,
  secrets: readonly string[],
): Promise<{ files: number; leaks: string[] }> {
  let files = 0;
  const leaks: string[] = [];
  const entries = await readdir(dir, { withFileTypes: true });
  // The loop also visits the entries that it adds.
  for (const entry of entries) {
    const file = path.join(entry.parentPath, entry.name);
    if (entry.isDirectory())
      entries.push(...((await readdir(file, { withFileTypes: true }).catch(ignoreMissing)) ?? []));
    if (!entry.isFile()) continue;
    const bytes = await readFile(file).catch(() => undefined);
    if (bytes === undefined) continue;
    files += 1;
    leaks.push(...findSecretLeaks(file, bytes, secrets));
  }
  return { files, leaks };
}
