import { readFileSync } from 'node:fs';
import path from 'node:path';
import { buildOpenApi } from '../../services/pillar-api/src/openapi/build.ts';

/** Reports an error if the OpenAPI document no longer matches the code. */
export function checkOpenApi(root: string): string[] {
  const file = path.join(root, 'services/pillar-api/openapi.generated.json');
  const expected = `${JSON.stringify(buildOpenApi(), undefined, 2)}\n`;
  return readFileSync(file, 'utf8') === expected
    ? []
    : [`${file} is stale: run node scripts/write-openapi.ts`];
}
