import { createHash } from 'node:crypto';
import path from 'node:path';
import { compareVersions } from '@colonnade/contracts/versions';
import { stringify } from 'yaml';

/** File contents, keyed by name. */
export type FileMap = Readonly<Record<string, string>>;

/** Moves files into a folder. */
export const prefixPaths = (dir: string, files: FileMap): FileMap =>
  Object.fromEntries(Object.entries(files).map(([name, text]) => [path.join(dir, name), text]));

export const isVersionAtLeast = (version: string, minVersion: string): boolean =>
  compareVersions(version, minVersion) >= 0;

export const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');

/** A short hash of a JSON value. */
export const computeDigest = (value: unknown): string => sha256(JSON.stringify(value)).slice(0, 12);

/** Writes YAML 1.1 without anchors, which is what Kubernetes and Salt read. */
export const toYaml = (value: unknown): string =>
  stringify(value, { version: '1.1', aliasDuplicateObjects: false, lineWidth: 0 });

export const getErrorMessage = (error: unknown): string =>
  (error instanceof Error && error.message) || String(error);

/** Joins log lines into one, and drops the stack traces that would bury the error messages. */
export const condenseLog = (log: string): string =>
  log.replaceAll(/,"stack":"(?:[^"\\]|\\.)*"/gu, '').replaceAll('\n', ' | ');
