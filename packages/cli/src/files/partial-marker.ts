// The file that tells `render` that a folder holds only part of the estate.
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { INHERITED_FOLDER, PARTIAL_ESTATE_MARKER_FILE } from '@colonnade/estate-files';
import { withFileErrors } from './folder.ts';

export const PARTIAL_TEXTS = {
  scopes: `These files hold only part of the estate, so \`colonnade render\` refuses them.
\`colonnade pull\` removes this file once the repository owns the whole estate.
`,
  team: `These files hold only a team's part of the estate, so \`colonnade render\` also needs ${INHERITED_FOLDER}/.
\`colonnade pull\` writes both that folder and this file.
`,
};

/**
 * Returns which kind of part the folder holds, or undefined for a whole estate.
 * @throws ColonnadeError `misconfigured`
 */
export function readPartialMarker(folder: string): keyof typeof PARTIAL_TEXTS | undefined {
  const file = path.join(folder, PARTIAL_ESTATE_MARKER_FILE);
  if (!existsSync(file)) return undefined;
  let text = '';
  withFileErrors(file, 'cannot be read', () => {
    text = readFileSync(file, 'utf8');
  });
  return text.includes(`${INHERITED_FOLDER}/`) ? 'team' : 'scopes';
}
