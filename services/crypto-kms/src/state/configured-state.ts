import { existsSync, statSync } from 'node:fs';
import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import { AUDIT_STREAM, ColonnadeError, isFromFuture } from '@colonnade/contracts';
import type { KmsStateStore } from '@colonnade/keyring';
import { openStateDir, openStreamState, type ReplicaOptions, STREAM_COPY_FILE } from '@colonnade/keyring';
import type { NeededFile } from '@colonnade/service-kit/restart';
import type { KmsConfig } from '../config.ts';
import type { ConfiguredRootKeys } from '../keyring/configured-keys.ts';
import {
  createStreamUsedGrantTracker,
  openFolderUsedGrantTracker,
  type UsedGrantTracker,
} from '../spent-tokens.ts';
import { openStateFolderWithCopies } from './needed-files.ts';

/**
 * Opens the folder or stream that `KMS_STATE` selects.
 * @throws ColonnadeError `misconfigured`, `bus_unavailable`, `unavailable`
 */
export async function openConfiguredState(
  config: KmsConfig,
  roots: ConfiguredRootKeys,
  connect: () => Promise<Bus>,
): Promise<{ shared: KmsStateStore; usedGrants: UsedGrantTracker; listFiles(): NeededFile[] }> {
  const { stateDir } = config;
  openStateDir(stateDir);
  if (config.state === 'stream') {
    const bus = await connect();
    return {
      shared: await openStreamState(buildReplicaOptions(config, roots, bus)),
      usedGrants: createStreamUsedGrantTracker(bus),
      listFiles: () => [],
    };
  }
  // A process that kept using the folder would create keys that no other process has.
  if (existsSync(path.join(stateDir, STREAM_COPY_FILE))) {
    const fix = 'set KMS_STATE=stream, or move it back with `node scripts/kms-state.ts to-folder`';
    throw new ColonnadeError('misconfigured', `the state in ${stateDir} was moved to a stream: ${fix}`);
  }
  const { state, listFiles } = openStateFolderWithCopies(stateDir, roots.root);
  return { shared: state, usedGrants: openFolderUsedGrantTracker(stateDir), listFiles };
}

/**
 * Returns when the state arrived where it is, which is the time of the last restore if there was one. A restore creates
 * the folder or the streams, and no copy preserves their creation time. It is 0 if that time is unknown.
 * @throws ColonnadeError `bus_unavailable`, `unavailable`
 */
export async function readStateArrivalMs(
  { state, stateDir }: KmsConfig,
  bus: Pick<Bus, 'readStreamBounds'>,
): Promise<number> {
  const arrivalMs = state === 'stream' ? await readStreamsCreatedMs(bus) : statSync(stateDir).birthtimeMs;
  // A place that was created under a later date must not put off erasures until then.
  return isFromFuture(arrivalMs) ? 0 : Math.floor(arrivalMs);
}

/** A pod's folder may be new at every start, so it proves nothing. AUDIT is the stream that crypto-kms may ask about. */
async function readStreamsCreatedMs(bus: Pick<Bus, 'readStreamBounds'>): Promise<number> {
  const { createdMs, restoredMs } = await bus.readStreamBounds(AUDIT_STREAM);
  return restoredMs ?? createdMs;
}

/**
 * Builds the options for stream state from the settings.
 * @throws ColonnadeError `misconfigured` if there is no root key
 */
export function buildReplicaOptions(
  config: KmsConfig,
  { root, oldRoot }: ConfiguredRootKeys,
  bus: Bus,
): ReplicaOptions {
  if (root !== undefined) return { bus, root, oldRoot, dir: config.stateDir };
  throw new ColonnadeError(
    'misconfigured',
    'state that is stored in a stream is encrypted with the root key: set KMS_ROOT_KEY_FILE or KMS_ROOT_KEY_COMMAND',
  );
}
