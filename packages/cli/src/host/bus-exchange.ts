import { randomBytes } from 'node:crypto';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { keepFileOutOfGit } from '@colonnade/service-kit/git-ignore';
import { replaceFile } from '@colonnade/service-kit/replace-file';
import { defineCommand } from '../command.ts';
import { createFileErrorHandler } from '../errors.ts';
import { getAllFields, showResult } from '../terminal/results.ts';
import { readPrivateFile } from './profiles.ts';

export const busExchangeCommand = defineCommand({
  path: 'bus exchange',
  summary: 'create the key and accounts for the exchange, the nats-server for outside services',
  details:
    'Writes exchange.key, for pillar-api’s EXCHANGE_KEY_FILE, and exchange-accounts.conf, which infra/nats/exchange.conf includes. An existing key is kept. A new key changes every webhook’s secret.',
  options: { dir: { value: 'DIR', required: true, help: 'folder for both files; created with mode 0700' } },
  examples: [['bus exchange --dir nats', 'write both files']],
  async run(session, { options: { dir } }) {
    const { renderExchangeAccounts } = await import('@colonnade/bus');
    await mkdir(dir, { recursive: true, mode: 0o700 }).catch(
      createFileErrorHandler(dir, 'cannot be created'),
    );
    const files = {
      key_file: path.resolve(dir, 'exchange.key'),
      accounts_file: path.resolve(dir, 'exchange-accounts.conf'),
    };
    const existingKey = readPrivateFile(files.key_file, 'the exchange key')?.replace(/\r?\n$/u, '');
    const key = existingKey ?? randomBytes(32).toString('base64url');
    if (existingKey === undefined) await replaceFile(files.key_file, `${key}\n`, { mode: 0o600 });
    keepFileOutOfGit(files.key_file);
    await replaceFile(files.accounts_file, renderExchangeAccounts(key), { mode: 0o644 });
    await showResult(session, files, getAllFields);
  },
});
