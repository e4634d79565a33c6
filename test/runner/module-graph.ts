// Follows the imports of test files, because tests and the servers that they need are often declared in helpers.
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { listRelativeImports } from '../../scripts/checks/relative-imports.ts';

/** Comments and imports of types load nothing. */
const INERT = /^\s*(?:\/\/|\/?\*).*$|^(?:import|export) type (?:\{[^}]*\}|\w+) from .*$/gmu;
/** An import whose path is a template literal, which may load any file that fits it. */
const COMPUTED_IMPORT = /\bimport\(\s*`(\.[^`\n]+)`/gu;
const SUPPORT_IMPORT = /(?:\bfrom |\bimport\(?\s*)'@colonnade\/test-support\/([^'\n]+)'/gu;

export type ModuleGraph = {
  /** Returns a file's code without comments, or nothing if there is no such file. */
  getSource(file: string): string;
  /** Returns these files and everything that they load, directly or not. */
  listLoadedFiles(files: readonly string[]): string[];
};

/** Reads each file only once, and only when it is needed. All paths are relative to the checkout. */
export function createModuleGraph(root: string): ModuleGraph {
  const cache = new Map<string, { text: string; imports: string[] }>();
  const read = (file: string) => {
    const module = cache.get(file) ?? readModule(root, file);
    cache.set(file, module);
    return module;
  };
  return {
    getSource: (file) => read(file).text,
    listLoadedFiles(files) {
      const loaded = new Set(files);
      for (const importer of loaded) {
        for (const file of read(importer).imports) loaded.add(file);
      }
      return [...loaded];
    },
  };
}

function readModule(root: string, file: string): { text: string; imports: string[] } {
  let text = '';
  try {
    text = readFileSync(path.join(root, file), 'utf8').replace(INERT, '');
  } catch {
    // Some tests contain the source of a program, whose imports lead nowhere from here.
  }
  const computed = [...text.matchAll(COMPUTED_IMPORT)].flatMap(([, name = '']) =>
    globSync(path.posix.join(path.posix.dirname(file), name.replace(/\$\{[^}]*\}/gu, '*')), { cwd: root }),
  );
  const helpers = Array.from(text.matchAll(SUPPORT_IMPORT), ([, name]) => `test/support/${name}.ts`);
  return { text, imports: [...listRelativeImports(file, text), ...helpers, ...computed] };
}
