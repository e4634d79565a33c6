// For the services that read a stream into a folder: hook-runner and audit-sink.
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { ColonnadeError, kmsDescribeInstallation, LOST_DATA_PAGE, startCall } from '@colonnade/contracts';
import { startJob } from '@colonnade/service-kit/jobs';
import { replaceFile } from '@colonnade/service-kit/replace-file';
import { coalesceCalls } from '@colonnade/service-kit/scheduling';
import type { Bus } from './bus.ts';
import type { ConsumeOptions } from './consume.ts';
import type { BusLogger } from './logger.ts';

const KMS_TIMEOUT_MS = 2000;

type Options = {
  /** Undefined if the service keeps nothing on disk. */
  dir: string | undefined;
  /** Whether the service carries on in a folder that another installation has used. */
  takesOverFolder: boolean;
  logger: BusLogger;
};

/** `isFolderOurs` is false unless the keyring vouches for the folder. */
type Mismatch = { text: string; isFolderOurs: boolean };

export type FolderOwnerWatch = Awaited<ReturnType<typeof watchFolderOwner>>;

/**
 * Compares the installation that a folder belongs to with that of the streams, until they agree and after each
 * reconnect. If they differ, the keyring decides which is foreign. A mark that is missing or unreadable stops nothing.
 */
export async function watchFolderOwner(bus: Bus, options: Options) {
  let mismatch: Mismatch | undefined;
  let isSettled = false;
  let checkedConnection: string | undefined;
  const check = coalesceCalls(async () => {
    const connection = bus.getConnectionId();
    const result = await compareMarks(bus, options).catch(() => mismatch ?? 'unknown');
    const found = typeof result === 'string' ? undefined : result;
    if (found !== undefined && found.text !== mismatch?.text)
      options.logger.error({}, `${found.text}, so nothing is read from them: see ${LOST_DATA_PAGE}`);
    mismatch = found;
    isSettled = result === 'agreed';
    checkedConnection = connection;
  });
  const mayPull = async (): Promise<boolean> => {
    if (bus.isConnected() && bus.getConnectionId() !== checkedConnection) await check();
    return mismatch === undefined;
  };
  await check();
  const job = startJob({
    everyMs: 1000,
    waitsFirst: true,
    when: () => !isSettled && bus.isConnected(),
    run: check,
  });
  const guard = <T extends Pick<ConsumeOptions, 'mayPull'>>(rest: T): T => ({
    ...rest,
    mayPull: async () => (await mayPull()) && ((await rest.mayPull?.()) ?? true),
  });
  const guardedBus: Bus = {
    ...bus,
    async readConsumerState(consumer) {
      if (await mayPull()) return await bus.readConsumerState(consumer);
      throw new ColonnadeError('unavailable', `${mismatch?.text}: see ${LOST_DATA_PAGE}`);
    },
    consume: (consumer, rest, signal) => bus.consume(consumer, guard(rest), signal),
    consumeWindow: (consumer, rest, signal) => bus.consumeWindow(consumer, guard(rest), signal),
  };
  return {
    /** A bus whose consumers wait while there is a mismatch. */
    bus: guardedBus,
    mayPull,
    describeForeignFolder: () => (mismatch?.isFolderOurs === false ? mismatch.text : undefined),
    [Symbol.asyncDispose]: job.stop,
  };
}

async function compareMarks(
  bus: Bus,
  { dir, takesOverFolder, logger }: Options,
): Promise<Mismatch | 'agreed' | 'unknown'> {
  const streams = await bus.readInstallationMark();
  if (streams === undefined) return 'unknown';
  const { installation } = streams;
  const file = dir && path.join(dir, '.installation');
  const owner = file ? (await readFile(file, 'utf8').catch(() => '')).trim() : '';
  if (owner === installation) return 'agreed';
  if (!streams.former_ids.includes(owner)) {
    const keyring = await bus.request(kmsDescribeInstallation, {}, startCall(KMS_TIMEOUT_MS)).then(
      // A keyring that no store has used may be a stand-in for a lost one, so it can't speak against the streams.
      (identity) =>
        identity.has_store || identity.installation === installation ? identity.installation : undefined,
      () => undefined,
    );
    const expected = owner || keyring;
    if (expected === undefined) return 'unknown';
    const text = `${owner ? dir : 'the keyring'} belongs to the installation ${expected}, but the streams belong to ${installation}`;
    if (keyring !== installation || (owner && !takesOverFolder))
      return { text, isFolderOurs: keyring === expected };
    if (owner) logger.warn({}, `${text}, which uses the folder from now on`);
  }
  try {
    if (file) await replaceFile(file, `${installation}\n`, { mode: 0o600 });
    return 'agreed';
  } catch {
    // The service reports a full or missing folder by itself.
    return 'unknown';
  }
}
