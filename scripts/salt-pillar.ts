import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

export const SALT_PILLAR_FILE = 'infra/salt/colonnade_salt/pillar/colonnade.py';

/** The external pillar's file with a fresh copy of its library: one comment line for each module. */
export function saltPillarText(): string {
  const file = path.join(import.meta.dirname, '..', SALT_PILLAR_FILE);
  const library = path.join(file, '..', '..', 'lib');
  const copies = readdirSync(library)
    .filter((name) => name.endsWith('.py'))
    .sort()
    .map((name) => [path.basename(name, '.py'), readFileSync(path.join(library, name), 'utf8')]);
  const stub = readFileSync(file, 'utf8').replaceAll(/^#: .*\n/gmu, '');
  return stub + copies.map((copy) => `#: ${JSON.stringify(copy)}\n`).join('');
}
