// Moves the state of crypto-kms between its folder and the stream KMS_STATE.
import path from 'node:path';
import { connectService } from '../packages/bus/src/index.ts';
import type { ReplicaOptions } from '../packages/keyring/src/index.ts';
import { moveToFolder, moveToStream } from '../packages/keyring/src/index.ts';
import { retryStart, shouldWaitForSetup } from '../packages/service-kit/src/retry-start.ts';
import { readKmsConfig } from '../services/crypto-kms/src/config.ts';
import { loadRootKeys } from '../services/crypto-kms/src/keyring/configured-keys.ts';
import { buildReplicaOptions } from '../services/crypto-kms/src/state/configured-state.ts';

const usage = `node lib/kms-state.cjs COMMAND

Stop every crypto-kms first. Run this as the crypto-kms user, with the same settings.
The stream must exist: KMS_STATE=stream node lib/provision.cjs streams

  new                  creates an empty state in the stream, for a new installation
  to-stream            moves the state from KMS_STATE_DIR into the stream, or restores the stream from the copy there
    --replace            discards the state that is already in the stream
    --new-key            gives the state a new key, which no earlier root key has seen
  to-folder FOLDER     moves the state from the stream into a new folder

Example
  set -a; . /etc/colonnade/crypto-kms.env; node lib/kms-state.cjs to-stream

Exit codes: 0 done, 1 failed, 2 unknown command or option
`;

type Command = (options: ReplicaOptions) => Promise<string>;

function findCommand([name, ...rest]: readonly string[]): Command | undefined {
  const [argument] = rest;
  if (name === 'to-folder' && rest.length === 1 && argument !== undefined && !argument.startsWith('-')) {
    const target = path.resolve(argument);
    return async (options) =>
      `The folder has ${await moveToFolder(options, target)} entries. Start crypto-kms with KMS_STATE=folder and KMS_STATE_DIR=${target}`;
  }
  if (name !== 'new' && name !== 'to-stream') return undefined;
  const allowedOptions = name === 'new' ? [] : ['--replace', '--new-key'];
  if (!rest.every((option) => allowedOptions.includes(option))) return undefined;
  const flags = {
    isNew: name === 'new',
    replace: rest.includes('--replace'),
    newKey: rest.includes('--new-key'),
  };
  return async (options) =>
    `The stream has ${await moveToStream(options, flags)} entries. Start crypto-kms with KMS_STATE=stream`;
}

async function run(command: Command): Promise<void> {
  const config = readKmsConfig(process.env);
  const log = (fields: object, message: string) =>
    void process.stderr.write(`${message} ${JSON.stringify(fields)}\n`);
  const roots = await loadRootKeys(config);
  const logger = { info: log, warn: log, error: log };
  const attempt = async (): Promise<void> => {
    await using bus = await connectService('crypto-kms', config, logger);
    process.stdout.write(`${await command(buildReplicaOptions(config, roots, bus))}\n`);
  };
  await (shouldWaitForSetup(process.env) ? retryStart(attempt, new Promise(() => {}), logger) : attempt());
}

const command = findCommand(process.argv.slice(2));
if (command === undefined) {
  process.stdout.write(usage);
  process.exitCode = process.argv.includes('--help') ? 0 : 2;
} else {
  run(command).catch((error: Error) => {
    process.stderr.write(`${error.message}\n`);
    process.exitCode = 1;
  });
}
