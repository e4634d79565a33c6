// Appends a copy of `lib/` to the external pillar while npm packs the repository. With --clean, removes it again.
import { writeFileSync } from 'node:fs';
import { readSaltLoader, renderPackedSaltPillar, SALT_PILLAR_FILE } from './salt-pillar.ts';

writeFileSync(
  SALT_PILLAR_FILE,
  process.argv.includes('--clean') ? readSaltLoader() : renderPackedSaltPillar(),
);
