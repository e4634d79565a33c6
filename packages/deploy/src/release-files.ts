// A release consists of the files of the npm package.
import { cpSync, globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { getBundlePath, PACKAGE_ROOT, PROGRAMS, type ProgramName } from '@colonnade/service-kit/programs';
import { runProgramOrThrowSync } from '@colonnade/service-kit/subprocess';
import type { FileMap } from './text.ts';

/** npm adds these to the list in package.json. */
const ALWAYS_INCLUDED = ['package.json', 'README.md', 'LICENSE', 'scripts/colonnade.mjs'];

/** The package's files, as sorted relative paths. */
export function listPackageFiles(): string[] {
  const { files } = JSON.parse(readFileSync(path.join(PACKAGE_ROOT, 'package.json'), 'utf8')) as {
    files: string[];
  };
  const find = (patterns: string[]) => {
    const withContents = patterns.flatMap((pattern) => [pattern, `${pattern}/**`]);
    return globSync(withContents, { cwd: PACKAGE_ROOT });
  };
  const excludePatterns = files.flatMap((entry) =>
    entry.startsWith('!') ? [entry.slice(1), `${entry.slice(1)}/**`] : [],
  );
  return [...new Set(find([...ALWAYS_INCLUDED, ...files.filter((entry) => !entry.startsWith('!'))]))]
    .filter((file) => !excludePatterns.some((pattern) => path.matchesGlob(file, pattern)))
    .filter((file) => statSync(path.join(PACKAGE_ROOT, file), { throwIfNoEntry: false })?.isFile())
    .sort();
}

/** The files that can affect a running process, which excludes the manual. */
export function listPackageFilesWithoutDocs(): string[] {
  return listPackageFiles().filter((file) => !file.startsWith('docs/') && !file.endsWith('.md'));
}

/**
 * Writes a release into a new folder. Each program can also be started by its source path, as in a checkout.
 * @param builtFiles replace the package's files at the same paths
 */
export function writeRelease(folder: string, builtFiles: FileMap = {}): void {
  for (const file of listPackageFiles()) cpSync(path.join(PACKAGE_ROOT, file), path.join(folder, file));
  for (const [file, text] of Object.entries(builtFiles)) writeFileSync(path.join(folder, file), text);
  for (const [name, source] of Object.entries(PROGRAMS)) {
    const bundle = path.relative(path.dirname(source), getBundlePath(name as ProgramName));
    mkdirSync(path.join(folder, path.dirname(source)), { recursive: true });
    writeFileSync(path.join(folder, source), `import '${bundle}';\n`);
  }
  // Each service runs under its own account, so make the files readable regardless of the local umask.
  runProgramOrThrowSync('chmod', ['-R', 'a+rX,go-w', folder]);
}

/**
 * Writes a release as an archive with a top-level `colonnade` folder.
 * @param stagingDir an empty working folder
 */
export function packRelease(archive: string, stagingDir: string, builtFiles: FileMap = {}): void {
  writeRelease(path.join(stagingDir, 'colonnade'), builtFiles);
  runProgramOrThrowSync('tar', ['-C', stagingDir, '-czf', archive, 'colonnade']);
}
