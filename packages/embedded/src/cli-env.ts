import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { CompatibilityRelease } from '@colonnade/contracts';
import { shellQuote } from '@colonnade/contracts/shell-quote';
import type { Stack } from './stack.ts';

type CliEnvSource = Pick<Stack, 'dir' | 'api' | 'nats' | 'exchange' | 'auditLog'> & {
  secrets: Pick<Stack['secrets'], 'busNkeyFiles'>;
};

/** Warns if the previous start in this folder had `COMPATIBILITY`, which doesn't carry over, and this one lacks it. */
export async function listCompatibilityWarnings(
  dir: string,
  current: CompatibilityRelease,
): Promise<string[]> {
  const text = await readFile(path.join(dir, 'cli.env'), 'utf8').catch(() => '');
  const previous = /^export COMPATIBILITY='?([\d.,]+)/mu.exec(text)?.[1];
  if (previous === undefined || current !== undefined) return [];
  return [
    `Warning: the previous start had COMPATIBILITY=${previous}, but this one does not. If your hooks or scripts still need it, set it and start again.`,
  ];
}

/**
 * Writes the CLI's settings to a file that a shell can source with `. cli.env`. An address changes if its port was
 * taken. The file contains the paths of secrets, but no secrets.
 * @returns the path of the file
 */
export async function writeCliEnv(
  { dir, api, nats, exchange, auditLog, secrets }: CliEnvSource,
  compatibility: CompatibilityRelease,
): Promise<string> {
  const variables = {
    COLONNADE_URL: api.url,
    COLONNADE_TOKEN_FILE: path.join(dir, 'secrets', 'admin-token'),
    COLONNADE_NATS_URL: nats.url,
    COLONNADE_NATS_NKEY_FILE: secrets.busNkeyFiles.operator,
    COLONNADE_AUDIT_LOG: auditLog,
    ...(exchange && { COLONNADE_EXCHANGE_URL: exchange.url }),
    ...(compatibility && { COMPATIBILITY: compatibility }),
  };
  const lines = Object.entries(variables).map(([name, value]) => `export ${name}=${shellQuote(value)}\n`);
  const file = path.join(dir, 'cli.env');
  await writeFile(file, lines.join(''));
  return file;
}
