// The esbuild options for bundling a program into one file.
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import type { BuildOptions, Plugin } from 'esbuild';
import { PACKAGE_ROOT } from '../../packages/service-kit/src/programs.ts';
import { WORKERS } from './workers.ts';

/** Optional dependencies of the MongoDB driver and ssh2. They are never installed, and are required inside a try. */
const OPTIONAL_DEPENDENCIES = [
  'kerberos',
  'snappy',
  'aws4',
  'gcp-metadata',
  'mongodb-client-encryption',
  '@mongodb-js/zstd',
  '@aws-sdk/credential-providers',
  'cpu-features',
  '*.node',
];

export const BUNDLE_OPTIONS = {
  absWorkingDir: PACKAGE_ROOT,
  bundle: true,
  platform: 'node',
  // CommonJS modules run on first use, so the MongoDB driver loads only if the store is in MongoDB.
  format: 'cjs',
  supported: { 'dynamic-import': false },
  // A release ships a prebuilt console, so it doesn't need esbuild.
  external: [...OPTIONAL_DEPENDENCIES, 'esbuild'],
  logLevel: 'warning',
} satisfies BuildOptions;

/** Each process keeps the whole source in memory. Names aren't minified, so that stack traces stay readable. */
export const COMPACT_OPTIONS = { minifyWhitespace: true, lineLimit: 200, legalComments: 'none' } as const;

/** Drops the dozens of zod locales that Colonnade doesn't use. */
export const ENGLISH_ONLY_PLUGIN: Plugin = {
  name: 'English only',
  setup({ onLoad }) {
    onLoad({ filter: /zod\/v4\/locales\/index\.js$/ }, () => ({
      contents: "export { default as en } from './en.js';",
    }));
  },
};

/** The yaml library reads its debugging variables for every token, which takes a sixth of its time. */
export const NO_YAML_LOGS_PLUGIN: Plugin = {
  name: 'no YAML logs',
  setup({ onLoad }) {
    onLoad({ filter: /yaml\/dist\/(parse\/parser|compose\/composer)\.js$/ }, async ({ path: file }) => ({
      contents: (await readFile(file, 'utf8')).replaceAll(/node_process\.env\.LOG_\w+/gu, 'false'),
    }));
  },
};

/** Lets a bundle in `lib/` find the files next to its sources, as well as the bundles of its worker threads. */
export const RELOCATE_PATHS_PLUGIN: Plugin = {
  name: 'beside the sources',
  setup({ onLoad }) {
    onLoad({ filter: /\.ts$/, namespace: 'file' }, async ({ path: file }) => {
      const text = await readFile(file, 'utf8');
      if (!text.includes('import.meta.')) return undefined;
      return { contents: relocate(text, path.relative(PACKAGE_ROOT, file)), loader: 'ts' };
    });
  },
};

function relocate(text: string, source: string): string {
  const fromLib = (file: string) => `require('node:path').join(__dirname, ${JSON.stringify(file)})`;
  return text
    .replace(/new URL\('([^']+)', import\.meta\.url\)/gu, (match, target: string) => {
      const file = path.join(path.dirname(source), target);
      const [worker] = Object.entries(WORKERS).find(([, workerFile]) => workerFile === file) ?? [];
      return worker === undefined ? match : fromLib(`${worker}.cjs`);
    })
    .replaceAll('import.meta.url', `require('node:url').pathToFileURL(${fromLib(`../${source}`)})`)
    .replaceAll('import.meta.dirname', fromLib(`../${path.dirname(source)}`));
}

/** Turns a CommonJS bundle, or its parts, into the function expressions that `warm-start.cjs` runs. */
export const wrapForWarmStart = (...parts: string[]): string =>
  parts
    .map((code) => `(function (exports, require, module, __filename, __dirname) {${toAscii(code)}\n});`)
    .join('\f');

/**
 * Escapes non-ASCII characters, because a single one would double the source's memory use. esbuild already escapes them
 * everywhere except in regular expressions. Form feeds are escaped too, because they separate the parts.
 */
const toAscii = (text: string) =>
  text.replace(
    /[^\0-\x7f]|\f/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
