import path from 'node:path';
import { findClosestName } from '@colonnade/contracts/closest';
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

/** The same names as in infra/salt/colonnade_salt/lib/options.py. */
const OPTION_NAMES = [
  ...CARRIED_FILES.keys(),
  'master',
  'host',
  'port',
  'unix_socket',
  'username',
  'bridge_key',
  'tls',
  'tls.server_name',
  'sentinel',
  'sentinel.hosts',
  'sentinel.service',
  'sentinel.username',
  'sentinel.tls',
  'budget_ms',
  'max_queue',
  'breaker',
  'breaker.failures',
  'breaker.cooldown_ms',
  'pillarenv',
  'report_name',
  'allow_pillar_cache',
  'allow_minion_data_cache',
  'api_url',
  'api_insecure_http',
  'inventory_grains',
  'identity_file',
  'enrol_token_file',
];

/**
 * Reads the Salt module's options, and the files that they name. The installer's test validates their values.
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
      if (key.includes('.'))
        throw usageErrorWithoutHelp(`${file}: write ${key} as a nested mapping, as in "tls: {ca: FILE}"`);
      assertKnownOption(file, prefix + key);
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

function assertKnownOption(file: string, name: string): void {
  if (OPTION_NAMES.includes(name)) return;
  const closest = findClosestName(name, OPTION_NAMES);
  const advice = closest === undefined ? 'see infra/salt/README.md#options' : `did you mean ${closest}?`;
  throw usageErrorWithoutHelp(`${file}: the Salt module has no option ${name}; ${advice}`);
}

function isMapping(value: unknown): value is Options {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
