import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { createUserNkey, parseUserNkey, type UserNkey } from '@colonnade/bus';
import {
  BUS_USERS,
  type BusUser,
  ColonnadeError,
  createBridgeKey,
  derivePublicBridgeKey,
  SEALED_ONLY_FILE,
  SEALED_ONLY_TEXT,
} from '@colonnade/contracts';
import { replaceFile } from '@colonnade/service-kit/replace-file';

/** The paths of an embedded installation's secret files, and the values that the launcher itself needs. */
export type InstallationSecrets = {
  busNkeyFiles: Readonly<Record<BusUser, string>>;
  busNkeys: Readonly<Record<BusUser, UserNkey>>;
  redisMergerPasswordFile: string;
  redisMergerPassword: string;
  redisAdminPassword: string;
  /** Undefined in an existing folder that lacks the file. */
  bridgeKey: { file: string; publicKey: string } | undefined;
  /** This file may be missing once the KEK is in the keyring. */
  kekFile: string;
  rootKeyFile: string;
  adminTokenFile: string;
  adminToken: string;
  /** This file exists only while there is an unused console link. */
  consoleCodeFile: string;
};

/**
 * Reads an installation's secrets and generates any that are missing: nkeys, passwords, a 32-byte KEK and root key, and
 * the first admin token. Each is a file with mode 0600 in a folder with mode 0700. Existing secrets are never
 * regenerated.
 * @param keyring the folder that holds crypto-kms's keys. If it exists, no KEK or root key is generated, because a new
 * one would not match it.
 * @throws ColonnadeError `misconfigured` if the keyring's root key is missing
 */
export async function loadSecrets(dir: string, keyring?: string): Promise<InstallationSecrets> {
  const kekFile = path.join(dir, 'pillars-kek');
  const rootKeyFile = path.join(dir, 'kms-root-key');
  const hasKeyring = keyring !== undefined && existsSync(keyring);
  if (hasKeyring && !existsSync(rootKeyFile))
    throw new ColonnadeError(
      'misconfigured',
      `${rootKeyFile} is missing, and only that key can decrypt ${keyring}: restore the file from your backup`,
    );
  await mkdir(dir, { recursive: true, mode: 0o700 });
  const generatePassword = () => randomBytes(24).toString('base64url');
  const ensureSecret = async (name: string, generate: () => string) => {
    const file = path.join(dir, name);
    if (!existsSync(file)) await writeSecret(file, generate());
    return { file, text: (await readFile(file, 'utf8')).trimEnd() };
  };
  // Only a new folder gets a key, because the masters of an existing one are set up without it.
  const isNew = !existsSync(path.join(dir, 'admin-token'));
  const hasBridgeKey = isNew || existsSync(path.join(dir, 'bridge-key'));
  // A folder whose token was deleted, or that a restore is filling, has a keyring.
  if (isNew && !hasKeyring) await ensureSecret(SEALED_ONLY_FILE, () => SEALED_ONLY_TEXT);
  const bridge = hasBridgeKey ? await ensureSecret('bridge-key', createBridgeKey) : undefined;
  const generateNkeySeed = () => createUserNkey().seed;
  const bus = await Promise.all(
    BUS_USERS.map(async (user) => [user, await ensureSecret(`nats-${user}.nk`, generateNkeySeed)] as const),
  );
  const redisMerger = await ensureSecret('redis-pillar-merger', generatePassword);
  const redisAdmin = await ensureSecret('redis-admin', generatePassword);
  for (const file of hasKeyring ? [] : [kekFile, rootKeyFile])
    if (!existsSync(file)) await writeSecret(file, randomBytes(32).toString('base64'));
  const admin = await ensureSecret('admin-token', generateApiToken);
  return {
    busNkeyFiles: Object.fromEntries(bus.map(([user, secret]) => [user, secret.file])) as Record<
      BusUser,
      string
    >,
    busNkeys: Object.fromEntries(bus.map(([user, secret]) => [user, parseUserNkey(secret.text)])) as Record<
      BusUser,
      UserNkey
    >,
    redisMergerPasswordFile: redisMerger.file,
    redisMergerPassword: redisMerger.text,
    redisAdminPassword: redisAdmin.text,
    bridgeKey: bridge && { file: bridge.file, publicKey: derivePublicBridgeKey(bridge.text, bridge.file) },
    kekFile,
    rootKeyFile,
    adminTokenFile: admin.file,
    adminToken: admin.text,
    consoleCodeFile: path.join(dir, 'console-code'),
  };
}

/** Generates a token of the form `col_<id>_<256 random bits>`. */
function generateApiToken(): string {
  return `col_${randomBytes(8).toString('hex')}_${randomBytes(32).toString('base64url')}`;
}

/** Writes atomically, so that an interrupted start never leaves a partial secret behind. */
export async function writeSecret(file: string, text: string): Promise<void> {
  await replaceFile(file, `${text}\n`, { mode: 0o600 });
}
