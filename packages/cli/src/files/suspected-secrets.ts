import {
  type EstateFileRecord,
  formatFileScope,
  MERGE_OPTIONS_PILLAR,
  matchesGlob,
  PLAIN_PATHS_PILLAR,
} from '@colonnade/contracts';
import { type FolderSettings, SETTINGS_FILE } from '@colonnade/estate-files';
import type { Value } from '@colonnade/value';
import { findField, formatReference, getMarkerTag } from '@colonnade/value/outline';
import { findSuspectedScalars } from '../host/likely-secrets.ts';

/** A plain value that looks like a secret. */
export type SuspectedSecret = {
  path: string;
  text: string;
  /** The keys within the pillar. `*` represents any list item. */
  field: string[];
  /** The path up to the first key that plainly names a secret, if there is one. */
  secretKeyPath: string | undefined;
};

/** The only keys that stop a pull. A sharper guess only warns, so that it cannot block an estate. */
const SECRET_KEY_PATTERN = /passw|passphrase|secret|token|(?:^|[^a-z]|api|private)(?:key|pass|pwd)$/iu;

/** Finds the plain values that look like secrets, unless `not_secret` lists the path or one of its parents. */
export function findSuspectedSecrets(
  record: EstateFileRecord,
  settings: FolderSettings | undefined,
): SuspectedSecret[] {
  // The keys of the merge options are the names of other pillars, such as `app_secrets`.
  if (record.kind !== 'pillar' || record.name === MERGE_OPTIONS_PILLAR) return [];
  return findSuspectedScalars([record.name], record.form).flatMap(({ steps, exactSteps, text }) => {
    const keys = [record.name, ...steps];
    const paths = keys.map((_, length) => formatReference(record.name, steps.slice(0, length)));
    const spellings = [exactSteps, steps.filter((step) => step !== '*')].flatMap((variant) =>
      variant.map((_, index) => formatReference(record.name, variant.slice(0, index + 1))),
    );
    if ([...paths, ...spellings].some((path) => isListedAsNotSecret(path, settings))) return [];
    const secretKeyPath = paths[keys.findIndex((key) => SECRET_KEY_PATTERN.test(String(key)))];
    return { path: formatReference(record.name, steps), text, field: steps.map(String), secretKeyPath };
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

export function isListedAsNotSecret(path: string, settings: FolderSettings | undefined): boolean {
  return (settings?.not_secret ?? []).some((glob) => glob === path || matchesGlob(glob, path));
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

/** Whether a value is the marker of a stored or generated secret. */
export function isSecretMarker(value: Value = null): boolean {
  const tag = getMarkerTag(value);
  return tag === '!secret' || tag === '!sealed' || tag === '!generate';
}

/** Whether the stored version of a pillar has a secret where the files have a suspect. */
export function replacesSecret(
  storedRecords: readonly EstateFileRecord[],
  pillar: EstateFileRecord,
  { field }: SuspectedSecret,
): boolean {
  return storedRecords.some(
    (record) =>
      record.kind === 'pillar' &&
      pillar.kind === 'pillar' &&
      record.name === pillar.name &&
      formatFileScope(record.scope) === formatFileScope(pillar.scope) &&
      isSecretMarker(findField(record.form, field)?.value),
  );
}

const GIT_HISTORY_ADVICE = "If you have committed it, it stays in git's history, so use a new value";
const NOT_SECRET_ADVICE = `If it is not a secret, list its path under not_secret in ${SETTINGS_FILE}`;

/** The warning for a value that is allowed through. */
export function describeStoredSuspect({ path }: SuspectedSecret): string {
  return `${path} looks like a secret but is not encrypted. Encrypt it with "colonnade pillar seal", and then pull. ${NOT_SECRET_ADVICE}`;
}

/** The reason for refusing a value that may only differ because the stored one was changed or sealed by hand. */
export function describeDriftedSuspect({ path }: SuspectedSecret): string {
  return `${path} looks like a secret and is not stored with this value. The estate has changed since the last pull, so run "colonnade pull" first`;
}

/** The reason for refusing a new or changed value. */
export function describeNewSuspect({ path }: SuspectedSecret): string {
  return `${path} looks like a secret but is not encrypted. ${GIT_HISTORY_ADVICE}. Write !generate, or store a secret with "colonnade pillar create --secret" or "colonnade pillar set --field FIELD --secret", and then pull. ${NOT_SECRET_ADVICE}`;
}

/** The reason for refusing a plain value in the place of a stored secret. */
export function describePlainValueReplacingSecret({ path }: Pick<SuspectedSecret, 'path'>): string {
  return `${path} replaces a secret with a plain value. ${GIT_HISTORY_ADVICE}. Put its !secret or !generate marker back, and change the secret with "colonnade pillar replace" or "colonnade pillar set --field FIELD --secret". ${NOT_SECRET_ADVICE}`;
}
