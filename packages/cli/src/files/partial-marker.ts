// The file that tells `render` that a folder holds only part of the estate.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { INHERITED_FOLDER, PARTIAL_ESTATE_MARKER_FILE } from '@colonnade/estate-files';
import { withFileErrors } from './folder.ts';

const PARTIAL_TEXTS = {
  scopes: `These files hold only part of the estate, so \`colonnade render\` refuses them.
\`colonnade pull\` removes this file once the repository owns the whole estate.
`,
  team: `These files hold only a team's part of the estate, so \`colonnade render\` also needs ${INHERITED_FOLDER}/.
\`colonnade pull\` writes both that folder and this file.
`,
};

/** Makes the list a code block, which Markdown formatters leave alone. */
const LIST_INDENT = '    ';

/** `inherited` has the sorted paths of the files that the last pull left in that folder, if it recorded them. */
export type PartialMarker = { part: keyof typeof PARTIAL_TEXTS; inherited: readonly string[] };

export function formatPartialMarker({ part, inherited }: PartialMarker): string {
  const list = inherited.map((file) => `${LIST_INDENT}${file}\n`).join('');
  return list === '' ? PARTIAL_TEXTS[part] : `${PARTIAL_TEXTS[part]}\n${list}`;
}

/**
 * Returns undefined for a whole estate.
 * @throws ColonnadeError `misconfigured`
 */
export function readPartialMarker(folder: string): PartialMarker | undefined {
  const file = path.join(folder, PARTIAL_ESTATE_MARKER_FILE);
  if (!existsSync(file)) return undefined;
  let text = '';
  withFileErrors(file, 'cannot be read', () => {
    text = readFileSync(file, 'utf8');
  });
  const inherited = text
    .split(/\r?\n/u)
    .filter((line) => line.startsWith(`${LIST_INDENT}${INHERITED_FOLDER}/`))
    .map((line) => line.trim());
  return { part: text.includes(`${INHERITED_FOLDER}/`) ? 'team' : 'scopes', inherited };
}
