import { readFile } from 'node:fs/promises';
import path from 'node:path';

const API = 'services/pillar-api';
const SOURCE = /^(?:packages|services)\/[^/]+\/(?:src|app)\/.*(?<!\.test)\.tsx?$/u;
const IMPORT = /(?:\bfrom |\bimport\(?\s*)'([^'\n]+)'/gu;

/**
 * Finds imports that point upward: into a service from outside it, or to a pillar-api folder that isn't in a lower row
 * of its README's table.
 */
export async function checkImports(root: string, files: readonly string[]): Promise<string[]> {
  const read = (file: string) => readFile(path.join(root, file), 'utf8');
  const services = new Set(files.flatMap((file) => /^services\/[^/]+(?=\/)/u.exec(file) ?? []));
  const rows = readRows(await read(`${API}/README.md`));
  const faults = new Set<string>();
  for (const file of files.filter((one) => SOURCE.test(one))) {
    const from = apiPartOf(file);
    if (from !== undefined && !rows.has(from)) faults.add(`${API}/README.md: no row for ${from}`);
    for (const [, name = ''] of (await read(file)).matchAll(IMPORT)) {
      const target = pathOf(name, file);
      const owner = workspaceOf(target);
      if (services.has(owner) && owner !== workspaceOf(file)) faults.add(`${file}: imports ${owner}`);
      const to = apiPartOf(target);
      if (from === undefined || to === undefined || to === from) continue;
      if (Number(rows.get(to)) <= Number(rows.get(from)))
        faults.add(`${file}: imports ${to}, which is not below ${from} in ${API}/README.md`);
    }
  }
  for (const file of files.filter((one) => /^(?:packages|services)\/[^/]+\/package\.json$/u.test(one))) {
    const { dependencies, devDependencies } = JSON.parse(await read(file));
    for (const name of Object.keys({ ...dependencies, ...devDependencies })) {
      const owner = workspaceOf(pathOf(name, file));
      if (services.has(owner)) faults.add(`${file}: depends on ${owner}`);
    }
  }
  return [...faults];
}

/** Maps each folder or file in the table's first column to its row number. */
function readRows(readme: string): ReadonlyMap<string, number> {
  const [, table = ''] = readme.split('| in `src/` |');
  const cells = [...table.matchAll(/^\| (`[^|]+)\|/gmu)].map(([, cell = '']) => cell);
  return new Map(cells.flatMap((cell, row) => (cell.match(/[\w./-]+/gu) ?? []).map((name) => [name, row])));
}

/** Resolves an import to a path. Any workspace package is assumed to be a service, which the caller then checks. */
function pathOf(name: string, importer: string): string {
  return name.startsWith('.')
    ? path.posix.join(path.posix.dirname(importer), name)
    : name.replace(/^@colonnade\//u, 'services/');
}

/** Returns a file's workspace, such as `services/pillar-api`. */
function workspaceOf(file: string): string {
  return file.split('/', 2).join('/');
}

/**
 * Returns a file's top-level entry in pillar-api's sources, such as `http/` or `config.ts`, or undefined for other
 * files.
 */
function apiPartOf(file: string): string | undefined {
  return /^services\/pillar-api\/src\/([^/]+\/?)/u.exec(file)?.[1];
}
