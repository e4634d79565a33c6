// Restores a backup on this machine. No hook runs, and nothing leaves the machine.

import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { verifyLog } from '@colonnade/audit-log';
import { type Bus, connectBus, createUserNkey } from '@colonnade/bus';
import {
  AUDIT_ANCHOR_STREAM,
  ColonnadeError,
  decode,
  getSealedPart,
  KMS_STATE_STREAM,
  LIMITS,
  pillarAad,
  zAuditAnchor,
} from '@colonnade/contracts';
import { startNats } from '@colonnade/embedded/servers';
import { openSqliteSource } from '@colonnade/estate-store';
import { openBackupDecryptionCheck } from '@colonnade/keyring';
import { hasFullPackage } from '@colonnade/service-kit/programs';
import { connect, nkeyAuthenticator } from '@nats-io/transport-node';
import { MAX_FILE_BYTES } from '../config/nats.ts';
import type { Installation } from '../installation.ts';
import { readOutput, startTar } from '../program.ts';
import { loadRootKeys } from '../root-key/keys.ts';
import { SILENT_LOGGER } from '../servers/nats.ts';
import { findLocalNatsServer } from '../shipped/local-nats.ts';
import { createTempDir } from '../temp-dir.ts';
import { getErrorMessage } from '../text.ts';
import { createDamageError, isDamageError, isSystemError } from './damage.ts';
import { testRestoreEstate } from './estate.ts';
import { type BackupManifest, ESTATE_FILE } from './manifest.ts';
import { type NatsRequirement, readNatsRequirement } from './nats-version.ts';
import { verifySignInToRestoredCopy } from './sign-in.ts';
import { restoreStream } from './streams.ts';

export type TestRestoreResult = {
  rows: number;
  messages: number;
  decrypted: number;
  audit_lines: number;
  sign_in: string;
};

const MAX_LISTED_SECRETS = 5;

/**
 * Restores the estate, streams and audit logs into a temporary folder, and checks that they are intact.
 * @throws ColonnadeError `misconfigured` without a suitable nats-server; `unprocessable`, describing the damage; `unavailable` if
 * this machine could not finish a check
 */
export async function runTestRestore(
  site: Installation,
  dir: string,
  manifest: BackupManifest,
  { canDecrypt = true } = {},
): Promise<TestRestoreResult> {
  const rootKeys = canDecrypt ? loadRootKeys(site) : undefined;
  await using workspace = await createTempDir();
  await using server = await startLocalNats(
    site,
    workspace.dir,
    await readNatsRequirement(dir, manifest.streams),
  );
  const check = <T>(label: string, runCheck: () => Promise<T>) => {
    site.signal.throwIfAborted();
    site.print(`checking ${label}`);
    return runCheck().catch((error) => {
      site.signal.throwIfAborted();
      const reason = getErrorMessage(error);
      if (isDamageError(error)) throw createDamageError(`${dir} failed the check of ${label}: ${reason}`);
      throw new ColonnadeError('unavailable', `this machine could not check ${label} of ${dir}: ${reason}`);
    });
  };
  const rows = await check('the estate', () => testRestoreEstate(dir, workspace.dir));
  let messages = 0;
  for (const name of manifest.streams)
    messages += await check(`the stream ${name}`, () => restoreStream(server.nats, name, dir, true));
  const decrypt = await check('the keys', async () => {
    if (!manifest.streams.includes(KMS_STATE_STREAM))
      throw createDamageError(`the stream ${KMS_STATE_STREAM} is missing`);
    if (rootKeys === undefined) return undefined;
    const { key, oldKey } = rootKeys;
    return await openBackupDecryptionCheck(server.bus, workspace.dir, key, oldKey).catch(rethrowAsDamage);
  });
  const decrypted = decrypt
    ? await check('the secrets', () =>
        verifyAllSecretsDecrypt(path.join(workspace.dir, ESTATE_FILE), decrypt),
      )
    : 0;
  let lines = 0;
  for (const file of Object.keys(manifest.files).filter((name) => name.endsWith('.tar.gz')))
    lines += await check(file, () =>
      checkFolderArchive(site, server.bus, path.resolve(dir, file), workspace.dir),
    );
  if (!canDecrypt) return { rows, messages, decrypted, audit_lines: lines, sign_in: 'not tried' };
  // This check comes last, because the services write to the restored copy.
  if (hasFullPackage())
    await check('the sign-in', () => verifySignInToRestoredCopy(site, workspace.dir, server));
  const signIn = hasFullPackage()
    ? 'works with the root key alone'
    : 'not tried: that needs the whole npm package';
  return { rows, messages, decrypted, audit_lines: lines, sign_in: signIn };
}

