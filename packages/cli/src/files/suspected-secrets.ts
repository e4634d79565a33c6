import {
  type EstateFileRecord,
  findLikelySecrets,
  isListedAsNotSecret,
  PLAIN_PATHS_PILLAR,
} from '@colonnade/contracts';
import { type FolderSettings, SETTINGS_FILE } from '@colonnade/estate-files';
import { formatReference } from '@colonnade/value/outline';

/** A plain value that looks like a secret. */
export type SuspectedSecret = {
  path: string;
  text: string;
  /** The path up to the first key that plainly names a secret, if there is one. */
  secretKeyPath: string | undefined;
};

/** A pull suggests one `not_secret` entry for everything below such a key. */
const SECRET_KEY_PATTERN = /passw|passphrase|secret|token|(?:^|[^a-z]|api|private)(?:key|pass|pwd)$/iu;

/** Finds the plain values that look like secrets, unless `not_secret` lists the path or one of its parents. */
export function findSuspectedSecrets(
  record: EstateFileRecord,
  settings: FolderSettings | undefined,
): SuspectedSecret[] {
  if (record.kind !== 'pillar') return [];
  const { name, form } = record;
  return findLikelySecrets([name], form)
    .filter((scalar) => !isListedAsNotSecret(settings?.not_secret ?? [], name, scalar))
    .map(({ steps, text }) => {
      const depth = [name, ...steps].findIndex((key) => SECRET_KEY_PATTERN.test(String(key)));
      const secretKeyPath = depth < 0 ? undefined : formatReference(name, steps.slice(0, depth));
      return { path: formatReference(name, steps), text, secretKeyPath };
    });
}

/** Adds the paths that `plain=` of `colonnade.export` has stored, so that nobody has to list them again. */
export function withExportedNotSecretPaths(
  settings: FolderSettings | undefined,
  records: readonly EstateFileRecord[],
): FolderSettings | undefined {
  const globs = records.flatMap((record) => {
    if (record.kind !== 'pillar' || record.name !== PLAIN_PATHS_PILLAR || !Array.isArray(record.form))
      return [];
    return record.scope.kind === 'collection' && record.scope.id.endsWith('.00-plain')
      ? record.form.map(String)
      : [];
  });
  if (globs.length === 0) return settings;
  return { ...settings, not_secret: [...new Set([...(settings?.not_secret ?? []), ...globs])] };
}

/** Creates a test for whether the records already hold a suspect at its path, in any scope. */
export function createSuspectInRecordsPredicate(
  records: readonly EstateFileRecord[],
): (suspect: SuspectedSecret) => boolean {
  const getKey = ({ path, text }: SuspectedSecret) => JSON.stringify([path, text]);
  const existingKeys = new Set(
    records.flatMap((record) => findSuspectedSecrets(record, undefined)).map(getKey),
  );
  return (suspect) => existingKeys.has(getKey(suspect));
}

/** The warning for a value that the files already have. */
export function describeStoredSuspect({ path }: SuspectedSecret): string {
  return `${path} looks like a secret but is not encrypted. Encrypt it with "colonnade pillar seal", and then pull. If it is not a secret, list its path under not_secret in ${SETTINGS_FILE}`;
}
