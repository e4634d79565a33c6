import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';

const kit = fileURLToPath(new URL('../src/index.ts', import.meta.url));
const contracts = import.meta.resolve('@colonnade/contracts');

function run(start: string, stdout: 'pipe' | number = 'pipe'): { child: ChildProcess; output: () => string } {
  const program = `
    import { runService } from ${JSON.stringify(kit)};
    import { ColonnadeError } from ${JSON.stringify(contracts)};
    await runService({ name: 'test', start: ${start} });`;
  const child = spawn(process.execPath, ['--input-type=module-typescript', '-e', program], {
    stdio: ['ignore', stdout, 'pipe'],
  });
  let text = '';
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (chunk) => {
      text += String(chunk);
    });
  return { child, output: () => text };
}

async function exitOf(child: ChildProcess): Promise<number | null> {
  const [code, signal] = (await once(child, 'close')) as [number | null, string | null];
  assert.equal(signal, null);
  return code;
}

async function untilReady(one: { child: ChildProcess; output: () => string }): Promise<void> {
  while (!one.output().includes('"msg":"ready"'))
    await once(one.child.stdout as NodeJS.ReadableStream, 'data');
}

describe('service lifecycle', () => {
  test('logs ready, then disposes of the service and exits 0 on SIGTERM', async () => {
    const one = run(
      `async () => ({ announce: { url: 'http://x' }, async [Symbol.asyncDispose]() { console.log('DISPOSED'); } })`,
    );
    const exit = exitOf(one.child);
    await untilReady(one);
    one.child.kill('SIGTERM');
    assert.equal(await exit, 0);
    assert.match(one.output(), /"url":"http:\/\/x"/u);
    assert.match(one.output(), /DISPOSED/u);
  });

  test('logging to a full disk neither crashes the service nor blocks its exit', {
    skip: !existsSync('/dev/full'),
    timeout: 60_000,
  }, async (t) => {
    await using full = await open('/dev/full', 'w');
    const one = run(
      `async () => {
        process.kill(process.pid, 'SIGTERM');
        return { async [Symbol.asyncDispose]() {} };
      }`,
      full.fd,
    );
    t.after(() => one.child.kill('SIGKILL'));
    assert.equal(await exitOf(one.child), 0);
  });

  test('a configuration error exits 78 with a plain message', async () => {
    const one = run(`async () => { throw new ColonnadeError('misconfigured', 'PORT: must be a port'); }`);
    assert.equal(await exitOf(one.child), 78);
    assert.match(one.output(), /^PORT: must be a port$/mu);
  });

  test('a service waits for a dependency, logs that once, and can be stopped while waiting', async () => {
    const away = `throw new ColonnadeError('bus_unavailable', 'NATS is away')`;
    const late = run(
      `((tries) => async () => { if (++tries < 3) ${away}; return new AsyncDisposableStack(); })(0)`,
    );
    const never = run(`async () => { ${away}; }`);
    const exits = [exitOf(late.child), exitOf(never.child)];
    await untilReady(late);
    while (!never.output().includes('NATS is away'))
      await once(never.child.stdout as NodeJS.ReadableStream, 'data');
    for (const { child } of [late, never]) child.kill('SIGTERM');
    assert.deepEqual(await Promise.all(exits), [0, 0]);
    assert.equal(late.output().match(/NATS is away/gu)?.length, 1);
  });

  test('a failed start and an unhandled rejection exit 1', async () => {
    assert.equal(await exitOf(run(`async () => { throw new Error('no'); }`).child), 1);
    const later = run(
      `async () => { setTimeout(() => void Promise.reject(new Error('later')), 10); return { async [Symbol.asyncDispose]() {} }; }`,
    );
    assert.equal(await exitOf(later.child), 1);
    assert.match(later.output(), /unhandled rejection/u);
  });
});
