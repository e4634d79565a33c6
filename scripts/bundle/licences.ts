import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { PACKAGE_ROOT } from '../../packages/service-kit/src/programs.ts';

/** The name, version and licence of each package that some of these files belong to. */
export function licencesOf(inputs: readonly string[]): string {
  const folders = inputs.flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/u.exec(file) ?? []);
  return [...new Set(folders)]
    .map((folder) => licenceOf(path.resolve(PACKAGE_ROOT, folder)))
    .sort()
    .join('\n\n');
}

function licenceOf(folder: string): string {
  const read = (name: string) => readFileSync(path.join(folder, name), 'utf8');
  const { name, version, license = 'see below' } = JSON.parse(read('package.json'));
  const files = readdirSync(folder, { withFileTypes: true }).filter(
    (file) => file.isFile() && /^(?:licen[cs]e|notice)/iu.test(file.name),
  );
  return [`==== ${name} ${version} (${license})`, ...files.map((file) => read(file.name))].join('\n\n');
}
