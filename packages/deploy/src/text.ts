import { createHash } from 'node:crypto';
import { stringify } from 'yaml';

/** Texts of files, by name. */
export type Files = Readonly<Record<string, string>>;

/** One word for a POSIX shell. */
export const quote = (text: string): string => `'${text.replaceAll("'", "'\\''")}'`;

/** In hexadecimal. */
export const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');

/** A short name for a JSON value, which changes with it. */
export const digest = (value: unknown): string => sha256(JSON.stringify(value)).slice(0, 12);

/** As Kubernetes and Salt read it: YAML 1.1, without anchors. */
export const toYaml = (value: unknown): string =>
  stringify(value, { version: '1.1', aliasDuplicateObjects: false, lineWidth: 0 });

/** The message of anything thrown. */
export const messageOf = (thrown: unknown): string =>
  (thrown instanceof Error && thrown.message) || String(thrown);

/** Lines of a log as one line. The stack traces of a service's errors would hide their messages. */
export const briefLog = (log: string): string =>
  log.replaceAll(/,"stack":"(?:[^"\\]|\\.)*"/gu, '').replaceAll('\n', ' | ');
