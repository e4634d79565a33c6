import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import type { BundledPackage } from './packages.ts';

/** The name, version and licence of each package. */
export function formatLicenses(packages: readonly BundledPackage[]): string {
  return packages.map(formatLicense).join('\n\n');
}

function formatLicense({ name, version, license = 'see below', folder }: BundledPackage): string {
  const texts = readdirSync(folder, { withFileTypes: true })
    .filter((file) => file.isFile() && /^(?:licen[cs]e|notice)/iu.test(file.name))
    .map((file) => readFileSync(path.join(folder, file.name), 'utf8'));
  return [`==== ${name} ${version} (${license})`, ...texts].join('\n\n');
}
