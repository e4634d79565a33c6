import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';

export const SALT_PILLAR_FILE = 'infra/salt/colonnade_salt/pillar/colonnade.py';

const MARKER = '# The rest of this file is generated. To change it, edit lib/ and run `npm run generate`.\n';

/**
 * Returns the external pillar's source with a fresh copy of `lib/` at the end.
 *
 * Each module becomes the body of a function. That keeps its names private and defers its imports, and Salt doesn't
 * reset its state when it reruns the file for the next minion.
 */
export function saltPillarText(): string {
  const file = path.join(import.meta.dirname, '..', SALT_PILLAR_FILE);
  const library = path.join(file, '..', '..', 'lib');
  const names = readdirSync(library)
    .filter((name) => name.endsWith('.py') && name !== '__init__.py')
    .map((name) => path.basename(name, '.py'))
    .sort();
  const [handwritten] = readFileSync(file, 'utf8').split(MARKER);
  const copies = names.map((name) =>
    asFunction(name, readFileSync(path.join(library, `${name}.py`), 'utf8')),
  );
  const index = [
    '_COPIES = {',
    '    "colonnade_salt.lib": lambda name: {},',
    ...names.map((name) => `    "colonnade_salt.lib.${name}": _lib_${name},`),
    '}\n',
  ];
  return [handwritten + MARKER, ...copies, index.join('\n')].join('\n\n');
}

function asFunction(name: string, source: string): string {
  const unsupported = /^ *(?:global \w+(?:, \w+)*$|from \.\S* import |from \S+ import \*)/mu.exec(source);
  if (unsupported) {
    throw new Error(`lib/${name}.py is copied into a function, so it cannot use "${unsupported[0].trim()}"`);
  }
  const body = source.replaceAll('\n\n\n', '\n\n').replaceAll(/^(?=.)/gmu, '    ');
  const heading = `# === lib/${name}.py `.padEnd(120, '=');
  return `${heading}\ndef _lib_${name}(__name__):\n${body}\n    return locals()\n`;
}
