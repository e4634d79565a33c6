// Copies the Salt modules' library into the external pillar's file.
import { writeFile } from 'node:fs/promises';
import { renderSaltPillar, SALT_PILLAR_FILE } from './salt-pillar.ts';

await writeFile(new URL(`../${SALT_PILLAR_FILE}`, import.meta.url), renderSaltPillar());
