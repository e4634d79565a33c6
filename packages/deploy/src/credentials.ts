// Traces the files of an installed process back to the files in `secrets` that they came from.
import { parseUserNkey } from '@colonnade/bus';
import { DOCTOR_RULE_NAME, SEALED_ONLY_FILE } from '@colonnade/contracts';
import { derivePublicKey } from '@colonnade/identity';
import { BRIDGE_KEY_FILE, OLD_BRIDGE_KEY_FILE } from './bridge-keys.ts';
import { EXTERNAL_MONGODB_CA_FILE } from './config/external-mongodb.ts';
import { DOCTOR_KEY_FILE, parseSignInIfBootstrapRetired } from './config/sign-in.ts';
import { CONSOLE_CERTIFICATE_FILE, CONSOLE_KEY_FILE } from './console-certificate.ts';
import type { Instance } from './installation.ts';
import { isService, type Service } from './parts.ts';
import { PROTECTED_KEY_EXTENSIONS, ROOT_KEY_NAMES } from './root-key/keys.ts';
import { computeDigest, type FileMap, sha256 } from './text.ts';

/** A process's copy of a file from `secrets`. */
export type InstalledCredential = {
  name: string;
  /** Undefined if the host has only a hash or a public key. */
  text: string | undefined;
  /** Whether the process's credential matches the given file contents. */
  matches(text: string): boolean;
};

const ADMIN_TOKEN = { 'bootstrap-token': 'admin-token' };
const ROOT_KEY_FILES = Object.fromEntries(
  ROOT_KEY_NAMES.flatMap((name) => [
    [`kms-${name}`, name],
    ...PROTECTED_KEY_EXTENSIONS.map((extension) => [`${name}.${extension}`, `${name}.${extension}`]),
  ]),
);

/** Maps each service's files to their names in `secrets`. */
const SECRET_FILES_BY_SERVICE: Readonly<Record<Service, Readonly<Record<string, string>>>> = {
  'audit-sink': {},
  'hook-runner': {},
  'crypto-kms': { ...ADMIN_TOKEN, ...ROOT_KEY_FILES },
  'pillar-api': {
    ...ADMIN_TOKEN,
    'exchange-key': 'exchange-key',
    'health-token': 'health-token',
    'store-password': 'mongodb-pillar-api',
    'oidc-client-secret': 'oidc-client-secret',
  },
  'pillar-merger': {
    'redis-password': 'redis-merger',
    'store-password': 'mongodb-pillar-merger',
    [BRIDGE_KEY_FILE]: BRIDGE_KEY_FILE,
    [OLD_BRIDGE_KEY_FILE]: OLD_BRIDGE_KEY_FILE,
    [SEALED_ONLY_FILE]: SEALED_ONLY_FILE,
  },
};

/** Whether a file name in a service's folder belongs to one of its credentials. */
export const isCredentialFile = (service: Service, file: string): boolean =>
  Object.hasOwn(SECRET_FILES_BY_SERVICE[service], file);

const KEY_PEM = /-----BEGIN [A-Z ]*PRIVATE KEY-----.*/su;

