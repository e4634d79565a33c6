// Follows a protected root key through its life cycle on real hosts. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { waitFor } from '@colonnade/test-support/wait-for';
import { parse } from 'yaml';
import type { SimulatedHost } from './hosts.ts';
import { buildPeopleConfig, signInAs } from './oidc-sign-in.ts';
import type { Operator } from './operator.ts';
import { assertNoKeyCopy, installTpm, protectWithTpm } from './root-key.ts';
import { LONG_WAIT, readAuditLog, type Site, skipWithoutSite, startSite } from './site.ts';

const skip = (await skipWithoutSite()) || skipWithoutPrograms('age', 'swtpm');
const APPLY = 'colonnade deploy apply --recovery-key recovery --yes';
const RENAME = 'cd secrets; [ -e old-root-key.id ] || for file in root-key.*; do mv $file old-$file; done';

/** An ssh wrapper that kills the CLI after call number $LAST. The call that holds the lock outlasts all the work. */
const INTERRUPTING_SSH = `#!/bin/sh
PATH=\${PATH#*:} ssh "$@"; code=$?
case "$*" in *colonnade-maintenance.lock*) exit $code;; esac
echo >>calls; [ "$(wc -l <calls)" != "$LAST" ] || kill -KILL $PPID
exit $code`;

/** An ssh wrapper that kills the CLI once crypto-kms on $HOST has received the files without the bootstrap token. */
const SSH_KILLING_MID_RETIREMENT = `#!/bin/sh
PATH=\${PATH#*:}; ssh "$@"; code=$?
ssh -n $HOST test -e /etc/colonnade/crypto-kms/bootstrap-token || kill -KILL $PPID
exit $code`;

