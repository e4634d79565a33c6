// Where the programs of Colonnade are: as sources in a checkout, or as bundles in `lib/` of the package.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { ColonnadeError } from '@colonnade/contracts';

/** The source of each program. */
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

/** The checkout, or the installed package. Bundles find their other files at the same paths as the sources do. */
export const PACKAGE_ROOT = path.join(import.meta.dirname, '..', '..', '..');

/** Only a bundle is CommonJS, and has `__dirname`. */
export const IS_BUNDLED = typeof __dirname === 'string';

/** The bundle of a program, relative to the package. */
export const bundleOf = (name: ProgramName): string => `lib/${name}.cjs`;

/** The file for `node FILE`. A source starts sources, unless the tests ask for bundles with COLONNADE_TEST_BUNDLES. */
export function programOf(name: ProgramName): string {
  const wantsBundle = IS_BUNDLED || process.env.COLONNADE_TEST_BUNDLES !== undefined;
  return path.join(PACKAGE_ROOT, wantsBundle ? bundleOf(name) : PROGRAMS[name]);
}

/** Whether the rest of the package is there. The command also exists as one file. */
export const hasPackage = (): boolean => existsSync(programOf('pillar-api'));

/** @throws ColonnadeError `misconfigured` in the command as one file */
export function requirePackage(what: string): void {
  if (hasPackage()) return;
  throw new ColonnadeError(
    'misconfigured',
    `${what} needs the whole npm package, and this is only the command as one file: install colonnade-VERSION.tgz with npm`,
  );
}
