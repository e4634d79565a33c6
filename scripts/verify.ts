// `npm run verify` runs all the static checks.
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import process from 'node:process';
import manifest from '../package.json' with { type: 'json' };
import { RELEASES } from '../test/support/releases.ts';
import { checkCycles } from './checks/cycles.ts';
import { checkEstateWrites } from './checks/estate-writes.ts';
import { checkGeneratedFiles } from './checks/generated-files.ts';
import { checkImports } from './checks/imports.ts';
import { checkLinks } from './checks/links.ts';
import { checkLoops } from './checks/loops.ts';
import { checkMachinePaths } from './checks/machine-paths.ts';
import { checkOldReleases } from './checks/old-releases.ts';
import { checkOpenApi } from './checks/openapi.ts';
import { checkPackedLines } from './checks/packed-lines.ts';
import { checkPython } from './checks/python.ts';
import { checkReadmes } from './checks/readmes.ts';
import { checkTestsRun } from './checks/tests-run.ts';
import { listTrackedFiles } from './checks/tracked-files.ts';
import { EXPORT_MARKERS_FILE, renderExportMarkers } from './export-markers.ts';
import { GENERATED_LISTS } from './lists.ts';
import { REFERENCE_PAGES } from './reference/pages.ts';
import { findVersionCopies } from './version-copies.ts';

const root = path.dirname(import.meta.dirname);
const earlierReleases = Object.keys(RELEASES).filter(
  (release) => !manifest.version.startsWith(`${release}.`),
);

/** A check returns one line for each problem. */
type Check = { name: string; run: () => Promise<string[]> | string[] };

const checks: Check[] = [
  createToolCheck('lint and format (biome)', '@biomejs/biome/bin/biome', [
    'check',
    '--error-on-warnings',
    '.',
  ]),
  createToolCheck('types (tsc)', 'typescript/bin/tsc', ['-p', '.']),
  createToolCheck('types of the console (tsc)', 'typescript/bin/tsc', ['-p', 'packages/console/app']),
  createToolCheck('unused files, exports and dependencies (knip)', 'knip/bin/knip.js', [
    '--no-progress',
    '--no-config-hints',
  ]),
  { name: 'Python (ruff, mypy)', run: async () => checkPython(root, await listTrackedFiles(root)) },
  {
    name: 'a README for every package and service',
    run: async () => checkReadmes(await listTrackedFiles(root)),
  },
  { name: 'no import crosses a boundary', run: async () => checkImports(root, await listTrackedFiles(root)) },
  { name: 'no import cycles', run: async () => checkCycles(root, await listTrackedFiles(root)) },
  {
    name: 'the lists of operations, routes and commands',
    run: () => checkGeneratedFiles(root, GENERATED_LISTS),
  },
  { name: 'the OpenAPI document', run: () => checkOpenApi(root) },
  {
    name: "the export's markers",
    run: () => checkGeneratedFiles(root, { [EXPORT_MARKERS_FILE]: renderExportMarkers }),
  },
  { name: 'the reference pages', run: () => checkGeneratedFiles(root, REFERENCE_PAGES) },
  {
    name: 'the copies of the version',
    run: () => checkGeneratedFiles(root, findVersionCopies(root, manifest.version)),
  },
  { name: 'background work only as jobs', run: async () => checkLoops(root, await listTrackedFiles(root)) },
  {
    name: 'only the pipeline writes the estate',
    run: async () => checkEstateWrites(root, await listTrackedFiles(root)),
  },
  { name: 'a script runs every test', run: async () => checkTestsRun(root, await listTrackedFiles(root)) },
  {
    name: 'only migrations and the handover name earlier releases',
    run: async () => checkOldReleases(root, await listTrackedFiles(root), earlierReleases),
  },
  { name: 'no packed lines', run: async () => checkPackedLines(root, await listTrackedFiles(root)) },
  { name: 'links between pages', run: async () => checkLinks(root, await listTrackedFiles(root)) },
  {
    name: 'no machine-specific paths',
    run: async () => checkMachinePaths(root, await listTrackedFiles(root)),
  },
];

/** Runs a workspace tool with this Node.js. If the tool fails, its output is the problem report. */
function createToolCheck(name: string, script: string, args: readonly string[]): Check {
  const run = () => {
    const file = path.join(root, 'node_modules', script);
    const { status, stdout, stderr, error } = spawnSync(process.execPath, [file, ...args], {
      cwd: root,
      encoding: 'utf8',
      maxBuffer: 64 * 1024 * 1024,
    });
    if (status === 0) return [];
    return [`${stdout ?? ''}${stderr ?? ''}${error?.message ?? ''}`.trim() || `exit code ${status}`];
  };
  return { name, run };
}

let failedCount = 0;
for (const { name, run } of checks) {
  const start = Date.now();
  const problems = await run();
  const seconds = ((Date.now() - start) / 1000).toFixed(1);
  console.log(`${problems.length === 0 ? 'ok  ' : 'FAIL'} ${name} (${seconds} s)`);
  for (const problem of problems) console.log(problem.replace(/^/gm, '  '));
  failedCount += problems.length === 0 ? 0 : 1;
}
console.log(
  failedCount === 0
    ? 'verify: all checks passed'
    : `verify: ${failedCount} of ${checks.length} checks failed`,
);
process.exitCode = failedCount === 0 ? 0 : 1;
