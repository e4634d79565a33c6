// Locates Colonnade's programs: source files in a checkout, or bundles in the package's `lib/`.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';

/** The entry point of each program. */
export const PROGRAMS = {
  colonnade: 'packages/cli/src/main.ts',
  'audit-sink': 'services/audit-sink/src/main.ts',
  'crypto-kms': 'services/crypto-kms/src/main.ts',
  'hook-runner': 'services/hook-runner/src/main.ts',
  'pillar-api': 'services/pillar-api/src/main.ts',
  'pillar-merger': 'services/pillar-merger/src/main.ts',
  'tls-rotator': 'services/tls-rotator/src/main.ts',
  provision: 'scripts/provision.ts',
  'kms-state': 'scripts/kms-state.ts',
  'in-pod': 'packages/deploy/src/backup/in-pod.ts',
} as const;

export type ProgramName = keyof typeof PROGRAMS;

/** The root of the checkout or installed package. Other files have the same relative paths in both. */
export const PACKAGE_ROOT = path.join(import.meta.dirname, '..', '..', '..');

/** Only bundles are CommonJS, so only they have `__dirname`. */
export const IS_BUNDLED = typeof __dirname === 'string';

/** The path of a program's bundle, relative to the package root. */
export const getBundlePath = (name: ProgramName): string => `lib/${name}.cjs`;

/**
 * Returns the file to pass to `node`. Code that runs from source starts source files, unless tests set
 * COLONNADE_TEST_BUNDLES.
 */
export function getProgramPath(name: ProgramName): string {
  const wantsBundle = IS_BUNDLED || process.env.COLONNADE_TEST_BUNDLES !== undefined;
  return path.join(PACKAGE_ROOT, wantsBundle ? getBundlePath(name) : PROGRAMS[name]);
}

/**
 * V8's options for a service. By default, a heap grows to four times its live objects before it is collected. These
 * options only make V8 collect sooner, so unlike a limit they can't make a large estate run out of memory.
 */
export function listV8Options(name: ProgramName): string[] {
  // A small young generation slows down requests, but nobody waits for hook-runner's.
  return ['--heap-growing-percent=50', ...(name === 'hook-runner' ? ['--max-semi-space-size=16'] : [])];
}

/** Whether the full package is installed. The CLI is also distributed as a single file. */
export const hasFullPackage = (): boolean => existsSync(getProgramPath('pillar-api'));

/** @throws ColonnadeError `misconfigured` in the single-file CLI */
export function requireFullPackage(feature: string): void {
  if (hasFullPackage()) return;
  throw new ColonnadeError(
    'misconfigured',
    `${feature} needs the whole npm package, but this is the single-file CLI: install colonnade-VERSION.tgz with npm`,
  );
}
