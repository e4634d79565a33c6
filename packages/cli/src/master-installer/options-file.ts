import path from 'node:path';
import { toPlain } from '@colonnade/value';
import { usageErrorWithoutHelp } from '../errors.ts';
import { readTaggedDocument, readTextFile } from '../terminal/input.ts';
import type { ModuleSettings } from './installer-file.ts';

type Options = ModuleSettings['options'];

/** The options that name a file, and its name on the master. */
const CARRIED_FILES = new Map([
  ['token_file', 'token'],
  ['password_file', 'redis-password'],
  ['inventory_token_file', 'inventory-token'],
  ['api_token_file', 'viewer-token'],
  ['api_ca', 'api-ca.crt'],
  ['tls.ca', 'ca.crt'],
  ['tls.cert', 'client.crt'],
  ['tls.key', 'client.key'],
  ['sentinel.password_file', 'sentinel-password'],
]);

/**
 * Reads the Salt module's options, and the files that they name. The module validates them in the installer's test.
 * @throws ColonnadeError `misconfigured`
 */
export async function readOptionsFile(file: string): Promise<ModuleSettings> {
  const parsed = await readTaggedDocument(file, await readTextFile(file));
  const document: unknown = toPlain(parsed.value);
  const options = isMapping(document) ? (document.colonnade ?? document) : document;
  if (!isMapping(options))
    throw usageErrorWithoutHelp(`${file} must be a mapping of options, such as "host: redis.example"`);
  const files: ModuleSettings['files'] = {};
  const collectFiles = async (mapping: Options, prefix: string) => {
    for (const [key, value] of Object.entries(mapping)) {
      if (key === 'password' || key === 'token')
        throw usageErrorWithoutHelp(
          `${file}: use ${prefix}${key}_file, because other users can read the master's configuration`,
        );
      if (isMapping(value)) await collectFiles(value, `${key}.`);
      const name = CARRIED_FILES.get(prefix + key);
      if (name === undefined) continue;
      files[name] = (await readTextFile(path.resolve(path.dirname(file), String(value)))).trim();
      mapping[key] = `./${name}`;
    }
  };
  await collectFiles(options, '');
  return { options, files };
}

function isMapping(value: unknown): value is Options {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
