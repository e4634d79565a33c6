import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { LIBRARY_COPY_MARKER, removeLibraryCopy } from '../packages/cli/src/master-installer/library-copy.ts';

export const SALT_PILLAR_FILE = path.join(
  import.meta.dirname,
  '../infra/salt/colonnade_salt/pillar/colonnade.py',
);

const QUOTES = "'''";
const IMPORTER = `class _CopyImporter:
    """Imports a module of the library from its source below."""

    def find_spec(self, name, path, target=None):
        if name not in _COPIES:
            return None
        return importlib.util.spec_from_loader(name, self, is_package=name == "colonnade_salt.lib")

    def create_module(self, spec):
        return None

    def exec_module(self, module):
        exec(compile(_COPIES[module.__name__], f"<{module.__name__}>", "exec"), vars(module))


_copy_importer = _CopyImporter()
_COPIES = {"colonnade_salt.lib": ""}
`;

export function readSaltLoader(): string {
  return removeLibraryCopy(readFileSync(SALT_PILLAR_FILE, 'utf8'));
}

/**
 * Returns the external pillar as the package has it: the loader, followed by a copy of `lib/`.
 *
 * Each module becomes a raw string, so the copy reads exactly like the original, and Python needn't load it as code
 * each time Salt reruns the file.
 */
export function renderPackedSaltPillar(): string {
  const library = path.join(SALT_PILLAR_FILE, '..', '..', 'lib');
  const names = readdirSync(library)
    .filter((name) => name.endsWith('.py') && name !== '__init__.py')
    .map((name) => path.basename(name, '.py'))
    .sort();
  const copies = names.map((name) =>
    embedModule(name, readFileSync(path.join(library, `${name}.py`), 'utf8')),
  );
  return [readSaltLoader() + LIBRARY_COPY_MARKER + IMPORTER, ...copies].join('\n\n');
}

function embedModule(name: string, source: string): string {
  if (source.includes(QUOTES))
    throw new Error(
      `lib/${name}.py is copied into a string, so it cannot contain ${QUOTES}: use """ instead`,
    );
  const heading = `# === lib/${name}.py `.padEnd(120, '=');
  return `${heading}\n_COPIES["colonnade_salt.lib.${name}"] = r${QUOTES}\n${source}${QUOTES}\n`;
}
