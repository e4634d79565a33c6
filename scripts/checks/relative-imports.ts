import path from 'node:path';

const RELATIVE_IMPORT = /(?:\bfrom |\bimport\(?\s*)'(\.[^'\n]+)'/gu;

/** Returns the files that a source text imports by a relative path. All paths are relative to the checkout. */
export function listRelativeImports(file: string, text: string): string[] {
  return Array.from(text.matchAll(RELATIVE_IMPORT), ([, name = '']) =>
    path.posix.join(path.posix.dirname(file), name),
  );
}
