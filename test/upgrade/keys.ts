// This release must be able to decrypt everything that earlier releases encrypted.
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import path from 'node:path';
import { test } from 'node:test';
import type * as Contracts from '@colonnade/contracts';
import type * as Seals from '@colonnade/contracts/bridge-seal';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { createRecoveryKey, runShellIn } from '@colonnade/test-support/protectors';
import { installRelease } from '@colonnade/test-support/releases';
import { tempDir } from '@colonnade/test-support/temp';
import * as deploy from '../../packages/deploy/src/index.ts';
import { loadRootKey } from '../../packages/deploy/src/root-key/keys.ts';
import { createSealOpener, readBridgeKeys } from '../../services/pillar-merger/src/bridge/seals.ts';

// Each release exports one of the two names of a function that 0.7 renamed.
type ReleasedContracts = typeof Contracts & { publicBridgeKey?: typeof Contracts.derivePublicBridgeKey };
type ReleasedDeploy = typeof deploy & { writeFiles?: typeof deploy.writeDeploymentFiles };

export function testKeyCompatibility(commit: string): void {
  const importReleased = async <Module>(name: string): Promise<Module> => {
    const cli = path.join(await installRelease(commit), 'packages/cli/package.json');
    return await import(createRequire(cli).resolve(`@colonnade/${name}`));
  };

  test(`a merger answers a sealed request from ${commit}, with a key file of that release`, async () => {
    await using dir = await tempDir('bridge-key');
    const contracts = await importReleased<ReleasedContracts>('contracts');
    const released = await importReleased<typeof Seals>('contracts/bridge-seal');
    const file = path.join(dir.path, 'bridge-key');
    const privateKey = contracts.createBridgeKey();
    await writeFile(file, privateKey, { mode: 0o600 });
    const derivePublicKey = contracts.publicBridgeKey ?? contracts.derivePublicBridgeKey;
    const sender = await released.setUpSender(derivePublicKey(privateKey, file), 'east');
    const request = released.sealRequest(sender, 'the request');

    const open = createSealOpener({ keys: readBridgeKeys([file]), requireSealed: true, onPlain() {} });
    const { json, seal = assert.fail() } = await open('east', request);
    assert.equal(String(json), 'the request');
    assert.equal(String(released.openReply(sender, request, seal('the reply'))), 'the reply');
  });

  test(`a root key that ${commit} protected opens with the protector and with the recovery key`, {
    skip: skipWithoutPrograms('age'),
  }, async (t) => {
    await using dir = await tempDir('root-key');
    const file = path.join(dir.path, 'colonnade.yaml');
    const recovery = path.join(dir.path, 'recovery');
    // Releases before 0.7 call `say` instead of `print`.
    const options = { version: '1', signal: t.signal, print() {}, say() {}, createSecrets: true };
    const open = (version: Pick<typeof deploy, 'openInstallation'>, recoveryKey?: string) =>
      version.openInstallation(file, { ...options, recoveryKey });
    const released = await importReleased<ReleasedDeploy>('deploy');
    const wrap = 'openssl enc -aes-256-cbc -pbkdf2 -iter 1 -k secret';
    const root_key = { recovery: [await createRecoveryKey(recovery)], wrap, unwrap: `${wrap} -d` };
    await writeFile(file, JSON.stringify({ hosts: ['a'], image: 'i' }));
    const key = open(released).secrets.rootKey();
    await writeFile(file, JSON.stringify({ hosts: ['a'], image: 'i', root_key }));
    const writeFiles = released.writeFiles ?? released.writeDeploymentFiles;
    writeFiles(open(released, recovery), path.join(dir.path, 'released'));
    released.deletePlainKeys(open(released));
    await runShellIn(dir.path, '[ ! -e secrets/root-key ]');

    assert.equal(loadRootKey(open(deploy), 'root-key'), key);
    assert.equal(loadRootKey(open(deploy, recovery), 'root-key'), key);
  });
}
