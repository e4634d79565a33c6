// Writes `lib/`: one bundle per program, the console, and the bill of materials. `bootstrap/bundle.mjs` runs this when
// a source file has changed.
import { hash } from 'node:crypto';
import { mkdir, readdir, readFile, rm, utimes } from 'node:fs/promises';
import { createRequire } from 'node:module';
import path from 'node:path';
import { type BuildOptions, build, type Plugin } from 'esbuild';
import { buildConsole } from '../../packages/console/src/build.ts';
import { PACKAGE_ROOT, PROGRAMS } from '../../packages/service-kit/src/programs.ts';
import { replaceFile } from '../../packages/service-kit/src/replace-file.ts';
import { DIRECT_IMPORTS_PLUGIN } from './direct-imports.ts';
import { formatLicenses } from './licenses.ts';
import {
  BUNDLE_OPTIONS,
  COMPACT_OPTIONS,
  ENGLISH_ONLY_PLUGIN,
  NO_YAML_LOGS_PLUGIN,
  RELOCATE_PATHS_PLUGIN,
  wrapForWarmStart,
} from './options.ts';
import { dedupePackages, listBundledPackages } from './packages.ts';
import { buildSbom } from './sbom.ts';
import { SPLIT_OPTIONS, toNumberedParts } from './split.ts';
import { WORKERS } from './workers.ts';

const LIB = path.join(PACKAGE_ROOT, 'lib');
/** This file's mtime records when the bundles were built. */
const STAMP_FILE = 'licences.txt';
/** What `warm-start.cjs` appends to the name of a bundle for one of its caches. */
const CACHE_SUFFIX = /\.[a-z-]+\.compiled$/u;

/** Large libraries that most processes never load. Each gets its own bundle. */
const ON_DEMAND_LIBRARIES = [
  { name: 'mongodb', library: 'mongodb', user: 'estate-store' },
  { name: 'opentelemetry', library: '@opentelemetry/sdk-node', user: 'service-kit' },
];

const LOAD_ON_DEMAND_PLUGIN: Plugin = {
  name: 'libraries on demand',
  setup({ onResolve }) {
    for (const { name, library } of ON_DEMAND_LIBRARIES)
      onResolve({ filter: new RegExp(`^${library}$`) }, () => ({ path: `./${name}.cjs`, external: true }));
  },
};

const PLUGINS = [
  DIRECT_IMPORTS_PLUGIN,
  RELOCATE_PATHS_PLUGIN,
  ENGLISH_ONLY_PLUGIN,
  NO_YAML_LOGS_PLUGIN,
  LOAD_ON_DEMAND_PLUGIN,
];

type File = readonly [name: string, content: string | Uint8Array];

/** @returns a program's code, and a launcher with a stable file name */
function toProgramFiles(name: string, parts: string[], launcherArguments = ''): File[] {
  const contents = wrapForWarmStart(...parts);
  const codeFile = `${name}.${hash('sha256', contents).slice(0, 12)}.js`;
  const launcher = `module.exports = require('./warm-start.cjs')(\`\${__dirname}/${codeFile}\`${launcherArguments});\n`;
  return [
    [codeFile, contents],
    [`${name}.cjs`, launcher],
  ];
}

async function compile(entryPoints: Record<string, string>, overrides: BuildOptions) {
  const { outputFiles = [], metafile } = await build({
    ...BUNDLE_OPTIONS,
    ...COMPACT_OPTIONS,
    plugins: PLUGINS,
    ...overrides,
    entryPoints,
    outdir: LIB,
    write: false,
    metafile: true,
  });
  return { outputFiles, packages: listBundledPackages(metafile, PACKAGE_ROOT) };
}

async function bundle(entryPoints: Record<string, string>, overrides: BuildOptions = {}) {
  const { outputFiles, packages } = await compile(entryPoints, overrides);
  const files = outputFiles.flatMap((file) => toProgramFiles(path.basename(file.path, '.js'), [file.text]));
  return { files, packages };
}

/** Each first word, such as `pillar`, runs other code, so it gets its own cache. */
async function bundleCli(colonnade: string) {
  const { outputFiles, packages } = await compile({ colonnade }, SPLIT_OPTIONS);
  const files = toProgramFiles('colonnade', await toNumberedParts(outputFiles), ', process.argv[2]');
  return { files, packages };
}

/** Replaces the files one at a time and atomically, so that a program starting meanwhile never sees a partial file. */
async function writeLib(files: readonly File[]): Promise<void> {
  await mkdir(path.join(LIB, 'console'), { recursive: true });
  for (const [name, content] of files) await replaceFile(path.join(LIB, name), content, { mode: 0o644 });
  const currentNames = new Set(['console', ...files.map(([name]) => name)]);
  for (const name of await readdir(LIB, { recursive: true }))
    if (!currentNames.has(name.replace(CACHE_SUFFIX, ''))) await rm(path.join(LIB, name), { force: true });
}

const startedAt = new Date();
const { colonnade, ...services } = PROGRAMS;
const libraries = ON_DEMAND_LIBRARIES.map(({ name, library, user }) => {
  const manifest = path.join(PACKAGE_ROOT, 'packages', user, 'package.json');
  return [name, createRequire(manifest).resolve(library)];
});
const bundles = await Promise.all([
  bundleCli(colonnade),
  bundle({ ...services, ...WORKERS }),
  // The names of these libraries' classes appear in errors. Keeping names slows down the creation of every closure.
  bundle(Object.fromEntries(libraries), { plugins: [], keepNames: true }),
]);
const webConsole = await buildConsole();
const packages = dedupePackages([
  ...bundles.flatMap((result) => result.packages),
  ...listBundledPackages(webConsole.metafile, webConsole.dir),
]);
await writeLib([
  ['warm-start.cjs', await readFile(path.join(import.meta.dirname, 'warm-start.cjs'))],
  ...bundles.flatMap(({ files }) => files),
  ...webConsole.files.map(({ name, bytes }): File => [`console/${name}`, bytes]),
  ['bom.cdx.json', buildSbom(packages)],
  [STAMP_FILE, formatLicenses(packages)],
]);
// Backdate the stamp file so that a source saved during the build counts as newer.
await utimes(path.join(LIB, STAMP_FILE), startedAt, startedAt);
