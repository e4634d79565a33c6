// Saves the data folder of `colonnade start` as an ordinary backup. Only copies of its databases are opened.

import { createSecretKey } from 'node:crypto';
import { existsSync, globSync, readFileSync, rmSync, statSync } from 'node:fs';
import { cp, mkdir, readdir, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { connectBus, createUserNkey } from '@colonnade/bus';
import { ColonnadeError, LIMITS, parseApiTokenId, SEALED_ONLY_FILE } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import { lockFolder } from '@colonnade/embedded';
import { findNatsServer, startNats } from '@colonnade/embedded/servers';
import { copyStore } from '@colonnade/estate-store';
import { moveToStream, toRootKey } from '@colonnade/keyring';
import { createProgress } from '@colonnade/service-kit/progress';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect, nkeyAuthenticator } from '@nats-io/transport-node';
import { MAX_FILE_BYTES } from '../config/nats.ts';
import { DEPLOYED_HOOKS_FILE, HOOKS_DIR_NAME, PILLAR_REFRESH_HOOK_PATHS } from '../config/operator-files.ts';
import type { Installation } from '../installation.ts';
import { STATE_ROOT } from '../parts.ts';
import { saveOutput, startTar } from '../program.ts';
import { openSecrets } from '../secrets.ts';
import { SILENT_LOGGER } from '../servers/nats.ts';
import { computeDigest } from '../text.ts';
import { HOOKS_ARCHIVE, PRIMARY_LOG_ARCHIVE } from './folders.ts';
import { type BackupManifest, ESTATE_FILE, writeManifest } from './manifest.ts';
import { withStagingFolder } from './staging.ts';
import { listSavedStreams, saveStream } from './streams.ts';

type Caller = Pick<Installation, 'version' | 'signal' | 'print'>;
/** `workDir` is for the copies. They include unencrypted keys, so it is inside `dataDir`, which has them anyway. */
type Trial = Caller & { dataDir: string; workDir: string; rootKey: string };

const STORE_FILE = 'estate/estate.sqlite';
const ROOT_KEY_FILE = 'kms-root-key';
const SHIPPED_EXAMPLE_PATTERN = /\/(?:README\.md|[^/]*\.disabled)$/u;
const REQUIRED_PATHS = [STORE_FILE, 'kms/keyring', `secrets/${ROOT_KEY_FILE}`, 'nats/jetstream', 'audit'];

/**
 * @throws ColonnadeError `misconfigured` for the wrong kind of folder, `conflict` while `colonnade start` is running
 */
export async function createTrialBackup(caller: Caller, data: string, dir: string): Promise<BackupManifest> {
  const dataDir = path.resolve(data);
  requireDataFolder(dataDir);
  await using _lock = await lockFolder(dataDir, 'stop "colonnade start" with Ctrl-C, and try again');
  const secrets = openSecrets(path.join(dataDir, 'secrets'), false);
  const workDir = path.join(dataDir, '.backup-in-progress');
  const trial = { ...caller, dataDir, workDir, rootKey: secrets.get(ROOT_KEY_FILE) };
  const removeWorkDir = () => rmSync(workDir, { recursive: true, force: true });
  removeWorkDir();
  return await withStagingFolder(dir, async (filesDir) => {
    await mkdir(workDir, { mode: 0o700 });
    const created_at = new Date().toISOString();
    await saveData(trial, filesDir);
    caller.signal.throwIfAborted();
    return await writeManifest(filesDir, {
      version: caller.version,
      created_at,
      root_key: computeDigest(trial.rootKey),
      streams: await listSavedStreams(filesDir),
      ...(secrets.has(SEALED_ONLY_FILE) && { sealed_only: true }),
      trial: {
        root_key_file: secrets.path(ROOT_KEY_FILE),
        admin_token_id: parseApiTokenId(secrets.find('admin-token') ?? ''),
        has_sample: globSync('masters/*.json', { cwd: secrets.path('') }).length > 0,
      },
    });
  }).finally(removeWorkDir);
}

function requireDataFolder(dataDir: string): void {
  const missing = REQUIRED_PATHS.filter((name) => !existsSync(path.join(dataDir, name)));
  if (missing.length === 0) return;
  throw new ColonnadeError(
    'misconfigured',
    missing.length === REQUIRED_PATHS.length
      ? `${dataDir} is not a data folder of "colonnade start". By default, that is .colonnade/data, where you ran the command`
      : `${dataDir} lacks ${missing.join(', ')}. Put back what is missing. If an early release made this folder, run "colonnade start" on it once`,
  );
}

async function saveData(trial: Trial, dir: string): Promise<void> {
  const { dataDir, workDir, print } = trial;
  print('copying the estate');
  for (const suffix of ['', '-wal'])
    await copyIfPresent(path.join(dataDir, STORE_FILE + suffix), path.join(workDir, ESTATE_FILE + suffix));
  const locate = (folder: string) => ({ kind: 'sqlite', path: path.resolve(folder, ESTATE_FILE) }) as const;
  await copyStore(locate(workDir), locate(dir));
  print('copying the keys and the streams');
  const { path: binary } = await findNatsServer({ report: print });
  await saveServerStreams(trial, binary, 'nats', dir);
  if (existsSync(path.join(dataDir, 'exchange'))) await saveServerStreams(trial, binary, 'exchange', dir);
  print('copying the audit log and the hooks');
  const pack = (flags: string, folder: string, file: string) =>
    saveOutput(startTar(trial, flags, '-', '-C', folder, '.'), path.join(dir, file));
  await pack('-czf', path.join(dataDir, 'audit'), PRIMARY_LOG_ARCHIVE);
  await pack('-czhf', await assembleHookRunnerFolder(trial), HOOKS_ARCHIVE);
}

