// Follows docs/operate/production.md, and then loses the host and the folder. Each test builds on the previous one.
// Only the page's placeholders are replaced: the names under .example, the public key and the backup's time.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { copyFile, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { findOnPath, startChild } from '@colonnade/embedded/servers';
import { createBundledCli } from '@colonnade/test-support/cli/harness';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { skipWithoutSalt } from '@colonnade/test-support/python';
import { type CommandContext, runInPipe, runInTerminal } from '@colonnade/test-support/terminal';
import { type CommandOutput, type CommandRunner, runPageExamples } from '@colonnade/test-support/transcript';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type SimulatedHost, startHosts } from './hosts.ts';
import { checkout } from './operator.ts';
import { startSaltOnHost } from './salt-host.ts';
import { LONG_WAIT } from './site.ts';
import { skipWithoutTimers } from './timers.ts';

const PAGE = 'operate/production.md';
const ON_MASTER = '# On the master, as root\n';
const COMMAND_TIMEOUT_MS = 600_000;
/** No other server listens on the hosts' gateway, which belongs to this test. */
const STORAGE_PORT = 18_080;
const SALT_FILES = {
  '/srv/pillar/top.sls': "base: {'*': [db]}\n",
  '/srv/pillar/db.sls': 'db:\n  user: {{ grains.id }}\n  password: hunter2\n',
  '/srv/salt/top.sls': "base: {'*': [app]}\n",
  '/srv/salt/app.sls': '/etc/app.conf:\n  file.managed:\n    - contents_pillar: db:password\n',
};
const PILLAR = { db: { user: 'web-1', password: 'hunter2' } };

const page = await readFile(path.join(checkout, 'docs', PAGE), 'utf8');
/** The blocks that start with a comment naming their file. */
const pageFiles = [...page.matchAll(/^```(?:yaml|ini)\n(# (\S+)\n.*?)^```$/gmsu)].map(
  ([, text = '', name = '']) => ({ name, text }),
);
const skip =
  (await skipWithoutTimers()) || (await skipWithoutSalt()) || skipWithoutPrograms('curl', 'jq', 'git');

