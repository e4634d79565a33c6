import { readFile } from 'node:fs/promises';
import { compilePolicy, type LoadedPolicy, loadPolicy } from '@colonnade/audit/policy';
import {
  createPolicyFilter,
  type EventLevelFilter,
  type ParsedEvent,
  parseAuditMessage,
  readRawLines,
} from '@colonnade/audit-log';
import { ColonnadeError } from '@colonnade/contracts';
import { createFileErrorHandler, usageError } from '../errors.ts';

/** @throws ColonnadeError `misconfigured` if the file is unreadable or the policy is invalid */
export async function readAuditPolicy(file: string): Promise<LoadedPolicy> {
  try {
    return loadPolicy(await readFile(file), { strict: false });
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new ColonnadeError('misconfigured', `audit policy ${file}: ${reason}`, { cause });
  }
}

/**
 * Builds a filter that applies a backend's policy the way audit-sink does.
 * @param file the policy, or undefined to let everything through
 * @param warn receives the policy's warnings
 * @throws the same errors as `readAuditPolicy`
 */
export async function readPolicyFilter(
  file: string | undefined,
  warn: (text: string) => void,
): Promise<EventLevelFilter | undefined> {
  if (file === undefined) return undefined;
  const { policy, warnings } = await readAuditPolicy(file);
  for (const warning of warnings) warn(`audit policy ${file}: ${warning}`);
  return createPolicyFilter(compilePolicy(policy));
}

export type LoggedEvent = { event: ParsedEvent; bytes: Uint8Array };

/**
 * Reads events from plain or `.gz` files with one Event or EventList per line, as kube-apiserver writes them.
 * @param onUnreadable receives the location and error for each line that is not an event
 * @throws ColonnadeError `not_found` if a file is missing or damaged, or `misconfigured` if it is in another format
 */
export async function* readEventFiles(
  files: readonly string[],
  onUnreadable: (problem: string) => void,
): AsyncGenerator<LoggedEvent> {
  for (const file of files) {
    let line = 0;
    try {
      for await (const { bytes } of readRawLines(file)) {
        line += 1;
        // logrotate's copytruncate leaves zero bytes before the first event.
        const start = bytes.findIndex((byte) => byte !== 0);
        // `trim` also removes a byte order mark.
        const text = start === -1 ? '' : bytes.toString('utf8', start).trim();
        if (line === 1) requireJsonLines(file, text);
        for (const result of text === '' ? [] : parseAuditMessage(Buffer.from(text))) {
          if (result.ok) yield result;
          else onUnreadable(`${file}:${line}: ${result.detail}`);
        }
      }
    } catch (error) {
      if (error instanceof ColonnadeError) throw error;
      createFileErrorHandler(file)(error as NodeJS.ErrnoException);
    }
  }
}

const OTHER_FORMATS = [
  [/^\x1f\ufffd/u, 'is compressed: give it a name that ends in .gz'],
  [/^\ufffd\ufffd.?\0/u, 'is UTF-16: save it as UTF-8'],
  [/^\S+ AUDIT: /u, 'is in the legacy format, which lacks some fields: only the json format can be read'],
  [/^\{$/u, 'has JSON that spans several lines: convert it with jq -c .'],
  [/^\[(?:$|\{)/u, "is a JSON array: convert it with jq -c '.[]'"],
] as const;

/**
 * Detects a log's format from its first line.
 * @throws ColonnadeError `misconfigured` if it is not JSON Lines
 */
export function requireJsonLines(file: string, firstLine: string): void {
  const [, problem] = OTHER_FORMATS.find(([pattern]) => pattern.test(firstLine)) ?? [];
  if (problem !== undefined) throw usageError(`${file} ${problem}`);
}
