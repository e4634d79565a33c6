// What a release consists of: the files of the npm package.
import { execFileSync } from 'node:child_process';
import { cpSync, globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { bundleOf, PACKAGE_ROOT, PROGRAMS, type ProgramName } from '@colonnade/service-kit/programs';

/** npm adds these to the list in package.json. */
const ALWAYS = ['package.json', 'README.md', 'LICENSE', 'scripts/colonnade.mjs'];

/** The files of the package, relative to it and sorted. */
export function packageFiles(): string[] {
  const { files } = JSON.parse(readFileSync(path.join(PACKAGE_ROOT, 'package.json'), 'utf8')) as {
    files: string[];
  };
  const find = (patterns: string[]) => {
    const withContents = patterns.flatMap((pattern) => [pattern, `${pattern}/**`]);
    return globSync(withContents, { cwd: PACKAGE_ROOT });
  };
  const leftOut = files.flatMap((one) => (one.startsWith('!') ? [one.slice(1), `${one.slice(1)}/**`] : []));
  return [...new Set(find([...ALWAYS, ...files.filter((one) => !one.startsWith('!'))]))]
    .filter((file) => !leftOut.some((pattern) => path.matchesGlob(file, pattern)))
    .filter((file) => statSync(path.join(PACKAGE_ROOT, file), { throwIfNoEntry: false })?.isFile())
    .sort();
}

/** The files that can change what a process does. The manual is not among them. */
export function workingFiles(): string[] {
  return packageFiles().filter((file) => !file.startsWith('docs/') && !file.endsWith('.md'));
}

/** Writes a release into a new folder. Each program also starts by the path of its source, as in a checkout. */
export function writeRelease(folder: string): void {
  for (const file of packageFiles()) cpSync(path.join(PACKAGE_ROOT, file), path.join(folder, file));
  for (const [name, source] of Object.entries(PROGRAMS)) {
    const bundle = path.relative(path.dirname(source), bundleOf(name as ProgramName));
    mkdirSync(path.join(folder, path.dirname(source)), { recursive: true });
    writeFileSync(path.join(folder, source), `import '${bundle}';\n`);
  }
  // Each service has an account of its own, whatever the umask here is.
  execFileSync('chmod', ['-R', 'a+rX,go-w', folder]);
}

/** Writes a release as an archive with the folder `colonnade`. @param draft an empty folder */
export function packRelease(archive: string, draft: string): void {
  writeRelease(path.join(draft, 'colonnade'));
  execFileSync('tar', ['-C', draft, '-czf', archive, 'colonnade']);
}
