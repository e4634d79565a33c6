import { writeFileSync } from 'node:fs';
import { buildOpenApi } from '../services/pillar-api/src/openapi/build.ts';

/** Regenerates services/pillar-api/openapi.generated.json. */
const text = `${JSON.stringify(buildOpenApi(), undefined, 2)}\n`;
writeFileSync(new URL('../services/pillar-api/openapi.generated.json', import.meta.url), text);
