// Node.js takes about a millisecond for each module that it loads, and almost every test file imports the same few
// hundred. The runner bundles them once, and `load-libraries.ts` serves them to each test process.
import { globSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import { tempDir } from '@colonnade/test-support/temp';
import { build, type PluginBuild, stop } from 'esbuild';
import { DIRECT_IMPORTS_PLUGIN } from '../../scripts/bundle/direct-imports.ts';
import { BUNDLE_OPTIONS, ENGLISH_ONLY_PLUGIN, wrapForWarmStart } from '../../scripts/bundle/options.ts';
import { WRITER_HOST } from './threads.ts';

type Library = {
  /** Workspace packages. Their code must not use `import.meta` or keep state in an exported `let`. */
  sources?: readonly string[];
  /** npm packages, each with a workspace package that depends on it. */
  packages: Readonly<Record<string, string>>;
};

/** Each bundle has its own copy of what it imports, so packages that share classes must be in the same one. */
const LIBRARIES: Readonly<Record<string, Library>> = {
  contracts: {
    sources: ['packages/contracts', 'packages/value'],
    packages: { zod: 'packages/contracts', yaml: 'packages/value' },
  },
  nats: {
    packages: {
      '@nats-io/jetstream': 'packages/bus',
      '@nats-io/nkeys': 'packages/bus',
      '@nats-io/services': 'packages/bus',
      '@nats-io/transport-node': 'packages/bus',
    },
  },
  fastify: { packages: { fastify: 'services/pillar-api' } },
  ioredis: { packages: { ioredis: 'test' } },
  jose: { packages: { jose: 'test' } },
  mongodb: { packages: { mongodb: 'test' } },
  metrics: { packages: { 'prom-client': 'packages/service-kit' } },
};

/** Bundles the libraries into a temporary folder, and sets COLONNADE_TEST_LIBRARIES. A nested run reuses the folder. */
export async function bundleLibraries(root: string): Promise<void> {
  if (process.env.COLONNADE_TEST_LIBRARIES) return;
  const dir = await tempDir('libraries');
  process.once('exit', () => rmSync(dir.path, { recursive: true, force: true, maxRetries: 3 }));
  const index = await Promise.all(
    Object.entries(LIBRARIES).map(async ([name, library]) => {
      const bundle = path.join(dir.path, `${name}.js`);
      const files = await writeBundle(root, library, bundle);
      return files.map((file) => [pathToFileURL(file).href, bundle]);
    }),
  );
  await build({
    ...BUNDLE_OPTIONS,
    entryPoints: [path.join(import.meta.dirname, 'writer-host.ts')],
    plugins: [DIRECT_IMPORTS_PLUGIN, ENGLISH_ONLY_PLUGIN],
    outfile: path.join(dir.path, WRITER_HOST),
  });
  await stop();
  process.env.COLONNADE_TEST_LIBRARIES = path.join(dir.path, 'index.json');
  await writeFile(process.env.COLONNADE_TEST_LIBRARIES, JSON.stringify(index.flat()));
}

/**
 * Writes a bundle for `warm-start.cjs` that maps the URL of each module to a function that loads it.
 * @returns the modules' files
 */
async function writeBundle(root: string, library: Library, outfile: string): Promise<string[]> {
  let files: string[] = [];
  const setup = ({ onResolve, onLoad, resolve }: PluginBuild) => {
    onResolve({ filter: /^library$/ }, () => ({ path: 'library', namespace: 'entry' }));
    onLoad({ filter: /./, namespace: 'entry' }, async () => {
      files = await listModules(root, library, resolve);
      const loaders = files.map(
        (file) => `${JSON.stringify(pathToFileURL(file))}: () => require(${JSON.stringify(file)})`,
      );
      return { contents: `module.exports = {${loaders.join()}};`, resolveDir: root };
    });
  };
  const { outputFiles } = await build({
    ...BUNDLE_OPTIONS,
    entryPoints: ['library'],
    plugins: [{ name: 'entry', setup }],
    // Resolve packages as Node.js does, without esbuild's `module` condition.
    conditions: [],
    keepNames: true,
    write: false,
  });
  await writeFile(outfile, wrapForWarmStart(`'use strict';${outputFiles[0]?.text}`));
  return files;
}

async function listModules(
  root: string,
  library: Library,
  resolve: PluginBuild['resolve'],
): Promise<string[]> {
  const sources = (library.sources ?? [])
    .flatMap((folder) => globSync(`${folder}/src/**/*.ts`, { cwd: root }))
    .filter((file) => !file.endsWith('.test.ts'))
    .map((file) => path.join(root, file));
  const packages = Object.entries(library.packages).map(async ([name, dependent]) => {
    const resolved = await resolve(name, {
      kind: 'import-statement',
      resolveDir: path.join(root, dependent),
    });
    if (resolved.errors.length > 0) throw new Error(`${dependent} does not depend on ${name}`);
    return resolved.path;
  });
  return [...sources, ...(await Promise.all(packages))];
}