/**
 * Makes a folder appear elsewhere for `tar -h`, without copying its files. A folder that has symlinks is copied after
 * all, because tar fails on a broken one.
 */
async function linkIfPresent(from: string, to: string): Promise<void> {
  if (!existsSync(from)) return;
  const entries = await readdir(from, { recursive: true, withFileTypes: true });
  await (entries.some((entry) => entry.isSymbolicLink()) ? copyIfPresent(from, to) : symlink(from, to));
}

/** Follows symlinks, because their targets won't exist on a host. */
const copyIfPresent = (from: string, to: string): Promise<void> =>
  existsSync(from)
    ? cp(from, to, { recursive: true, dereference: true, preserveTimestamps: true, filter: existsSync })
    : Promise.resolve();

/** Starts a private server on a copy of the store, because the trial's own users may not take snapshots. */
async function saveServerStreams(
  trial: Trial,
  binary: string,
  server: 'nats' | 'exchange',
  dir: string,
): Promise<void> {
  trial.signal.throwIfAborted();
  const serverDir = path.join(trial.workDir, server);
  await copyIfPresent(path.join(trial.dataDir, server, 'jetstream'), path.join(serverDir, 'jetstream'));
  const { seed, publicKey } = createUserNkey();
  // The store has a folder for each account.
  const account = server === 'nats' ? 'COLONNADE' : 'EXCHANGE';
  const configText = `max_payload: ${LIMITS.natsPayloadBytes}
jetstream { max_file_store: ${MAX_FILE_BYTES} }
accounts { ${account} { jetstream: enabled, users: [{ nkey: ${publicKey} }] } }\n`;
  await using child = await startNats({ binary, configText, dir: serverDir, stopSignal: 'SIGKILL' });
  if (server === 'nats') await moveKeysToStream(trial, child.url, seed);
  const nats = await connect({ servers: child.url, authenticator: nkeyAuthenticator(Buffer.from(seed)) });
  try {
    const { streams } = await jetstreamManager(nats);
    const infos = await Array.fromAsync(streams.list());
    using progress = createProgress();
    for (const [index, { config, created }] of infos.entries()) {
      progress.update(`Copying stream ${index + 1} of ${infos.length}`);
      await saveStream(nats, config.name, created, dir);
    }
  } finally {
    await nats.close();
  }
}

/** A trial keeps its keys in a folder, while a deployed installation keeps them in a stream, encrypted. */
async function moveKeysToStream(trial: Trial, servers: string, nkeySeed: string): Promise<void> {
  const dir = path.join(trial.workDir, 'kms');
  await copyIfPresent(path.join(trial.dataDir, 'kms'), dir);
  const options = { servers, nkeySeed, name: 'backup', logger: SILENT_LOGGER };
  await using provisioner = await connectBus({ ...options, user: 'provisioner' });
  await provisioner.provisionStreams({ kmsState: true });
  await using bus = await connectBus({ ...options, user: 'crypto-kms' });
  const root = toRootKey(createSecretKey(trial.rootKey, 'base64'));
  await moveToStream({ bus, dir, root, oldRoot: undefined }).catch((error: Error) => {
    const reason = error.message.replaceAll(trial.workDir, trial.dataDir);
    error.message = `cannot save the keys in ${trial.dataDir}/kms with secrets/${ROOT_KEY_FILE}: ${reason}`;
    throw error;
  });
}

/**
 * Lays the folder out as on a host. The user's own hooks are listed as deployed, so that a restore puts them next to
 * colonnade.yaml.
 */
async function assembleHookRunnerFolder({ dataDir, workDir }: Trial): Promise<string> {
  const folder = path.join(workDir, 'hook-runner');
  const hooksDir = path.join(folder, HOOKS_DIR_NAME);
  await mkdir(folder, { mode: 0o700 });
  await linkIfPresent(path.join(dataDir, 'hooks'), path.join(folder, 'state'));
  await copyIfPresent(path.join(dataDir, HOOKS_DIR_NAME), hooksDir);
  const lines = globSync('**', { cwd: hooksDir })
    .filter((name) => !SHIPPED_EXAMPLE_PATTERN.test(name) && !PILLAR_REFRESH_HOOK_PATHS.includes(name))
    .filter((name) => isTextFile(path.join(hooksDir, name)))
    .map((name) => `${STATE_ROOT}/hook-runner/${HOOKS_DIR_NAME}/${name}\n`);
  await writeFile(path.join(folder, DEPLOYED_HOOKS_FILE), lines.join(''), { mode: 0o600 });
  return folder;
}

function isTextFile(file: string): boolean {
  if (!statSync(file).isFile()) return false;
  const bytes = readFileSync(file);
  try {
    decodeTextFile(bytes, file);
    return true;
  } catch {
    return false;
  }
}
