/** Starts the copy of `lib/` in a packed `pillar/colonnade.py`. The module's lib/library_copy.py has the same text. */
export const LIBRARY_COPY_MARKER =
  '\n\n# The rest of this file is a copy of lib/, for use as a single file.\n';

export function removeLibraryCopy(source: string): string {
  return source.split(LIBRARY_COPY_MARKER, 1).join('');
}
