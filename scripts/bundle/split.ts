// Splits the CLI at its dynamic imports, so that a command compiles and runs only the code that it uses. esbuild can split
// only ES modules, but Node.js takes longer to load those, and doesn't cache their functions.
import path from 'node:path';
import { type BuildOptions, type OutputFile, transform } from 'esbuild';
import { COMPACT_OPTIONS } from './options.ts';

export const SPLIT_OPTIONS = {
  format: 'esm',
  splitting: true,
  supported: {},
  // A line break could end up inside the name of a part.
  lineLimit: 0,
  chunkNames: 'part-[hash]',
} satisfies BuildOptions;

/** Default and namespace imports can't wait, because esbuild copies all exports for them. */
const NAMED_IMPORT = /(\bimport\{(?![^}]*\bdefault\b)[^}]*\}from")(?=#|node:)/gu;

/**
 * Converts the output of a split build to CommonJS.
 * @returns the parts, starting with the entry point. They require each other by position, as in `#12`. With a
 * leading `?`, a part or a built-in module runs only when one of its exports is first used.
 */
export function toNumberedParts(files: readonly OutputFile[]): Promise<string[]> {
  const isPart = (file: OutputFile) => path.basename(file.path).startsWith('part-');
  const ordered = [...files.filter((file) => !isPart(file)), ...files.filter(isPart)];
  const positions = new Map(ordered.map((file, index) => [path.basename(file.path), index]));
  return Promise.all(
    ordered.map(async ({ text }) => {
      const linked = text
        // esbuild imports all indirect dependencies too, in case they have side effects.
        .replace(/import"\.\/part-\w+\.js";/gu, '')
        .replace(/"\.\/(part-\w+\.js)"/gu, (_, name) => `"#${positions.get(name)}"`)
        .replace(NAMED_IMPORT, '$1?');
      const { code } = await transform(linked, {
        ...COMPACT_OPTIONS,
        format: 'cjs',
        supported: { 'dynamic-import': false },
      });
      return `"use strict";${code}`;
    }),
  );
}
