// Copies the Salt modules' library into the external pillar's file.
import { writeFile } from 'node:fs/promises';
import { SALT_PILLAR_FILE, saltPillarText } from './salt-pillar.ts';

await writeFile(new URL(`../${SALT_PILLAR_FILE}`, import.meta.url), saltPillarText());