describe('the path from a Salt master to production', { skip, timeout: 2_400_000 }, () => {
  const resources = new AsyncDisposableStack();
  const messages: string[] = [];
  let heartbeatCount = 0;
  let host: SimulatedHost;
  let master: SimulatedHost;
  let home: string;
  let storage: string;
  let context: CommandContext;
  let placeholders: Record<string, string>;

  function fillIn(text: string): string {
    const filled = Object.entries(placeholders).reduce((result, pair) => result.replaceAll(...pair), text);
    assert.doesNotMatch(filled, /\.example|…/u, 'the test lacks a value for a placeholder');
    return filled;
  }

  async function attempt(line: string): Promise<CommandOutput> {
    const script = `[ ! -e cli.env ] || . ./cli.env\n${line}`;
    const { code, stdout, stderr } = await runInPipe(['sh', '-ec', script], context);
    return { code, output: stdout + stderr };
  }

  async function run(line: string): Promise<string> {
    const { code, output } = await attempt(line);
    assert.equal(code, 0, `${line}\n${output}`);
    return output;
  }

  async function runOnMaster(block: string): Promise<CommandOutput> {
    const steps = block.includes('sh join-') ? [{ expect: 'Apply', send: 'y\n' }] : [];
    const result = await runInTerminal(['ssh', '-t', `root@${master.address}`, block], { ...context, steps });
    assert.equal(result.missed, 0, result.output);
    return result;
  }

  async function runBlock(block: string, runInSession: CommandRunner): Promise<CommandOutput> {
    const result = await (block.includes(ON_MASTER) ? runOnMaster : runInSession)(fillIn(block));
    if (block.trimEnd().endsWith('secrets.review'))
      await master.sh("sed -i 's/^?/move/' /var/cache/salt/master/secrets.review");
    if (block.includes('age-keygen')) {
      placeholders['age1…'] = String(/age1\w+/u.exec(result.output));
      for (const { name, text } of pageFiles) {
        await mkdir(path.join(context.cwd, path.dirname(name)), { recursive: true });
        await writeFile(path.join(context.cwd, name), fillIn(text));
      }
    }
    return result;
  }

  /** Has the master compile the minion's pillar again, and ignores the key that Colonnade adds. */
  const waitForPillar = (expected: object) =>
    waitFor(
      "web-1's pillar",
      async () => {
        const output = await master.sh('salt -t 60 --static --out=json web-1 pillar.items unmask=True');
        const { colonnade: _marker, ...pillar } = JSON.parse(output)['web-1'];
        assert.deepEqual(pillar, expected, output);
        return true;
      },
      { ...LONG_WAIT, everyMs: 3000 },
    );

  const applyStates = () => master.sh('rm -f /etc/app.conf; salt -t 120 web-1 state.apply 2>&1 || true');

  async function startStorage(address: string): Promise<string> {
    storage = path.join(home, 'storage');
    await mkdir(storage);
    const args = ['serve', 'webdav', '--config', '', '--addr', `${address}:${STORAGE_PORT}`, storage];
    resources.use(await startChild({ command: 'rclone', args, logFile: `${storage}.log` }));
    const url = `http://${address}:${STORAGE_PORT}`;
    await waitFor('the storage', () => fetch(url, { method: 'HEAD' }), LONG_WAIT);
    return url;
  }

  /** Stands in for both the chat and the heartbeat service. */
  async function startReceiver(address: string): Promise<string> {
    const server = createServer(async (request, response) => {
      if (request.url?.startsWith('/hooks/')) messages.push(JSON.parse(await readText(request)).text);
      else heartbeatCount += 1;
      response.end();
    });
    await once(resources.use(server).listen(0, address), 'listening');
    return `http://${address}:${(server.address() as AddressInfo).port}`;
  }

  before(async () => {
    const { all, ssh, gateway } = resources.use(await startHosts(3, [], [], 2));
    [host, master] = all;
    const cli = resources.use(await createBundledCli());
    home = cli.dir;
    const bin = path.join(home, 'bin');
    const findProgram = (name: string) => findOnPath(name, process.env)[0];
    const programs = {
      colonnade: `${process.execPath} ${home}/colonnade.cjs`,
      ssh: `${findProgram('ssh')} ${ssh.join(' ')}`,
      // The hosts have no SFTP server.
      scp: `${findProgram('scp')} -O ${ssh.join(' ')}`,
    };
    context = {
      cwd: path.join(home, 'colonnade'),
      env: { ...cli.env, PATH: `${bin}:${cli.env.PATH}` },
      timeoutMs: COMMAND_TIMEOUT_MS,
    };
    await Promise.all([mkdir(bin), mkdir(context.cwd)]);
    for (const [name, command] of Object.entries(programs))
      await writeFile(path.join(bin, name), `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
    const receiver = await startReceiver(gateway);
    placeholders = {
      'a.example': host.address,
      'salt.example': master.address,
      'https://storage.example': await startStorage(gateway),
      'https://chat.example': receiver,
      'https://watchdog.example': receiver,
    };
    await startSaltOnHost(master, ssh, SALT_FILES);
    await master.sh('chown salt /srv/pillar/db.sls; chmod 600 /srv/pillar/db.sls');
    await waitForPillar(PILLAR).catch(async (error) => {
      assert.fail(`${error}\n${await master.sh('journalctl --no-pager -n 50')}`);
    });
  });
  after(() => resources.disposeAsync());

  test('the page has as many commands and files as it says', () => {
    const blocks = [...page.matchAll(/^```sh\n(.*?)^```$/gmsu)].map(([, block]) => block).join('');
    assert.match(page, /sixteen commands, three new files/u);
    assert.equal(blocks.match(/^[^#\n]/gmu)?.length, 16);
    assert.doesNotMatch(blocks, /[;|&]/u, 'each line is one command');
    assert.equal(pageFiles.length, 3);
  });

  test('every command succeeds, and doctor names only the risks that remain', async () => {
    await runPageExamples(PAGE, { ...context, adapt: runBlock });
    const report = await run('colonnade doctor');
    for (const risk of [/root key is a plain file/u, /bootstrap token/u, /metrics/u])
      assert.match(report, risk);
    assert.doesNotMatch(
      report,
      /^(?:WARN|advice: (?!The root key|The bootstrap|Salt's minion_data_cache))/mu,
    );
  });

  test('the minion has the same pillar, but the tree has no secret', async () => {
    const lookup = String(/(?<=^\+) +password: .*/mu.exec(page));
    assert.equal(await master.sh('grep -rh password /srv/pillar'), `${lookup}\n`);
    assert.equal(await master.sh("stat -c '%U %a' /srv/pillar/db.sls"), 'salt 600\n');
    await waitForPillar(PILLAR);
    assert.match(await applyStates(), /^Failed: +0$/mu);
    assert.equal(await master.sh('cat /etc/app.conf'), 'hunter2\n');
  });

  test('a backup has been sent', async () => {
    assert.match(String(await readdir(path.join(storage, 'colonnade'))), /^colonnade-\S+\.tar\.age$/u);
  });

  test("the team's token reaches only the team's minions", async () => {
    await run('colonnade minion set salt-east db-1');
    const asAnn = (line: string) => `export COLONNADE_TOKEN_FILE=ann/token; ${line}`;
    const minions = await run(asAnn('colonnade minion list'));
    assert.match(minions, /web-1/u);
    assert.doesNotMatch(minions, /db-1/u);
    for (const line of [
      'colonnade pillar create motd --master salt-east --minion db-1 --value Hello',
      'colonnade pillar create motd --base --value Hello',
      'colonnade pillar reveal colonnade_secret/db/password --collection salt-east.secrets',
      'colonnade token create other --role admin',
    ]) {
      const { code, output } = await attempt(asAnn(line));
      assert.notEqual(code, 0, line);
      assert.match(output, /needs the permission/u);
    }
    await run(asAnn('printf s3cret | colonnade pillar create api_key --minion web-1 --secret'));
    await waitForPillar({ ...PILLAR, api_key: 's3cret' });
  });

  test('the chat hears that notifications are on, and then of a stopped service', async () => {
    await waitFor('a heartbeat', () => heartbeatCount > 0, LONG_WAIT);
    assert.match(String(messages[0]), /notifications are on/u);
    assert.equal(messages.length, 1, `following the page raised an alarm: ${messages}`);
    await host.sh('systemctl stop colonnade-audit-sink');
    const hasHeard = async () => {
      await host.sh('systemctl start colonnade-notify');
      return messages.some((message) => message.includes('audit-sink does not answer'));
    };
    await waitFor('the alarm', hasHeard, LONG_WAIT);
  });

  test('without the host, Salt runs no state', async () => {
    await host.destroy();
    await rm(context.cwd, { recursive: true });
    assert.match(await applyStates(), /COLONNADE_(?!PILLAR)/u);
    await master.sh('[ ! -e /etc/app.conf ]');
  });

  test('one command restores the host and the folder, and the untouched master gets its secret', async () => {
    const readMasterPid = () => master.sh('systemctl show -p MainPID salt-master');
    const pid = await readMasterPid();
    await Promise.all([host.boot(), mkdir(context.cwd)]);
    const backup = String((await readdir(path.join(storage, 'colonnade'))).sort().at(-1));
    await copyFile(path.join(storage, 'colonnade', backup), path.join(home, backup));
    const restore = String(/^colonnade backup restore .*/mu.exec(page));
    await run(restore.replace('colonnade-TIME.tar.age', backup));
    // The team's secret is newer than the backup.
    await waitForPillar(PILLAR);
    await applyStates();
    assert.equal(await master.sh('cat /etc/app.conf'), 'hunter2\n');
    assert.equal(await readMasterPid(), pid);
    assert.equal(await run('colonnade deploy apply --dry-run 2>/dev/null'), '');
    heartbeatCount = 0;
    await waitFor('a heartbeat from the new host', () => heartbeatCount > 0, LONG_WAIT);
  });
});
