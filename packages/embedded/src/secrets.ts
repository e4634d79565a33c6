import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { createUserNkey, readUserNkey, type UserNkey } from '@colonnade/bus';
import {
  BUS_USERS,
  type BusUser,
  ColonnadeError,
  createBridgeKey,
  publicBridgeKey,
} from '@colonnade/contracts';
import { replaceFile } from '@colonnade/service-kit/replace-file';

/** Paths of the secret files of one embedded installation, and what the starter itself needs of them. */
export type InstallationSecrets = {
  busNkeyFiles: Readonly<Record<BusUser, string>>;
  busNkeys: Readonly<Record<BusUser, UserNkey>>;
  redisMergerPasswordFile: string;
  redisMergerPassword: string;
  redisAdminPassword: string;
  /** Undefined in a folder of an earlier release, until its owner creates the file. */
  bridgeKey: { file: string; publicKey: string } | undefined;
  /** It may be missing once the keyring has the KEK. */
  kekFile: string;
  rootKeyFile: string;
  adminTokenFile: string;
  adminToken: string;
  /** It exists only while a link to the console is unused. */
  consoleCodeFile: string;
};

/**
 * Reads the secrets of an installation, making at first start what is missing: nkeys, passwords, a KEK and a root key of 32 bytes, the
 * first admin token. One file each, mode 0600, in a folder of mode 0700; what exists is never made again.
 * @param keyring the folder of crypto-kms' keys. If it exists, a new KEK or root key would not fit it.
 * @throws ColonnadeError `misconfigured` if the keyring's root key is missing
 */
export async function loadSecrets(dir: string, keyring?: string): Promise<InstallationSecrets> {
  const [kekFile, rootKeyFile] = [path.join(dir, 'pillars-kek'), path.join(dir, 'kms-root-key')];
  const hasKeyring = keyring !== undefined && existsSync(keyring);
  if (hasKeyring && !existsSync(rootKeyFile))
    throw new ColonnadeError(
      'misconfigured',
      `${rootKeyFile} is missing, and only that key opens ${keyring}: restore the file from your backup`,
    );
  await mkdir(dir, { recursive: true, mode: 0o700 });
  const password = () => randomBytes(24).toString('base64url');
  const one = async (name: string, make: () => string) => {
    const file = path.join(dir, name);
    if (!existsSync(file)) await writeSecret(file, make());
    return { file, text: (await readFile(file, 'utf8')).trimEnd() };
  };
  // The masters of an earlier release may have modules that refuse `bridge_key`, so only a new folder gets one.
  const hasBridgeKey = existsSync(path.join(dir, 'bridge-key')) || !existsSync(path.join(dir, 'admin-token'));
  const bridge = hasBridgeKey ? await one('bridge-key', createBridgeKey) : undefined;
  const nkeySeed = () => createUserNkey().seed;
  const bus = await Promise.all(
    BUS_USERS.map(async (u) => [u, await one(`nats-${u}.nk`, nkeySeed)] as const),
  );
  const redisMerger = await one('redis-pillar-merger', password);
  const redisAdmin = await one('redis-admin', password);
  for (const file of hasKeyring ? [] : [kekFile, rootKeyFile])
    if (!existsSync(file)) await writeSecret(file, randomBytes(32).toString('base64'));
  const admin = await one('admin-token', newApiToken);
  return {
    busNkeyFiles: Object.fromEntries(bus.map(([u, s]) => [u, s.file])) as Record<BusUser, string>,
    busNkeys: Object.fromEntries(bus.map(([u, s]) => [u, readUserNkey(s.text)])) as Record<BusUser, UserNkey>,
    redisMergerPasswordFile: redisMerger.file,
    redisMergerPassword: redisMerger.text,
    redisAdminPassword: redisAdmin.text,
    bridgeKey: bridge && { file: bridge.file, publicKey: publicBridgeKey(bridge.text, bridge.file) },
    kekFile,
    rootKeyFile,
    adminTokenFile: admin.file,
    adminToken: admin.text,
    consoleCodeFile: path.join(dir, 'console-code'),
  };
}

/** An API token `col_<id>_<256 random bits>`. */
function newApiToken(): string {
  return `col_${randomBytes(8).toString('hex')}_${randomBytes(32).toString('base64url')}`;
}

/** Whole or not at all: a start that is cut off leaves no half secret behind. */
export async function writeSecret(file: string, text: string): Promise<void> {
  await replaceFile(file, `${text}\n`, { mode: 0o600 });
}