/** The credentials in the configuration folder of a process. */
export function extractCredentials({ part, host }: Instance, files: FileMap): InstalledCredential[] {
  if (isService(part)) {
    const names = { 'nats-nkey-seed': `${part}.nk`, 'nats-ca': 'ca.crt', ...SECRET_FILES_BY_SERVICE[part] };
    const credentials = Object.entries(names).flatMap(([file, name]) =>
      toVerbatimCredential(name, files[file]),
    );
    if (files['store-ca'] !== files['nats-ca'])
      credentials.push(...toVerbatimCredential(EXTERNAL_MONGODB_CA_FILE, files['store-ca']));
    return part === 'crypto-kms' ? [...credentials, ...extractDoctorKey(files['sign-in'])] : credentials;
  }
  const find = (file: string, pattern: RegExp) => pattern.exec(files[file] ?? '')?.[1];
  const routesPrefix = part === 'nats' ? '' : 'exchange-';
  return [
    ...toVerbatimCredential('ca.crt', files['ca.crt']),
    ...toVerbatimCredential(`${part}-${host}.crt`, files['tls.crt']),
    ...toVerbatimCredential(
      `${part}-${host}.key`,
      files['tls.key'] ?? KEY_PEM.exec(files['tls.pem'] ?? '')?.[0],
    ),
    ...toVerbatimCredential(CONSOLE_CERTIFICATE_FILE, files[CONSOLE_CERTIFICATE_FILE]),
    ...toVerbatimCredential(CONSOLE_KEY_FILE, KEY_PEM.exec(files['console.pem'] ?? '')?.[0]),
    ...toVerbatimCredential(`${routesPrefix}routes-ca.crt`, files['routes-ca.crt']),
    ...toVerbatimCredential(`${routesPrefix}route-${host}.crt`, files['route.crt']),
    ...toVerbatimCredential(`${routesPrefix}route-${host}.key`, files['route.key']),
    ...toVerbatimCredential(`${part}-routes`, find('nats.conf', /user: "route", password: "([^"]+)"/u)),
    ...toVerbatimCredential('mongodb-members', files['members.key']),
    ...toVerbatimCredential('redis-replica', find('redis.conf', /^masterauth (.+)/mu)),
    ...toVerbatimCredential('sentinel', find('sentinel.conf', /^sentinel sentinel-pass (.+)/mu)),
    ...toVerbatimCredential('redis-sentinel', find('sentinel.conf', /^sentinel auth-pass \S+ (.+)/mu)),
    // This password is stored only in MongoDB's own data, so it cannot be compared.
    ...(part === 'mongodb' ? [{ name: 'mongodb-admin', text: undefined, matches: () => true }] : []),
    ...(part === 'nats' ? extractNatsKeys(files['nats.conf'] ?? '') : []),
    ...(part === 'redis' ? extractRedisUsers(files['users.acl'] ?? '') : []),
  ];
}

/** The digests of the root keys that the processes hold, plain or protected. There are two during a rotation. */
export function listInstalledRootKeyIds(credentials: readonly InstalledCredential[]): string[] {
  return credentials.flatMap(({ name, text = '' }) => {
    if (name === 'root-key') return computeDigest(text);
    return name === 'root-key.id' ? text : [];
  });
}

function toVerbatimCredential(name: string, text: string | undefined): InstalledCredential[] {
  return text === undefined ? [] : [{ name, text: text.trim(), matches: (other) => other === text.trim() }];
}

function extractDoctorKey(signInFile: string | undefined): InstalledCredential[] {
  const settings = parseSignInIfBootstrapRetired(signInFile);
  if (settings === undefined) return [];
  const installedPublicKey = settings.ci?.find(({ name }) => name === DOCTOR_RULE_NAME)?.jwks?.keys[0]?.x;
  return [
    {
      name: DOCTOR_KEY_FILE,
      text: undefined,
      matches: (key) => derivePublicKey(Buffer.from(key)) === installedPublicKey,
    },
  ];
}

function extractNatsKeys(config: string): InstalledCredential[] {
  return [...config.matchAll(/# (\S+)\s+\{\s+nkey: "?(\w+)/gu)].map(([, user, publicKey]) => ({
    name: `${user}.nk`,
    text: undefined,
    matches: (seed) => parseUserNkey(seed).publicKey === publicKey,
  }));
}

function extractRedisUsers(acl: string): InstalledCredential[] {
  const serviceUsers = [...acl.matchAll(/^user (?:colonnade|pillar)-(\w+) .*?#(\w+)/gmu)].map(
    ([, user, hash]) => ({
      name: `redis-${user}`,
      text: undefined,
      matches: (password: string) => sha256(password) === hash,
    }),
  );
  const masters = [...acl.matchAll(/^user master-([\w.-]+) .*/gmu)].flatMap(([line, id]) =>
    toVerbatimCredential(`masters/${id}/users.acl`, line),
  );
  return [...serviceUsers, ...masters];
}

export const isCaFile = (name: string): boolean => /^(?:exchange-)?(?:routes-)?ca\.(?:crt|key)$/u.test(name);
