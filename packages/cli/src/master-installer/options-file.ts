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

const TEXT_OPTIONS = [
  'master',
  'host',
  'unix_socket',
  'username',
  'tls.server_name',
  'sentinel.service',
  'sentinel.username',
  'pillarenv',
  'report_name',
  'identity_file',
  'enrol_token_file',
];

/** The hosts that infra/salt/colonnade_salt/lib/api.py calls without TLS. */
const LOCAL_HOSTS = ['127.0.0.1', '[::1]', 'localhost'];

type Rule = { expected: string; accepts(value: unknown): boolean };

const isText = (value: unknown) => typeof value === 'string' && value !== '';
const isPort = (text = '') => Number(text) >= 1 && Number(text) <= 65_535;
const isAddress = (value: unknown) => typeof value === 'string' && isPort(/.:(\d+)$/u.exec(value)?.[1]);

const TEXT: Rule = { expected: 'a string that is not empty', accepts: isText };
const FLAG: Rule = { expected: 'true or false', accepts: (value) => typeof value === 'boolean' };
const MAPPING: Rule = { expected: 'a mapping', accepts: isMapping };
const integer = (min: number, max: number): Rule => ({
  expected: `a whole number from ${min} to ${max}`,
  accepts: (value) => typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max,
});

/** The same options and limits as in infra/salt/colonnade_salt/lib/options.py. */
const RULES = new Map<string, Rule>([
  ...[...CARRIED_FILES.keys(), ...TEXT_OPTIONS].map((name) => [name, TEXT] as const),
  [
    'api_url',
    {
      expected: 'a URL, such as https://colonnade.example:8443',
      accepts: (value) =>
        typeof value === 'string' && /^https?:\/\/[^/]/iu.test(value) && URL.canParse(value),
    },
  ],
  ['port', integer(1, 65_535)],
  ['budget_ms', integer(200, 10_000)],
  ['max_queue', integer(1, 1_000_000)],
  ['breaker', MAPPING],
  ['breaker.failures', integer(1, 1000)],
  ['breaker.cooldown_ms', integer(100, 600_000)],
  [
    'tls',
    { expected: 'true, false or a mapping', accepts: (value) => FLAG.accepts(value) || isMapping(value) },
  ],
  ['sentinel', MAPPING],
  ['sentinel.tls', FLAG],
  [
    'sentinel.hosts',
    {
      expected: 'a list of addresses, such as [redis.example:26379]',
      accepts: (value) => Array.isArray(value) && value.length > 0 && value.every(isAddress),
    },
  ],
  [
    'bridge_key',
    {
      expected: 'a public key of 32 bytes in base64',
      accepts: (value) => typeof value === 'string' && /^[A-Za-z0-9+/]{43}=$/u.test(value),
    },
  ],
  [
    'inventory_grains',
    { expected: 'a list of names', accepts: (value) => Array.isArray(value) && value.every(isText) },
  ],
  ['allow_pillar_cache', FLAG],
  ['allow_minion_data_cache', FLAG],
  ['api_insecure_http', FLAG],
]);

/**
 * Reads the Salt module's options, and the files that they name.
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
      assertValidOption(file, prefix + key, value);
      if (isMapping(value)) await collectFiles(value, `${key}.`);
      const name = CARRIED_FILES.get(prefix + key);
      if (name === undefined) continue;
      files[name] = (await readTextFile(path.resolve(path.dirname(file), String(value)))).trim();
      mapping[key] = `./${name}`;
    }
  };
  await collectFiles(options, '');
  const { tls, sentinel } = options;
  if (isMapping(tls) && 'key' in tls && !('cert' in tls))
    throw usageErrorWithoutHelp(`${file}: tls.key needs tls.cert`);
  if (isMapping(sentinel) && !('hosts' in sentinel && 'service' in sentinel))
    throw usageErrorWithoutHelp(`${file}: sentinel needs both hosts and service`);
  const api = URL.parse(String(options.api_url));
  if (api?.protocol === 'http:' && !LOCAL_HOSTS.includes(api.hostname) && options.api_insecure_http !== true)
    throw usageErrorWithoutHelp(
      `${file}: api_url must be https to keep the token secret, unless you set api_insecure_http`,
    );
  return { options, files };
}

function assertValidOption(file: string, name: string, value: unknown): void {
  const rule = RULES.get(name);
  if (rule?.accepts(value)) return;
  if (rule !== undefined) throw usageErrorWithoutHelp(`${file}: ${name} must be ${rule.expected}`);
  const closest = findClosestName(name, [...RULES.keys()]);
  const advice = closest === undefined ? 'see infra/salt/README.md#options' : `did you mean ${closest}?`;
  throw usageErrorWithoutHelp(`${file}: the Salt module has no option ${name}; ${advice}`);
}

function isMapping(value: unknown): value is Options {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
