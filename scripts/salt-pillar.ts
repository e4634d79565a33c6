import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

export const SALT_PILLAR_FILE = 'infra/salt/colonnade_salt/pillar/colonnade.py';

const MARKER = '# The rest of this file is generated. To change it, edit lib/ and run `npm run generate`.\n';
const QUOTES = "'''";

/**
 * Returns the external pillar's source with a fresh copy of `lib/` at the end.
 *
 * Each module becomes a raw string, so the copy reads exactly like the original, and Python needn't load it as code
 * each time Salt reruns the file.
 */
export function renderSaltPillar(): string {
  const file = path.join(import.meta.dirname, '..', SALT_PILLAR_FILE);
  const library = path.join(file, '..', '..', 'lib');
  const names = readdirSync(library)
    .filter((name) => name.endsWith('.py') && name !== '__init__.py')
    .map((name) => path.basename(name, '.py'))
    .sort();
  const [handwritten] = readFileSync(file, 'utf8').split(MARKER);
  const copies = names.map((name) =>
    embedModule(name, readFileSync(path.join(library, `${name}.py`), 'utf8')),
  );
  return [`${handwritten}${MARKER}_COPIES = {"colonnade_salt.lib": ""}\n`, ...copies].join('\n\n');
}

function embedModule(name: string, source: string): string {
  if (source.includes(QUOTES))
    throw new Error(
      `lib/${name}.py is copied into a string, so it cannot contain ${QUOTES}: use """ instead`,
    );
  const heading = `# === lib/${name}.py `.padEnd(120, '=');
  return `${heading}\n_COPIES["colonnade_salt.lib.${name}"] = r${QUOTES}\n${source}${QUOTES}\n`;
}