describe('a protected root key', { skip, timeout: 3_000_000 }, () => {
  let site: Site;
  let operator: Operator;
  let a: SimulatedHost;
  let b: SimulatedHost;
  const readCurrentKey = async () => (await operator.run('age -d -i recovery secrets/root-key.age')).trim();
  const assertReveals = async () =>
    assert.match(await site.retryCommand('colonnade pillar reveal password --root'), /first/u);
  const waitForOutput = (command: string, line: RegExp) =>
    waitFor(String(line), async () => line.test((await operator.attempt(command)).stdout), LONG_WAIT);

  before(async () => {
    site = await startSite();
    ({ operator } = site);
    [a, b] = site.hosts.all;
    const settings = { 'crypto-kms': { KMS_ROOT_KEY_CHECK_S: '3' } };
    await site.writeSiteConfig({ hosts: [a.address], url: undefined, settings });
    await operator.run('colonnade deploy apply');
    await operator.run('printf first | colonnade pillar create password --root --secret');
  });
  after(() => site?.[Symbol.asyncDispose]());

  test('one apply protects it with the TPM, and the next apply needs no key', async () => {
    await protectWithTpm(site, a);
    assert.equal(await operator.run('colonnade deploy apply --dry-run'), '');
    assert.doesNotMatch(await operator.run('colonnade deploy apply 2>&1'), /restarted/u);
  });

  test('doctor warns about a key that 0.3.0 bound to PCR 7, and health names a lost TPM', async () => {
    await a.sh(`set -e; cd /etc/colonnade/credentials; file=$(ls); key=$(systemd-creds decrypt $file -)
printf %s "$key" | systemd-creds encrypt --with-key=host+tpm2 --tpm2-pcrs=7 - $file`);
    await waitForOutput('colonnade doctor', /^WARN +root key on .* bound to PCR 7, .*--recovery-key/mu);
    assert.doesNotMatch((await operator.attempt('colonnade health')).stdout, /root key/u);
    await installTpm(a);
    // End the check's 15-minute sleep.
    await a.sh('kill $(pgrep -P $(systemctl show --value -p MainPID colonnade-tpm-check))');
    await waitForOutput('colonnade health', /can no longer decrypt its root key.*the TPM cannot decrypt/su);
    await operator.run(APPLY);
    await waitForOutput('colonnade health | grep -c "root key"', /^0$/mu);
    await waitForOutput('colonnade doctor', /^ok +root key on .* the TPM can decrypt it/mu);
  });

  test('after the TPM is lost, apply restarts nothing until it has the recovery key', async () => {
    assert.match(await site.retryCommand('colonnade doctor'), /^ok +root key on .* the TPM can decrypt it/mu);
    await installTpm(a);
    await operator.assertRefused('colonnade doctor', /^FAULT root key on .* the TPM cannot decrypt it/mu);
    await operator.assertRefused('colonnade deploy apply', /nothing was restarted.*add --recovery-key/u);
    await assertReveals();
    await operator.run(APPLY);
    await assertReveals();
  });

  test('can be replaced, and the TPM forgets the old key', async () => {
    const oldKey = await readCurrentKey();
    await operator.run(`colonnade backup create before; ${RENAME}`);
    await operator.assertRefused(
      'colonnade deploy apply --recovery-key recovery',
      /replace root-key.*--yes/su,
    );
    assert.match(await operator.run(`${APPLY} 2>&1`), /old root key can still decrypt/u);
    await operator.run('colonnade backup drill before --recovery-key recovery');
    await operator.run('rm secrets/old-root-key.*; colonnade deploy apply');
    assert.notEqual(await readCurrentKey(), oldKey);
    const id = await operator.run('cat secrets/root-key.id');
    assert.equal(await a.sh('ls /etc/colonnade/credentials'), `root-key-${id}`);
    await assertReveals();
  });

  test('killing apply at any step while it protects a plain key loses nothing', async () => {
    const key = await readCurrentKey();
    await operator.run(`cp colonnade.yaml protected.yaml; sed -i /^root_key/d colonnade.yaml
age -d -i recovery secrets/root-key.age >secrets/root-key; rm secrets/root-key.*
colonnade deploy apply; mv protected.yaml colonnade.yaml; mkdir path`);
    await writeFile(operator.resolvePath('path/ssh'), INTERRUPTING_SSH, { mode: 0o755 });
    let lastCall = 0;
    for (let isKilled = true; isKilled;) {
      lastCall += 1;
      const { code, stderr } = await operator.attempt(
        `: >calls; export LAST=${lastCall} PATH=$PWD/path:$PATH; ${APPLY}`,
      );
      isKilled = code !== 0;
      assert.ok(!isKilled || code === 137, stderr);
      if (isKilled)
        assert.equal((await operator.run('cat secrets/root-key')).trim(), key, 'it is deleted last');
      await assertReveals();
    }
    assert.ok(lastCall > 10);
    assert.equal(await readCurrentKey(), key);
    await assertNoKeyCopy(site, a, key);
  });

  test('a backup can be restored with the recovery key onto a host that uses wrap and unwrap', async () => {
    const key = await readCurrentKey();
    await operator.run('colonnade backup create last; mv secrets lost; mkdir -p files/crypto-kms');
    await a.destroy();
    // OpenSSL stands in for the HSM. This test only checks that the recipes and the operator's own files are found.
    const cipher = 'openssl enc -aes-256-cbc -pbkdf2 -pass "file:$PASS_FILE"';
    const writeConfigWithUnwrap = async (unwrap: string) =>
      site.writeSiteConfig({
        hosts: [b.address],
        url: undefined,
        settings: {
          'crypto-kms': { PASS_FILE: '/etc/colonnade/crypto-kms/pass', KMS_ROOT_KEY_CHECK_S: '10' },
        },
        root_key: {
          recovery: [(await operator.run('age-keygen -y recovery')).trim()],
          wrap: cipher,
          unwrap,
          devices: ['/dev/fuse'],
        },
      });
    const withPass = 'export PASS_FILE=files/crypto-kms/pass;';
    const restore = `${withPass} colonnade backup restore last --recovery-key recovery --production`;
    await operator.run('openssl rand -hex 16 >files/crypto-kms/pass');
    await writeConfigWithUnwrap('echo other');
    await operator.assertRefused(restore, /gets another key/u);
    await writeConfigWithUnwrap(`test -f "$RECIPES/transit.mjs" && ${cipher} -d`);
    await operator.run(restore);
    await assertReveals();
    await operator.run(`${withPass} colonnade backup drill last`);
    await operator.run('mkdir unpacked; for file in last/*.tar.gz; do tar -xzf $file -C unpacked; done');
    await assertNoKeyCopy(site, b, key, 'last unpacked');
  });

  test('health and doctor name a broken protector, and doctor quotes the log once crypto-kms is down', async () => {
    await waitForOutput('colonnade doctor', /^ok +root key on .* unwrap last worked/mu);
    await b.sh('cd /etc/colonnade/crypto-kms; mv pass ../pass');
    await waitForOutput('colonnade health', /crypto-kms on .* root key.*crypto-kms\/pass/u);
    await waitForOutput('colonnade doctor', /^FAULT root key on .*crypto-kms\/pass/mu);
    await assertReveals();
    await b.sh('systemctl restart colonnade-crypto-kms');
    await waitForOutput(
      'colonnade doctor',
      /^FAULT crypto-kms on .*Its log: .*KMS_ROOT_KEY_COMMAND failed/mu,
    );
    await b.sh('cd /etc/colonnade/crypto-kms; mv ../pass pass');
    await waitForOutput('colonnade doctor', /^ok +root key on .* unwrap last worked/mu);
    await assertReveals();
  });

  test('recover brings the protected files back', async () => {
    await operator.run('rm -r lost; mv secrets lost; mv files lost; colonnade deploy recover --yes');
    await operator.run('diff -r lost/files files');
    await operator.run(
      'for ending in age wrapped id; do cmp lost/root-key.$ending secrets/root-key.$ending; done',
    );
    await assertNoKeyCopy(site, b, await readCurrentKey());
    await assertReveals();
  });

  describe('with a retired bootstrap token', () => {
    const WITH_PASS = 'export PASS_FILE=files/crypto-kms/pass;';
    let token = '';

    async function assertRetired(): Promise<void> {
      await operator.assertRefused(
        `COLONNADE_TOKEN=${token} colonnade whoami`,
        /unknown, deleted or expired/u,
      );
      assert.equal(await b.sh("grep -rlE 'col_[0-9a-f]{16}' /etc/colonnade || [ $? = 1 ]"), '');
      await operator.run('[ ! -e secrets/admin-token ]');
    }

    test('apply requires an admin, but needs no sign-in to resume after an interruption', async (t) => {
      await using issuer = await startOidcIssuer('colonnade');
      // An issuer without TLS is only allowed on the loopback address.
      const { host } = new URL(issuer.url);
      const tunnel = spawn('ssh', [...site.hosts.ssh, '-N', '-R', `${host}:${host}`, b.address], {
        stdio: 'ignore',
      });
      t.after(() => tunnel.kill());
      await waitFor(
        'the tunnel',
        () => b.sh(`node -e 'fetch("${issuer.url}").then(() => console.log(1))'`),
        LONG_WAIT,
      );
      const config = parse(await readFile(operator.resolvePath('colonnade.yaml'), 'utf8'));
      const people = buildPeopleConfig(issuer);
      await operator.writeConfig({ ...config, sign_in: { people } });
      token = (await operator.run('colonnade deploy apply >&2; cat secrets/admin-token')).trim();
      await operator.writeConfig({ ...config, sign_in: { people, retire_bootstrap_token: true } });
      await operator.assertRefused(`${WITH_PASS} ${APPLY}`, /only a signed-in admin can retire/u);
      await signInAs(operator, issuer, 'admin');
      await writeFile(operator.resolvePath('path/ssh'), SSH_KILLING_MID_RETIREMENT, { mode: 0o755 });
      const { code } = await operator.attempt(
        `${WITH_PASS} export HOST='${site.hosts.ssh.join(' ')} ${b.address}' PATH=$PWD/path:$PATH; ${APPLY}`,
      );
      assert.equal(code, 137);
      await operator.run('colonnade logout; colonnade deploy apply');
      await assertRetired();
      assert.equal(await operator.run('colonnade deploy apply --dry-run'), '');
    });

    test('doctor and backups need no sign-in, and the root key can sign in without the issuer', async () => {
      await operator.run('colonnade backup create retired');
      // The issuer has stopped, so doctor reports a failure.
      assert.match(await site.retryCommand('colonnade doctor | grep "^ok *tokens"'), /^ok +tokens/mu);
      await operator.assertRefused('colonnade deploy master salt-east', /colonnade login/u);
      await operator.run(`${WITH_PASS} colonnade deploy login; colonnade deploy master salt-east`);
      await assertReveals();
      await operator.run('rm -r lost; mv secrets lost; colonnade deploy recover --yes');
      await operator.run('cmp lost/root-key.pub secrets/root-key.pub');
      await assertRetired();
    });

    test('restoring an older backup does not bring back the token, and the root key can sign in', async () => {
      const restore =
        'colonnade backup restore last --recovery-key recovery --replace --verify --yes --production';
      assert.match(await operator.run(`rm -r secrets; ${WITH_PASS} ${restore}`), /^sign_in +works/mu);
      await assertRetired();
      await operator.run('colonnade deploy login --recovery-key recovery');
      await assertReveals();
      await waitFor('its record', async () => (await readAuditLog(b)).includes('ci/root-key'), LONG_WAIT);
    });

    test('once the protector is gone, the recovery key alone restores a backup', async () => {
      const key = await readCurrentKey();
      const restore = 'colonnade backup restore retired --recovery-key recovery --production';
      await operator.run('colonnade logout; rm -r secrets files cli.env');
      await b.destroy();
      const { root_key, sign_in } = parse(await readFile(operator.resolvePath('colonnade.yaml'), 'utf8'));
      const config = { hosts: [site.hosts.all[2].address], url: undefined };
      await site.writeSiteConfig({ ...config, root_key, sign_in });
      await operator.assertRefused(
        restore,
        /root_key\.wrap failed.*If the protector is gone, remove "root_key"/su,
      );
      await site.writeSiteConfig(config);
      await operator.assertRefused(restore, /store the root key unprotected.*add --yes/su);
      await operator.run(`[ ! -e secrets/root-key ]; ${restore} --yes`);
      await assertReveals();
      assert.equal((await operator.run('cat secrets/root-key*')).trim(), key);
      assert.equal(await operator.run('colonnade deploy apply --dry-run'), '');
    });
  });
});
