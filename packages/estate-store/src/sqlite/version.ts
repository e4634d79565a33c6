/**
 * The first SQLite version that cannot corrupt a WAL-mode file when two connections write or checkpoint at the same
 * time.
 */
const MIN_SAFE_VERSION = [3, 51, 3] as const;

/**
 * Checks whether Node.js's bundled SQLite is safe when several processes write to one estate file.
 * @param version in the format of `process.versions.sqlite`
 * @returns a warning for the operator, or undefined if it is safe
 */
export function findSqliteVersionProblem(
  version: string | undefined = process.versions.sqlite,
): string | undefined {
  const parts = (version ?? '').split('.').map(Number);
  const index = MIN_SAFE_VERSION.findIndex((minimum, i) => parts[i] !== minimum);
  if (index < 0 || (parts[index] ?? 0) > (MIN_SAFE_VERSION[index] ?? 0)) return undefined;
  return `SQLite ${version} can damage the estate file when several processes write to it: install Node.js 24.15 or later, or run one pillar-api`;
}
