import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { shellQuote } from '@colonnade/contracts/shell-quote';
import type { Stack } from './stack.ts';

type CliEnvSource = Pick<Stack, 'dir' | 'api' | 'nats' | 'exchange' | 'auditLog'> & {
  secrets: Pick<Stack['secrets'], 'busNkeyFiles'>;
};

/**
 * Writes the CLI's settings to a file that a shell can source with `. cli.env`. An address changes if its port was
 * taken. The file contains the paths of secrets, but no secrets.
 * @returns the path of the file
 */
export async function writeCliEnv({
  dir,
  api,
  nats,
  exchange,
  auditLog,
  secrets,
}: CliEnvSource): Promise<string> {
  const variables = {
    COLONNADE_URL: api.url,
    COLONNADE_TOKEN_FILE: path.join(dir, 'secrets', 'admin-token'),
    COLONNADE_NATS_URL: nats.url,
    COLONNADE_NATS_NKEY_FILE: secrets.busNkeyFiles.operator,
    COLONNADE_AUDIT_LOG: auditLog,
    ...(exchange && { COLONNADE_EXCHANGE_URL: exchange.url }),
  };
  const lines = Object.entries(variables).map(([name, value]) => `export ${name}=${shellQuote(value)}\n`);
  const file = path.join(dir, 'cli.env');
  await writeFile(file, lines.join(''));
  return file;
}
