// `deploy apply` grows one host into three while clients write, and a real Salt master runs on a fourth. Each test builds
// on the previous one.
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type BusyHost, startBusyHost } from './busy-host.ts';
import type { SimulatedHost } from './hosts.ts';
import { startSaltOnHost } from './salt-host.ts';
import { LONG_WAIT, readAuditLog, skipWithoutSite } from './site.ts';

/** An event becomes a dead letter after one attempt. */
const SETTINGS = { 'pillar-api': { DELIVERY_ATTEMPTS_S: '2' } };
const SPARE_STATE_DIR = '/var/lib/colonnade/mongodb';

describe('one host that grows into three', { skip: await skipWithoutSite(), timeout: 2_400_000 }, () => {
  let site: BusyHost;
  let a: SimulatedHost;
  let b: SimulatedHost;
  let c: SimulatedHost;
  let master: SimulatedHost;
  let growthOutput: string;
  let revokedToken: string;
  const acknowledgedPids: string[] = [];
  const stopWriting = new AbortController();
  let writing: Promise<void> | undefined;

  const writeConfig = (hosts: readonly SimulatedHost[]) =>
    site.operator.writeConfig({
      hosts: hosts.map(({ address }) => address),
      ssh: site.ssh,
      exchange: true,
      settings: SETTINGS,
    });
  const readHealth = async (): Promise<string> =>
    JSON.stringify(JSON.parse(await site.callApi('/health')).problems);
  const runInstaller = () =>
    site.operator.run(`colonnade deploy master salt-east --installer join-east
ssh ${site.ssh.join(' ')} ${master.address} 'cat >join-east' <join-east
ssh ${site.ssh.join(' ')} ${master.address} sh join-east --yes`);
  const waitForPassword = (password: string) =>
    waitFor(
      'the secret on the minion',
      async () => (await master.sh('salt-call pillar.items --out json')).includes(`"${password}"`),
      LONG_WAIT,
    );
  const killApplyAt = (message: string) =>
    site.operator.run(`: >apply.log; "${process.execPath}" colonnade.cjs deploy apply --yes >apply.log 2>&1 &
until grep -q '${message}' apply.log; do kill -0 $! || { cat apply.log; exit 1; }; sleep 0.05; done; kill -9 $!`);

  async function waitForWrites(): Promise<void> {
    const count = acknowledgedPids.length;
    await waitFor('more writes', () => acknowledgedPids.length > count + 2, LONG_WAIT);
  }

  /** A write that fails is repeated with the same key, so each one takes effect once. */
  async function writeUntilStopped(): Promise<void> {
    while (!stopWriting.signal.aborted) {
      const name = `p${acknowledgedPids.length}`;
      const pillar = { tgt_type: 'minion', master: 'salt-east', minion_id: 'web-1', name, value: 1 };
      await site.callApi('/pillars', JSON.stringify(pillar), { 'idempotency-key': name }).then(
        (body) => acknowledgedPids.push(JSON.parse(body).pid),
        () => {},
      );
      await sleep(1000);
    }
  }

  before(async () => {
    site = await startBusyHost({ settings: SETTINGS }, 4);
    [a, b, c, master] = site.hosts as [SimulatedHost, SimulatedHost, SimulatedHost, SimulatedHost];
  });
  afterEach(async (context) => {
    const t = context as TestContext;
    if (t.passed) return;
    for (const host of site.hosts) t.diagnostic(await host.sh('journalctl --no-pager -n 40').catch(String));
  });
  after(async () => {
    stopWriting.abort();
    await site?.[Symbol.asyncDispose]();
  });

  test('a dry run shows the plan, and what would go wrong is refused beforehand', async () => {
    await writeConfig([a, b, c]);
    const plan = await site.operator.run('colonnade deploy apply --dry-run');
    assert.match(plan, /all services +stop.*copy to the cluster.*mongodb +install/su);
    await site.operator.run('mkdir before-growth; : >before-growth/backup.json');
    await site.operator.assertRefused('colonnade deploy apply --yes', /before-growth is not empty/u);
    await site.operator.run('rm -r before-growth');
    await a.sh(`mkdir ${SPARE_STATE_DIR}; mount -t tmpfs none ${SPARE_STATE_DIR}`);
    await site.operator.assertRefused('colonnade deploy apply --yes', /mongodb on \S+ is a mount point/u);
    await a.sh(`umount ${SPARE_STATE_DIR}; rmdir ${SPARE_STATE_DIR}`);
    await writeConfig([b, a, c]);
    await site.operator.assertRefused('colonnade deploy apply --yes', /list \S+ first/u);
    await writeConfig([a]);
  });

  test('has a master, a writer, an event that waits, a dead letter, tokens and a proposal', async () => {
    await startSaltOnHost(master, site.ssh, {});
    await site.operator.run(`colonnade service create shop --type note --save shop
colonnade subscription set shop 'shop:*'; colonnade events publish note '"refused"' --key-file shop/key`);
    const key = (await site.operator.run('cat shop/key')).trim();
    const { token } = JSON.parse(
      await site.callApi('/identity/token', '', { authorization: `Bearer ${key}` }),
    );
    const isDead = async () => {
      await site.callApi('/events/next', '{"wait_s":5}', { authorization: `Bearer ${token}` });
      return /note/u.test(await site.operator.run('colonnade events dead --subscriber shop --json'));
    };
    await waitFor('a dead letter', isDead, LONG_WAIT);
    await site.operator.run(`colonnade events publish note '"waiting"' --key-file shop/key`);
    await site.operator.run(`colonnade token create lead --role viewer --save lead
colonnade collection create prod --name prod; colonnade minion set salt-east db-1 --collection prod
colonnade pillar create workers --collection prod --value 1
colonnade protection set prod --collection prod --approver lead
colonnade pillar set workers --collection prod --value 2 --propose --reason More || [ $? = 9 ]`);
    const leaver = JSON.parse(await site.callApi('/tokens', '{"sub":"leaver","roles":["viewer"]}'));
    revokedToken = leaver.token;
    await site.operator.run(`colonnade token delete ${leaver.id} --yes`);
    await runInstaller();
    await waitForPassword('first');
    writing = writeUntilStopped();
    await waitForWrites();
  });

  test('a run that is killed during the copy stays paused after a reboot, and can be taken back', async () => {
    await writeConfig([a, b, c]);
    await killApplyAt('copying the folder');
    const [beforePause, pause] = (await site.operator.run('cat apply.log')).split('stopping the services');
    assert.match(String(beforePause), /unpacking/u);
    assert.doesNotMatch(String(pause), /unpacking|install/u);
    await a.cutPower();
    await a.boot();
    const isPaused = async () => /paused until/u.test(await a.sh('journalctl -t colonnade-pillar-api'));
    await waitFor('pillar-api to refuse to start', isPaused, LONG_WAIT);
    await writeConfig([a]);
    await site.operator.run('colonnade deploy apply');
    await waitForWrites();
  });

  test('the services start again if the copy fails', async () => {
    await writeConfig([a, b, c]);
    await site.operator.assertRefused(
      `mkdir broken; printf '#!/bin/sh\\nexit 1\\n' >broken/tar; chmod +x broken/tar
PATH=$PWD/broken:$PATH colonnade deploy apply --yes`,
      /could not be copied.*runs as before/su,
    );
    await waitForWrites();
  });

  test('a run that is killed after the switch is finished by the next', async (t) => {
    await writeConfig([a, b, c]);
    await killApplyAt('loading the data');
    const exposure =
      'stat -c %a before-growth; git init -q; git status --porcelain before-growth; rm -rf .git';
    assert.equal(await site.operator.run(exposure), '700\n');
    await writeConfig([a]);
    await site.operator.assertRefused('colonnade deploy apply --yes', /has not finished.*apply again/u);
    await writeConfig([a, b, c]);
    growthOutput = await site.operator.run('colonnade deploy apply --yes 2>&1');
    t.diagnostic(growthOutput);
    await waitForWrites();
    stopWriting.abort();
    await writing;
    assert.doesNotMatch(growthOutput, /restor/iu);
    assert.equal(await site.operator.run('colonnade deploy apply --dry-run; find . -name estate.db'), '');
  });

  test('every acknowledged write is there, with its hook and its audit record', async () => {
    for (const pid of acknowledgedPids) await site.callApi(`/pillars/${pid}`);
    const hasEveryHook = async () => {
      const hookTimes = await site.readHookTimes();
      return acknowledgedPids.every((pid) => hookTimes.has(pid));
    };
    await waitFor('the hooks', hasEveryHook, LONG_WAIT);
    for (const host of [a, b]) {
      const hasEveryRecord = async () => {
        const log = await readAuditLog(host);
        return acknowledgedPids.every((pid) => log.includes(pid));
      };
      await waitFor('the audit records', hasEveryRecord, LONG_WAIT);
      assert.doesNotMatch(await readAuditLog(host), /stream_recreated|stream_went_back|before_this_file/u);
    }
    await site.operator.run(`mkdir log; ssh ${site.ssh.join(' ')} ${a.address} tar -c -C /var/lib/colonnade/audit-sink . | tar -x -C log
colonnade audit verify --log log/audit.log`);
  });

  test("the services' events are there, and backups continue", async () => {
    const { run } = site.operator;
    assert.match(await run("colonnade events list 'shop:*' --json"), /refused.*waiting|waiting.*refused/su);
    assert.match(await run('colonnade events receive --key-file shop/key'), /waiting/u);
    assert.match(await run('colonnade events dead --subscriber shop --json'), /note/u);
    await a.sh('systemctl is-active colonnade-backup.timer');
    for (const host of [a, b, c]) await host.sh('systemctl is-active colonnade-repair.timer');
  });

  test('a token still approves the proposal, and a deleted one stays deleted', async () => {
    const [{ id }] = JSON.parse(await site.operator.run('colonnade proposal list --json')).items;
    const approve = `COLONNADE_TOKEN_FILE=lead/token colonnade proposal approve ${id} --apply --yes 2>&1`;
    assert.match(await site.operator.run(approve), /applied/u);
    await site.operator.run('colonnade protection delete prod --yes --emergency --reason Done');
    await assert.rejects(
      site.callApi('/masters', undefined, { authorization: `Bearer ${revokedToken}` }),
      /401/u,
    );
  });

  test('the master keeps working, and apply and health say that it depends on the first host', async (t) => {
    await waitForPassword('first');
    assert.match(growthOutput, /colonnade deploy master salt-east --installer/u);
    t.diagnostic(await readHealth());
    await waitFor(
      'health to name it',
      async () => (await readHealth()).includes('salt-east knows only'),
      LONG_WAIT,
    );
  });

  test('once it has run that command, the master survives the loss of the first host', async () => {
    await runInstaller();
    await waitFor('health to clear', async () => !(await readHealth()).includes('salt-east'), LONG_WAIT);
    await a.cutPower();
    const replace = `printf second | colonnade pillar replace password --root --url https://${b.address}:8443`;
    await waitFor('a write', () => site.operator.run(replace).then(() => true), LONG_WAIT);
    await waitForPassword('second');
  });
});
