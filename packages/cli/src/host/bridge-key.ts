import { writeFile } from 'node:fs/promises';
import { createBridgeKey, derivePublicBridgeKey } from '@colonnade/contracts';
import { keepFileOutOfGit } from '@colonnade/service-kit/git-ignore';
import { defineCommand } from '../command.ts';
import { createFileErrorHandler } from '../errors.ts';
import { readPrivateFile } from './profiles.ts';

export const bridgeKeyCommand = defineCommand({
  path: 'bridge-key',
  summary: 'create the key that encrypts pillars on their way to Salt masters',
  details:
    'The file contains the private key, which goes in BRIDGE_KEY_FILES on every merger. An existing file is left unchanged. The public key is not secret: set it as the bridge_key option on your Salt masters.',
  args: { file: { help: 'the private key file; created with mode 0600 if it does not exist' } },
  examples: [['bridge-key bridge-key', 'a second run prints the same public key']],
  async run({ out, json }, { args: { file } }) {
    const existingKey = readPrivateFile(file, 'the bridge key');
    const privateKey = existingKey?.trim() ?? createBridgeKey();
    if (existingKey === undefined) {
      await writeFile(file, `${privateKey}\n`, { mode: 0o600, flag: 'wx' }).catch(
        createFileErrorHandler(file, 'cannot be created'),
      );
      keepFileOutOfGit(file);
      out.note(`the new private key is in ${file}`);
    }
    const publicKey = derivePublicBridgeKey(privateKey, file);
    await (json ? out.json({ bridge_key: publicKey }) : out.line(publicKey));
  },
});
