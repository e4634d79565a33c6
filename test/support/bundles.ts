import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';

/** The services that `startService` starts. */
export const BUNDLED_SERVICES = ['audit-sink', 'crypto-kms', 'hook-runner', 'pillar-api', 'pillar-merger'];

/** The threads that services start. One that is missing here runs from its sources. */
export const BUNDLED_WORKERS = {
  'writer-worker': 'packages/estate-store/src/sqlite/writer-worker.ts',
  'schema-worker': 'services/pillar-api/src/schemas/worker.ts',
};

/** Programs that a test kills and starts again dozens of times. */
export const BUNDLED_PROGRAMS = {
  'tls-rotator': 'services/tls-rotator/src/main.ts',
  'keyring-act': 'services/crypto-kms/test/fixtures/keyring-act.ts',
};

const checkout = path.join(import.meta.dirname, '..', '..');

/** The file for `node FILE`: the bundle under `npm test`, and otherwise the source. */
export function programOf(name: keyof typeof BUNDLED_PROGRAMS): string {
  const bundles = process.env.COLONNADE_TEST_BUNDLES;
  return bundles === undefined
    ? path.join(checkout, BUNDLED_PROGRAMS[name])
    : path.join(bundles, `${name}.cjs`);
}

/** The same for the command. */
export function cliProgram(): string {
  const bundles = process.env.COLONNADE_TEST_BUNDLES;
  return bundles === undefined
    ? path.join(checkout, 'packages', 'cli', 'src', 'main.ts')
    : path.join(bundles, 'colonnade.cjs');
}

/** Writes the command as it is shipped, one file. */
export async function bundleCli(file: string): Promise<void> {
  const script = path.join(checkout, 'scripts', 'bundle-cli.ts');
  await promisify(execFile)(process.execPath, [script, file]);
}

/** The text of a CommonJS program that runs a bundle through `warm-start.cjs`. */
export function starterOf(bundle: string): string {
  const warmStart = path.join(import.meta.dirname, 'warm-start.cjs');
  return `require(${JSON.stringify(warmStart)})(${JSON.stringify(bundle)});\n`;
}

/** Writes a program for `node FILE …` that runs the shipped command. Under `npm test`, all files share one bundle. */
export async function writeCli(file: string): Promise<void> {
  const bundles = process.env.COLONNADE_TEST_BUNDLES;
  if (bundles === undefined) await bundleCli(file);
  else await writeFile(file, starterOf(path.join(bundles, 'colonnade.code.cjs')));
}
