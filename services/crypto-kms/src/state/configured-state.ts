import { existsSync } from 'node:fs';
import path from 'node:path';
import type { Bus } from '@colonnade/bus';
import { ColonnadeError } from '@colonnade/contracts';
import type { State } from '@colonnade/keyring';
import { COPY_FILE, openStateDir, openStreamState, type ReplicaOptions } from '@colonnade/keyring';
import type { NeededFile } from '@colonnade/service-kit/restart';
import type { KmsConfig } from '../config.ts';
import type { ConfiguredRoots } from '../keyring/configured-keys.ts';
import { openUsedGrants, type UsedGrants, usedGrantsInStream } from '../spent-tokens.ts';
import { watchStateFolder } from './needed-files.ts';

/**
 * Opens the folder or stream that `KMS_STATE` selects.
 * @throws ColonnadeError `misconfigured`, `bus_unavailable`, `unavailable`
 */
export async function openConfiguredState(
  config: KmsConfig,
  roots: ConfiguredRoots,
  connect: () => Promise<Bus>,
): Promise<{ shared: State; usedGrants: UsedGrants; listFiles(): NeededFile[] }> {
  const { stateDir } = config;
  openStateDir(stateDir);
  if (config.state === 'stream') {
    const bus = await connect();
    return {
      shared: await openStreamState(replicaOptionsOf(config, roots, bus)),
      usedGrants: usedGrantsInStream(bus),
      listFiles: () => [],
    };
  }
  // A process that kept using the folder would create keys that no other process has.
  if (existsSync(path.join(stateDir, COPY_FILE))) {
    const fix = 'set KMS_STATE=stream, or move it back with `node scripts/kms-state.ts to-folder`';
    throw new ColonnadeError('misconfigured', `the state in ${stateDir} was moved to a stream: ${fix}`);
  }
  const { state, listFiles } = watchStateFolder(stateDir, roots.root);
  return { shared: state, usedGrants: openUsedGrants(stateDir), listFiles };
}

/**
 * Builds the options for stream state from the settings.
 * @throws ColonnadeError `misconfigured` if there is no root key
 */
export function replicaOptionsOf(
  config: KmsConfig,
  { root, oldRoot }: ConfiguredRoots,
  bus: Bus,
): ReplicaOptions {
  if (root !== undefined) return { bus, root, oldRoot, dir: config.stateDir };
  throw new ColonnadeError(
    'misconfigured',
    'state that is stored in a stream is encrypted with the root key: set KMS_ROOT_KEY_FILE or KMS_ROOT_KEY_COMMAND',
  );
}
