// Follows a trial of the last release into production, and out again. Each test builds on the previous one.
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import tls from 'node:tls';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { createRecoveryKey } from '@colonnade/test-support/protectors';
import { createPublicCa } from '@colonnade/test-support/public-certificate';
import { installRelease, LAST_RELEASE } from '@colonnade/test-support/releases';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type SimulatedHost, startHosts } from './hosts.ts';
import { compileInSalt, createOperator, type Operator } from './operator.ts';
import { installTpm } from './root-key.ts';
import { skipWithoutSite } from './site.ts';
import { startTrial, TRIAL_DATA } from './trial.ts';

const skip = (await skipWithoutSite()) || skipWithoutPrograms('age', 'swtpm');
const NAME = 'pillars.example';
const WAIT = { limitMs: 60_000, everyMs: 3000 };

describe('a trial that becomes production', { skip, timeout: 1_800_000 }, () => {
  const resources = new AsyncDisposableStack();
  let operator: Operator;
  let host: SimulatedHost;
  let config: object;
  let ca: ReturnType<typeof createPublicCa>;

  const assertReveals = async () =>
    assert.match(
      await waitFor('the secret', () => operator.run('colonnade pillar reveal password --root'), WAIT),
      /first/u,
    );
  const assertSaltGetsSecret = () =>
    waitFor(
      'the secret in Salt',
      async () => (await compileInSalt(operator, 'salt-east', 'web-1')).password === 'first',
      WAIT,
    );
  async function supply({ chain, key }: { chain: string; key: string }): Promise<string> {
    await writeFile(operator.resolvePath('secrets/console.crt'), chain);
    await writeFile(operator.resolvePath('secrets/console.key'), key);
    return new X509Certificate(chain).fingerprint256;
  }
  async function fetchFingerprint(): Promise<string> {
    const socket = tls.connect(8443, host.address, { servername: NAME, ca: ca.root });
    await once(socket, 'secureConnect');
    const { fingerprint256 } = socket.getPeerCertificate();
    socket.destroy();
    return fingerprint256;
  }

  before(async () => {
    operator = resources.use(await createOperator());
    const trial = await startTrial(operator, `${await installRelease(LAST_RELEASE)}/lib/colonnade.cjs`);
    await trial[Symbol.asyncDispose]();
    const { all, ssh } = resources.use(await startHosts(3, [], [], 1));
    [host] = all;
    await installTpm(host);
    const recovery = [await createRecoveryKey(operator.resolvePath('recovery'))];
    config = { hosts: [host.address], ssh, exchange: true, root_key: { recovery, tpm: true } };
    await operator.writeConfig(config);
    ca = createPublicCa(operator.resolvePath('public-ca'));
  });
  after(() => resources.disposeAsync());

  test('restores with its secrets, history, audit log, hooks and subscribers', async () => {
    const created = await operator.run(`colonnade backup create backup --data ${TRIAL_DATA} 2>&1`);
    const output = await operator.run(`${/mkdir .*/u.exec(created)}
colonnade backup restore backup --recovery-key recovery 2>&1`);
    assert.match(output, /took from the backup: hooks\.d\/pillar-changed\/10-note\n/u);
    assert.match(output, /Dropped .*sample estate.*master salt-east.*Dropped the trial's admin token/su);
    await assertReveals();
    const history = JSON.parse(await operator.run('colonnade history password --root --json'));
    assert.equal(history.items.length, 2);
    const firstRecord = await operator.run(`head -n 1 ${TRIAL_DATA}/audit/audit.log`);
    assert.ok((await host.sh('zcat -f /var/lib/colonnade/audit-sink/audit*.log*')).includes(firstRecord));
    assert.match(await operator.run('colonnade hooks history --event pillar-changed --json'), /10-note/u);
    assert.match(await operator.run('colonnade subscription list'), /deployer .* inbox +1 /u);
    await operator.run("colonnade events publish done '{}' --key-file laptop/deployer/key");
    const useTrialToken = `export COLONNADE_TOKEN_FILE=${TRIAL_DATA}/secrets/admin-token; colonnade whoami`;
    await operator.assertRefused(useTrialToken, /unknown, deleted or expired/u);
    await operator.run('colonnade deploy master salt-east');
    await assertSaltGetsSecret();
    assert.deepEqual(JSON.parse((await operator.attempt('colonnade health --json')).stdout).problems, []);
  });

  test('gets a public certificate for the console, which one apply renews', async () => {
    config = { ...config, console_url: `https://${NAME}:8443` };
    await operator.writeConfig(config);
    await supply(ca.issue(NAME, { fromDays: -9, toDays: -2 }));
    await operator.assertRefused('colonnade deploy apply', /nothing was changed: .*console\.crt expired/u);
    const expiring = await supply(ca.issue(NAME, { fromDays: -85, toDays: 5 }));
    await operator.run('colonnade deploy apply');
    assert.equal(await fetchFingerprint(), expiring);
    const readHealth = async () => (await operator.attempt('colonnade health --json')).stdout;
    await waitFor('the problem', async () => (await readHealth()).includes('secrets/console.crt'), WAIT);
    const renewed = await supply(ca.issue(NAME));
    assert.deepEqual((await operator.run('colonnade deploy apply 2>&1')).match(/restarted .*/gu), [
      'restarted proxy',
    ]);
    assert.equal(await fetchFingerprint(), renewed);
    await waitFor('its end', async () => (await readHealth()).includes('"problems":[]'), WAIT);
  });

  test('is uninstalled with its timers, and apply brings it back without the recovery key', async () => {
    await operator.writeConfig({ ...config, backup: { at: 'weekly' }, notify: 'cat' });
    await operator.run('colonnade deploy apply --recovery-key recovery');
    assert.match(await host.sh('ls /etc/systemd/system'), /colonnade-backup\.timer/u);
    await operator.run('colonnade deploy uninstall --yes');
    const remains = `grep colonnade /etc/passwd /etc/group; pgrep -l 'nats|redis|haproxy'; ls /opt | grep colonnade
systemctl list-units --all --plain --no-legend 'colonnade*'; find /etc/systemd /etc/sysusers.d -name '*colonnade*'`;
    assert.equal(await host.sh(remains), '');
    assert.equal(
      await host.sh('ls /etc/colonnade'),
      'credentials\nhistory.json\ninstallation\noperator-folder.json\noperator-folder.tar.age\nstarted\n',
    );
    // This account takes an ID that was Colonnade's.
    await host.sh("echo 'u newcomer -' | systemd-sysusers -");
    assert.doesNotMatch(await operator.run('colonnade deploy apply 2>&1'), /warning: this |lost-data\.md/u);
    await assertReveals();
    await assertSaltGetsSecret();
    await operator.run('colonnade doctor');
  });

  test('replaces the data of an installation that has a root key of its own', async () => {
    await operator.run('colonnade deploy uninstall --delete-data --yes; rm -r secrets cli.env');
    assert.equal(await host.sh('ls -d /etc/colonnade /var/lib/colonnade/[!b]* 2>/dev/null || true'), '');
    await operator.writeConfig({ ...config, root_key: undefined, console_url: undefined });
    await operator.run('colonnade deploy apply');
    await operator.assertRefused('colonnade import laptop/estate.yaml --yes', /restore a backup/u);
    const { stderr } = await operator.attempt('colonnade backup restore backup');
    const output = await operator.run(`${/cp -n .*old-root-key/u.exec(stderr)}
colonnade backup restore backup --replace --yes 2>&1`);
    assert.match(output, /Move secrets\/old-root-key/u);
    await operator.run('mv secrets/old-root-key .; colonnade deploy apply');
    await assertReveals();
  });
});
