// Serves the modules that `bundle-libraries.ts` has bundled.
import { readFileSync } from 'node:fs';
import { createRequire, registerHooks } from 'node:module';

type Exports = Record<string, unknown>;
type Bundle = Record<string, () => Exports>;

const warmStart = createRequire(import.meta.url)('../../scripts/bundle/warm-start.cjs') as (
  file: string,
) => Bundle;

let bundleFiles = new Map<string, string>();
const bundles = new Map<string, Bundle>();

/** Replaces each bundled module with one that only passes on its exports, so every importer gets the same objects. */
export function loadLibraries(indexFile: string): void {
  bundleFiles = new Map(JSON.parse(readFileSync(indexFile, 'utf8')));
  registerHooks({
    load: (url, context, next) =>
      bundleFiles.has(url) && [...context.conditions].includes('import')
        ? { format: 'module', source: buildReexportSource(url), shortCircuit: true }
        : next(url, context),
  });
}

/**
 * Returns a module's exports.
 * @public The generated modules call this.
 */
export function getModuleExports(url: string): Exports {
  const file = bundleFiles.get(url) as string;
  const bundle = bundles.get(file) ?? warmStart(file);
  bundles.set(file, bundle);
  return (bundle[url] as () => Exports)();
}

function buildReexportSource(url: string): string {
  const names = Object.keys(getModuleExports(url))
    .filter((name) => name !== 'default')
    .map((name) => JSON.stringify(name));
  // A CommonJS package is its own default export. Our sources have only named exports.
  const fallback = url.endsWith('.ts') ? '' : 'export default all.default ?? all;';
  return `import { getModuleExports } from ${JSON.stringify(import.meta.url)};
const all = getModuleExports(${JSON.stringify(url)});
const { ${names.map((name, index) => `${name}: _${index}`).join()} } = all;
export { ${names.map((name, index) => `_${index} as ${name}`).join()} };
${fallback}`;
}