/** The root key is known to be correct, so any keys that it cannot decrypt must be missing or damaged. */
function rethrowAsDamage(error: unknown): never {
  const isRefused = error instanceof ColonnadeError && error.code === 'misconfigured';
  throw isRefused && !isSystemError(error) ? createDamageError(error.message) : error;
}

/** Starts a nats-server on the loopback address that accepts only this process and its services. */
async function startLocalNats(site: Installation, dir: string, requirement: NatsRequirement) {
  const binary = await findLocalNatsServer(site, requirement)(dir);
  const { seed, publicKey } = createUserNkey();
  const configText = `max_payload: ${LIMITS.natsPayloadBytes}
jetstream { max_file_store: ${MAX_FILE_BYTES} }
authorization { users: [{ nkey: ${publicKey} }] }\n`;
  await using stack = new AsyncDisposableStack();
  const { url: servers } = stack.use(await startNats({ binary, configText, dir, stopSignal: 'SIGKILL' }));
  const nats = await connect({ servers, authenticator: nkeyAuthenticator(Buffer.from(seed)) });
  stack.defer(() => nats.close());
  const bus = stack.use(
    await connectBus({ servers, user: 'crypto-kms', nkeySeed: seed, name: 'drill', logger: SILENT_LOGGER }),
  );
  const resources = stack.move();
  return { url: servers, seed, nats, bus, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

/** @returns the number of secrets, including their earlier versions */
export async function verifyAllSecretsDecrypt(
  estateFile: string,
  decrypt: Awaited<ReturnType<typeof openBackupDecryptionCheck>>,
) {
  await using source = await openSqliteSource(estateFile);
  const failures = new Set<string>();
  let count = 0;
  for (const table of ['pillars', 'versions'] as const) {
    for await (const rows of source.readRows(table)) {
      // A purged version has no value.
      for (const row of rows.filter(({ isSecret, value }) => isSecret && value !== null)) {
        try {
          decrypt(pillarAad(row), getSealedPart(row.value));
          count += 1;
        } catch (error) {
          failures.add(`${row.name} (pid ${row.pid}): ${getErrorMessage(error)}`);
        }
      }
    }
  }
  if (failures.size === 0) return count;
  throw createDamageError(
    `${failures.size} cannot be decrypted: ${[...failures].slice(0, MAX_LISTED_SECRETS).join('; ')}`,
  );
}

/**
 * Reads an archive to the end, and verifies the hash chain if it is an audit log.
 * @returns the number of log lines
 */
async function checkFolderArchive(site: Installation, bus: Bus, archive: string, workDir: string) {
  const name = path.basename(archive, '.tar.gz');
  if (!name.startsWith('audit-sink')) return await readOutput(startTar(site, '-tzf', archive)).then(() => 0);
  const dir = path.join(workDir, name);
  await mkdir(dir);
  await readOutput(startTar(site, '-xzf', archive, '--no-same-owner', '-C', dir));
  // The second log has no anchors.
  const entries = name === 'audit-sink' ? await bus.readEntries(AUDIT_ANCHOR_STREAM, 0) : [];
  const anchors = entries.map(({ payload }) => decode(zAuditAnchor, payload));
  const { lines, fault } = await verifyLog(path.join(dir, 'audit.log'), anchors);
  if (fault === undefined) return lines;
  throw createDamageError(
    `${fault.what} in ${fault.file}, line ${fault.line}${fault.detail ? `: ${fault.detail}` : ''}`,
  );
}
