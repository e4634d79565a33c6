import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmod, mkdir, readdir, readFile, rename, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import net from 'node:net';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import {
  createBundledCli,
  getStackEnv,
  type TestCli,
  writePrivateFile,
} from '@colonnade/test-support/cli/harness';
import { findFreePort } from '@colonnade/test-support/free-port';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';

const root = { tgt_type: 'root' };

/** Starts a TCP proxy whose connections the test can break. */
async function startBreakableProxy(port: number) {
  const sockets = new Set<net.Socket>();
  const server = net.createServer((client) => {
    const upstream = net.connect(port, '127.0.0.1');
    for (const [socket, peer] of [
      [client, upstream],
      [upstream, client],
    ] as const) {
      sockets.add(socket);
      socket.on('error', () => {}).on('close', () => sockets.delete(socket) && peer.destroy());
      socket.pipe(peer);
    }
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const close = () => {
    for (const socket of sockets) socket.destroy();
  };
  return {
    port: (server.address() as net.AddressInfo).port,
    close,
    async [Symbol.asyncDispose]() {
      close();
      server.close();
    },
  };
}

describe('guarantees of every command', () => {
  const resources = new AsyncDisposableStack();
  let stack: TestStack;
  let cli: TestCli;
  /** The port of a server that resets every connection. */
  let port: number;
  before(async () => {
    const broken = resources.use(net.createServer((socket) => socket.resetAndDestroy()));
    await new Promise<void>((resolve) => broken.listen(0, '127.0.0.1', resolve));
    ({ port } = broken.address() as net.AddressInfo);
    stack = resources.use(await startTestStack());
    cli = resources.use(await createBundledCli(getStackEnv(stack)));
  });
  after(() => resources.disposeAsync());

  test('exit codes identify the kind of failure', async () => {
    const viewer = await cli.pipe(['token', 'create', 'vic', '--role', 'viewer', '--save', 'vic', '--json']);
    assert.equal(viewer.code, 0, viewer.stderr);
    const asViewer = { COLONNADE_TOKEN_FILE: path.join(cli.dir, 'vic', 'token') };
    await createEstateWriter(stack.api).pillar(root, 'there', 1n);
    const cases: [number, string[], Record<string, string>?][] = [
      [2, ['pillar', 'get']],
      [2, ['pillar', 'list', '--nonsense']],
      [2, ['pillar', 'create', 's', '--root', '--secret', '--value', '"x"']],
      [2, ['pillar', 'delete', 'there', '--root']],
      [3, ['pillar', 'get', 'nobody', '--root']],
      [3, ['collection', 'get', 'nowhere']],
      [4, ['pillar', 'set', 'there', '--root', '--value', '2'], asViewer],
      [4, ['pillar', 'list'], { COLONNADE_TOKEN_FILE: '', COLONNADE_TOKEN: 'col_00_wrong' }],
      [5, ['pillar', 'create', 'there', '--root', '--value', '1']],
      [5, ['pillar', 'set', 'there', '--root', '--value', '2', '--if-match', '"x.y.1"']],
      [6, ['pillar', 'list'], { COLONNADE_URL: `http://127.0.0.1:${port}` }],
      [6, ['status'], { COLONNADE_NATS_URL: `nats://127.0.0.1:${port}` }],
      [7, ['pillar', 'create', 'x', '--root', '--value', '1e999']],
      [7, ['pillar', 'create', 'a:b', '--root', '--value', '{"x":', '--as', 'json']],
    ];
    const provenByProcess = new Set<number>();
    for (const [code, args, env = {}] of cases) {
      const result = await (provenByProcess.has(code) ? cli.pipe : cli.spawn)(args, { env });
      provenByProcess.add(code);
      assert.equal(result.code, code, `${args.join(' ')}: ${result.stderr}`);
      assert.equal(result.stdout, '');
      assert.match(
        result.stderr,
        [3, 7].includes(code) ? /^colonnade: .+\n/u : /^colonnade: .+\n[\s\S]* {2}to do: .+/u,
      );
    }
  });

  test('status says when pillar-api cannot reach its store', async () => {
    const checks = [{ name: 'store', ok: false, reason: 'no primary' }];
    await using api = createServer((_, response) =>
      response.writeHead(503, { 'content-type': 'application/json' }).end(JSON.stringify({ checks })),
    );
    await new Promise<void>((resolve) => api.listen(0, '127.0.0.1', resolve));
    const env = { COLONNADE_URL: `http://127.0.0.1:${(api.address() as AddressInfo).port}` };
    const { code, stdout, stderr } = await cli.pipe(['status'], { env });
    assert.equal(code, 8);
    assert.match(stdout, /^AUDIT .* 1\/1$/mu);
    assert.match(stderr, /MongoDB has no majority: no primary/u);
  });

  test('status says when it cannot read /readyz', async () => {
    const proxy = createServer((_, response) => response.writeHead(502).end());
    await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
    const env = { COLONNADE_URL: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` };
    const refused = await cli.pipe(['status'], { env }).finally(() => proxy[Symbol.asyncDispose]());
    assert.match(refused.stderr, /were not checked: .* 502/u);
    const unreachableEnv = { COLONNADE_URL: `http://127.0.0.1:${await findFreePort()}` };
    const unreachableResult = await cli.pipe(['status', '--json'], { env: unreachableEnv });
    assert.match(unreachableResult.stdout, /were not checked: .*ECONNREFUSED/u);
    const noUrlResult = await cli.pipe(['status'], { env: { COLONNADE_URL: '' } });
    assert.match(noUrlResult.stderr, /were not checked/u);
    assert.deepEqual([refused.code, unreachableResult.code, noUrlResult.code], [8, 8, 0]);
  });

  test('errors name the missing option in the form that was used, and help marks required options', async () => {
    const target = ['--root', '--to-minion', 'web-1'];
    const moved = await cli.pipe(['pillar', 'move', 'there', ...target]);
    assert.match(moved.stderr, /no master has a minion web-1.*add --to-master/u);
    const noTargetResult = await cli.pipe(['pillar', 'move', 'there', '--root']);
    assert.match(noTargetResult.stderr, /--to-base, --to-collection ID, or --to-minion ID\n/u);
    const deletedHistory = await cli.pipe(['history', 'gone', '--root']);
    assert.match(deletedHistory.stderr, /base has no pillar "/u);
    for (const command of [
      ['minion', 'remove'],
      ['scope', 'restore'],
    ]) {
      const { stdout } = await cli.pipe([...command, '--help']);
      assert.match(stdout, /\(required\)/u, command.join(' '));
    }
    const list = await writePrivateFile(cli.dir, 'list.yaml', '[1]\n');
    const sendResult = await cli.pipe(['inventory', 'send', 'salt', 'web-1', '--file', list]);
    assert.equal(sendResult.code, 2, sendResult.stderr);
    const noNatsResult = await cli.pipe(['status'], { env: { COLONNADE_NATS_URL: '' } });
    assert.match(noNatsResult.stderr, /\.colonnade\/data\/cli\.env/u);
  });

  test("with --json, an error is the API's problem document", async () => {
    const { stdout, stderr } = await cli.pipe(['pillar', 'get', 'nobody', '--json']);
    assert.equal(stdout, '');
    const { code, status } = JSON.parse(stderr) as Record<string, unknown>;
    assert.deepEqual({ code, status }, { code: 'not_found', status: 404 });
  });

  test('data cannot control the terminal, and a pipe gets a secret byte for byte', async () => {
    const text = 'a\u001b]0;owned\u0007\u009b2J\u202eb\n';
    await createEstateWriter(stack.api).pillar(root, 'hostile', text);
    await createEstateWriter(stack.api).pillar(root, 'hostile_secret', text, true);
    const hostile = /\u0007|\u009b|\u001b\]|\u202e/u;
    for (const args of [
      ['pillar', 'list', '--root'],
      ['pillar', 'get', 'hostile', '--root'],
      ['pillar', 'reveal', 'hostile_secret', '--root'],
    ]) {
      assert.doesNotMatch((await cli.terminal(args)).output, hostile, args.join(' '));
    }
    assert.equal((await cli.spawn(['pillar', 'reveal', 'hostile_secret', '--root'])).stdout, text);
    const narrow = await cli.terminal(['pillar', 'list', '--root'], { columns: 90 });
    for (const line of narrow.output.split('\n'))
      assert.ok(line.replaceAll(/\u001b\[\d+m/gu, '').length <= 90, line);
  });

  test('a terminal says base where a pipe and CSV say root', async () => {
    const list = ['pillar', 'list', '--base'];
    assert.match((await cli.terminal(list)).output, /\bbase +there /u);
    assert.match((await cli.spawn(list)).stdout, / root +there /u);
    assert.match((await cli.terminal([...list, '--csv'])).output, /,root,there,/u);
  });

  test('NO_COLOR turns off bold text', async () => {
    assert.match((await cli.terminal(['token', 'list'])).output, /\u001b\[1m/u);
    assert.doesNotMatch(
      (await cli.terminal(['token', 'list'], { env: { NO_COLOR: '1' } })).output,
      /\u001b/u,
    );
  });

  test('refuses a profile that others can read, and never sends its token to another address', async () => {
    const home = path.join(cli.dir, 'profiles');
    const env = { XDG_CONFIG_HOME: home, COLONNADE_URL: '', COLONNADE_TOKEN_FILE: '' };
    const token = await readFile(path.join(stack.stack.dir, 'secrets', 'admin-token'), 'utf8');
    const login = await cli.spawn(['login', '--url', stack.stack.api.url], { env, stdin: token });
    assert.equal(login.code, 0, login.stderr);
    assert.equal((await cli.pipe(['collection', 'list'], { env })).code, 0);
    const otherUrlResult = await cli.pipe(['collection', 'list', '--url', `http://127.0.0.1:${port}`], {
      env,
    });
    assert.equal(otherUrlResult.code, 2);
    assert.match(otherUrlResult.stderr, /will not be sent to/u);
    const file = path.join(home, 'colonnade', 'profiles.json');
    await chmod(file, 0o640);
    const open = await cli.pipe(['collection', 'list'], { env });
    assert.equal(open.code, 2);
    assert.match(open.stderr, /mode 0640[\s\S]*chmod 600/u);
    const wrong = await cli.pipe(['login', '--url', stack.stack.api.url, '--profile', 'x'], {
      env: { ...env, XDG_CONFIG_HOME: path.join(cli.dir, 'other') },
      stdin: 'col_00_wrong',
    });
    assert.equal(wrong.code, 4);
    assert.deepEqual(await readdir(cli.dir).then((names) => names.filter((name) => name === 'other')), []);
  });

  test('a conflicting edit overwrites nothing, shows the other change, and keeps the edited text', async () => {
    const { pid } = await createEstateWriter(stack.api).pillar(root, 'edited', 'before');
    const editorScript = await writePrivateFile(cli.dir, 'other.sh', '');
    await writeFile(
      editorScript,
      `"${process.execPath}" "$1" pillar set edited --root --value '"theirs"' >/dev/null\nsed -i s/before/mine/ "$2"\n`,
    );
    const env = { EDITOR: `sh ${editorScript} ${path.join(cli.dir, 'colonnade.cjs')}`, TMPDIR: cli.dir };
    const result = await cli.terminal(['pillar', 'edit', pid], { env });
    assert.equal(result.code, 5, result.output);
    assert.match(result.output, /-before[\s\S]*\+theirs/u);
    const [, draftFile = ''] = /your edits are saved in (\S+)/u.exec(result.output) ?? [];
    assert.equal(await readFile(draftFile, 'utf8'), 'mine\n');
    assert.match((await cli.pipe(['pillar', 'get', pid, '--value-only'])).stdout, /"theirs"/u);
  });

  test('Ctrl-C exits with 130, at a prompt and while following the log', async () => {
    const prompt = await cli.terminal(['pillar', 'delete', 'there', '--root'], {
      keystrokes: [{ expect: 'Type "yes"', send: '\u0003' }],
    });
    assert.equal(prompt.code, 130, prompt.output);
    const tail = await cli.terminal(['audit', 'tail', '--lines', '1'], {
      keystrokes: [{ expect: 'Response|Request', send: '\u0003' }],
    });
    assert.equal(tail.code, 130, tail.output);
  });

  test('exits silently when the reader closes the pipe', async () => {
    const bundle = path.join(cli.dir, 'colonnade.cjs');
    for (const [args, code] of [
      ['completion bash --json', /^(?:0|141)\n$/u],
      // The reader closes the pipe before the second line is written.
      ['changes --since 0', /^141\n$/u],
    ] as const) {
      await createEstateWriter(stack.api).pillar(root, `gone_${args.length}`, 1n);
      const line = `"${process.execPath}" "${bundle}" ${args} | true; echo "\${PIPESTATUS[0]}"`;
      const { stdout, stderr } = await promisify(execFile)('bash', ['-c', line], { env: cli.env });
      assert.match(stdout, code);
      assert.equal(stderr, '');
    }
  });

  test('changes resumes after a broken connection, and stops when asked to', async () => {
    const write = createEstateWriter(stack.api);
    const api = new URL(stack.stack.api.url);
    await using proxy = await startBreakableProxy(Number(api.port));
    const bundle = path.join(cli.dir, 'colonnade.cjs');
    const env = { ...cli.env, COLONNADE_URL: `http://127.0.0.1:${proxy.port}` };
    const child = spawn(process.execPath, [bundle, 'changes', '--json'], { env });
    const changeEvents: { event: string; clock?: number; changed?: string[] }[] = [];
    let stderr = '';
    let text = '';
    child.stdout.on('data', (chunk) => {
      const lines = `${text}${chunk}`.split('\n');
      text = lines.pop() ?? '';
      changeEvents.push(...lines.map((line) => JSON.parse(line)));
    });
    child.stderr.on('data', (chunk) => {
      stderr += String(chunk);
    });
    await waitFor('the beginning', () => changeEvents.some(({ event }) => event === 'ready'), {
      limitMs: 30_000,
    });
    await write.pillar(root, 'seen_before', 1n);
    await waitFor('the first', () => changeEvents.some(({ changed }) => changed?.includes('scope:base')));
    proxy.close();
    await write.collection('meanwhile');
    await waitFor('the second', () => changeEvents.some(({ changed }) => changed?.includes('collections')), {
      limitMs: 30_000,
    });
    assert.match(stderr, /was interrupted; resuming after \S+\.\d+\n/u);
    assert.ok(!JSON.stringify(changeEvents).includes('reset'));
    child.kill('SIGINT');
    assert.deepEqual(await once(child, 'exit'), [130, null]);
    const terminalResult = await cli.terminal(['changes', '--since', '0'], {
      keystrokes: [{ expect: 'CLOCK +KIND[\\s\\S]*scope|all ', send: '\u0003' }],
    });
    assert.equal(terminalResult.code, 130, terminalResult.output);
    assert.equal((await cli.pipe(['changes', '--since', 'noon', '--once'])).code, 2);
    assert.equal(
      (await cli.pipe(['changes'], { env: { COLONNADE_URL: `http://127.0.0.1:${port}` } })).code,
      6,
    );
  });

  test('tail continues across a rotation without losing records', async () => {
    const dir = path.join(cli.dir, 'log');
    await mkdir(dir);
    const log = path.join(dir, 'audit.log');
    const event = (id: string) =>
      `${JSON.stringify({ kind: 'Event', apiVersion: 'audit.k8s.io/v1', level: 'Metadata', auditID: id, stage: 'ResponseComplete', verb: 'get', stageTimestamp: '2026-01-31T12:00:00.000000Z' })}\n`;
    await writeFile(log, event('e1') + event('e2'));
    const bundle = path.join(cli.dir, 'colonnade.cjs');
    const child = spawn(process.execPath, [bundle, 'audit', 'tail', '--log', log, '--lines', '1'], {
      env: cli.env,
    });
    let stdout = '';
    child.stdout.on('data', (chunk) => {
      stdout += String(chunk);
    });
    await waitFor('the last line', () => stdout.includes('e2'), { limitMs: 30_000 });
    await writeFile(log, event('e3'), { flag: 'a' });
    await rename(log, path.join(dir, 'audit-2026-01-31T12-00-00.000.log'));
    await writeFile(log, event('e4'));
    await waitFor('the line after the rotation', () => stdout.includes('e4'), { limitMs: 30_000 });
    child.kill('SIGINT');
    const [code] = (await once(child, 'exit')) as [number];
    assert.equal(code, 130);
    assert.deepEqual(stdout.match(/e\d$/gmu), ['e2', 'e3', 'e4']);
  });
});
