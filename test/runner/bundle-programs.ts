// A run starts the services and the command a thousand times. From one file each, they start several times faster.
import { readFile, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import path from 'node:path';
import process from 'node:process';
import { pathToFileURL } from 'node:url';
import type { Report } from '@colonnade/embedded/servers';
import { build, type Plugin, stop } from 'esbuild';
import {
  BUNDLED_PROGRAMS,
  BUNDLED_SERVICES,
  BUNDLED_WORKERS,
  bundleCli,
  starterOf,
} from '../support/bundles.ts';
import { tempDir } from '../support/temp.ts';

/** Large and loaded only on demand, or partly native code. */
const LEFT_OUT = /^(?:mongodb|esbuild|ssh2|@opentelemetry\/sdk-node)$/;

/**
 * Bundles the services and the command for all test files, and names the folder in COLONNADE_TEST_BUNDLES. If that
 * fails, it is reported, and the tests start the sources.
 * @returns what removes the folder
 */
export async function bundlePrograms(root: string, report: Report): Promise<AsyncDisposable> {
  const dir = await tempDir('bundles');
  delete process.env.COLONNADE_TEST_BUNDLES;
  try {
    await bundleServices(root, dir.path);
    const cli = path.join(dir.path, 'colonnade.code.cjs');
    await bundleCli(cli);
    await writeFile(path.join(dir.path, 'colonnade.cjs'), starterOf(cli));
    process.env.COLONNADE_TEST_BUNDLES = dir.path;
  } catch (error) {
    report(`the tests run without bundles, and slower: ${(error as Error).message}`);
  }
  return dir;
}

async function bundleServices(root: string, dir: string): Promise<void> {
  const mains = BUNDLED_SERVICES.map((name) => [name, `services/${name}/src/main.ts`]);
  const entryPoints: Record<string, string> = {
    ...Object.fromEntries(mains),
    ...BUNDLED_WORKERS,
    ...BUNDLED_PROGRAMS,
  };
  await build({
    absWorkingDir: root,
    entryPoints,
    outdir: dir,
    outExtension: { '.js': '.code.cjs' },
    bundle: true,
    platform: 'node',
    format: 'cjs',
    keepNames: true,
    logLevel: 'silent',
    supported: { 'dynamic-import': false },
    plugins: [asInCheckout(root, dir)],
  }).finally(stop);
  for (const name of Object.keys(entryPoints))
    await writeFile(path.join(dir, `${name}.cjs`), starterOf(path.join(dir, `${name}.code.cjs`)));
}

/** Lets bundled code find the files that lie beside its sources. */
function asInCheckout(root: string, dir: string): Plugin {
  const threads = new Map(
    Object.entries(BUNDLED_WORKERS).map(([name, file]) => [path.join(root, file), name]),
  );
  const rewrite = (text: string, file: string) =>
    text
      .replace(/new URL\('([^']+)', import\.meta\.url\)/gu, (whole, target: string) => {
        const thread = threads.get(path.resolve(path.dirname(file), target));
        return thread === undefined ? whole : JSON.stringify(path.join(dir, `${thread}.cjs`));
      })
      .replaceAll('import.meta.url', JSON.stringify(pathToFileURL(file).href))
      .replaceAll('import.meta.dirname', JSON.stringify(path.dirname(file)))
      // CommonJS cannot wait at the top level, and nothing follows this call.
      .replace(/^await (?=runService\(|act\()/mu, 'void ');
  return {
    name: 'as in the checkout',
    setup({ onLoad, onResolve }) {
      onLoad({ filter: /\.ts$/ }, async ({ path: file }) => ({
        contents: rewrite(await readFile(file, 'utf8'), file),
        loader: 'ts',
      }));
      onResolve({ filter: LEFT_OUT }, ({ path: name, importer }) => ({
        path: createRequire(importer).resolve(name),
        external: true,
      }));
    },
  };
}
