// Gives each file a private index of only the contracts that it imports. With a shared index, esbuild would initialize
// every module that the program uses as soon as one is needed, and building the schemas is slow.
import { globSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import type { Plugin } from 'esbuild';
import { PACKAGE_ROOT } from '../../packages/service-kit/src/programs.ts';

const SOURCES = path.join(PACKAGE_ROOT, 'packages/contracts/src');
const NAMESPACE = 'contracts-for';
const DEFINES = /^export (?:async )?(?:const|function|class) (\w+)/gmu;
const IMPORTS = /^(?:import|export) \{([^}]*)\} from '@colonnade\/contracts';/gmu;

/** Maps each exported name to the file that defines it, or to undefined if two files do. */
async function findDefinitions(): Promise<Map<string, string | undefined>> {
  const definitions = new Map<string, string | undefined>();
  for (const file of globSync('**/*.ts', { cwd: SOURCES })) {
    for (const [, name = ''] of (await readFile(path.join(SOURCES, file), 'utf8')).matchAll(DEFINES))
      definitions.set(name, definitions.has(name) ? undefined : file);
  }
  return definitions;
}

export const DIRECT_IMPORTS_PLUGIN: Plugin = {
  name: 'direct imports',
  async setup({ onResolve, onLoad }) {
    const definitions = await findDefinitions();
    onResolve({ filter: /^@colonnade\/contracts$/ }, ({ importer, kind }) =>
      kind === 'import-statement'
        ? { path: path.relative(PACKAGE_ROOT, importer), namespace: NAMESPACE, sideEffects: false }
        : undefined,
    );
    onLoad({ filter: /./, namespace: NAMESPACE }, async ({ path: importer }) => {
      const text = await readFile(path.join(PACKAGE_ROOT, importer), 'utf8');
      const names = [...text.matchAll(IMPORTS)]
        .flatMap(([, list = '']) => list.split(','))
        .map((specifier) => specifier.trim().split(' ')[0] ?? '')
        .filter((name) => name !== '' && name !== 'type');
      const lines = names.map(
        (name) => `export { ${name} } from './${definitions.get(name) ?? 'index.ts'}';`,
      );
      return { contents: lines.join('\n'), resolveDir: SOURCES };
    });
  },
};
