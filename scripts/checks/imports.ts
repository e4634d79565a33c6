import { readFile } from 'node:fs/promises';
import path from 'node:path';

const API = 'services/pillar-api';
const SOURCE = /^(?:packages|services)\/[^/]+\/(?:src|app)\/.*(?<!\.test)\.tsx?$/u;
const IMPORT = /(?:\bfrom |\bimport\(?\s*)'([^'\n]+)'/gu;
const SUPPORT = '@colonnade/test-support';
const TEST_CODE = /^(?:(?:packages|services|infra)\/[^/]+\/)?test\/|\.test\.ts$/u;
/** npm reads the root's manifest and rejects workspace dependencies, so the root imports these by path. */
const TOOLING = /^test\/(?:runner|support)\//u;
/** Some tests hold sample code in double quotes. */
const SAMPLE_CODE = /"[^"\n]*"/gu;

/**
 * Finds imports that point upward: into a service from outside it, or to a pillar-api folder that isn't in a lower row
 * of its README's table. Also finds imports of test code from the product or from another workspace.
 */
export async function checkImports(root: string, files: readonly string[]): Promise<string[]> {
  const read = (file: string) => readFile(path.join(root, file), 'utf8');
  const services = new Set(files.flatMap((file) => /^services\/[^/]+(?=\/)/u.exec(file) ?? []));
  const rows = readRows(await read(`${API}/README.md`));
  const problems = new Set<string>();
  for (const file of files.filter((candidate) => SOURCE.test(candidate))) {
    const from = getApiModule(file);
    if (from !== undefined && !rows.has(from)) problems.add(`${API}/README.md: no row for ${from}`);
    for (const [, name = ''] of (await read(file)).matchAll(IMPORT)) {
      const target = resolveImport(name, file);
      const owner = getWorkspace(target);
      if (services.has(owner) && owner !== getWorkspace(file)) problems.add(`${file}: imports ${owner}`);
      const to = getApiModule(target);
      if (from === undefined || to === undefined || to === from) continue;
      if (Number(rows.get(to)) <= Number(rows.get(from)))
        problems.add(`${file}: imports ${to}, which is not below ${from} in ${API}/README.md`);
    }
  }
  for (const file of files.filter((candidate) =>
    /^(?:packages|services)\/[^/]+\/package\.json$/u.test(candidate),
  )) {
    const { dependencies, devDependencies, exports = {} } = JSON.parse(await read(file));
    if (dependencies?.[SUPPORT]) problems.add(`${file}: ${SUPPORT} belongs in devDependencies`);
    if (JSON.stringify(exports).includes('/test/')) problems.add(`${file}: exports test code`);
    for (const name of Object.keys({ ...dependencies, ...devDependencies })) {
      const owner = getWorkspace(resolveImport(name, file));
      if (services.has(owner)) problems.add(`${file}: depends on ${owner}`);
    }
  }
  for (const file of files.filter((candidate) => /\.(?:tsx?|m[jt]s)$/u.test(candidate))) {
    for (const [, name = ''] of (await read(file)).replace(SAMPLE_CODE, '').matchAll(IMPORT)) {
      const problem = checkTestImport(name, file);
      if (problem !== undefined) problems.add(`${file}: ${problem}`);
    }
  }
  return [...problems];
}

function checkTestImport(name: string, importer: string): string | undefined {
  const target = resolveImport(name, importer);
  const isTestPath = name.startsWith('.') && TEST_CODE.test(target);
  if (SOURCE.test(importer) && (isTestPath || name.startsWith(SUPPORT)))
    return `product code imports ${name}`;
  const workspace = getWorkspace(importer);
  if (!isTestPath || workspace === getWorkspace(target)) return undefined;
  if (workspace === '.' && TOOLING.test(target)) return undefined;
  return `imports ${target} by path. Share helpers through ${SUPPORT}.`;
}

/** Maps each folder or file in the table's first column to its row number. */
function readRows(readme: string): ReadonlyMap<string, number> {
  const [, table = ''] = readme.split('| in `src/` |');
  const cells = [...table.matchAll(/^\| (`[^|]+)\|/gmu)].map(([, cell = '']) => cell);
  return new Map(cells.flatMap((cell, row) => (cell.match(/[\w./-]+/gu) ?? []).map((name) => [name, row])));
}

/** Resolves an import to a path. Any workspace package is assumed to be a service, which the caller then checks. */
function resolveImport(name: string, importer: string): string {
  return name.startsWith('.')
    ? path.posix.join(path.posix.dirname(importer), name)
    : name.replace(/^@colonnade\//u, 'services/');
}

/** Returns a file's workspace, such as `services/pillar-api`, or `.` for the root. */
function getWorkspace(file: string): string {
  return /^(?:packages|services)\/[^/]+|^test(?:\/support)?(?=\/)/u.exec(file)?.[0] ?? '.';
}

/**
 * Returns a file's top-level entry in pillar-api's sources, such as `http/` or `config.ts`, or undefined for other
 * files.
 */
function getApiModule(file: string): string | undefined {
  return /^services\/pillar-api\/src\/([^/]+\/?)/u.exec(file)?.[1];
}
