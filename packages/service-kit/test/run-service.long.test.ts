import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';

const kit = fileURLToPath(new URL('../src/index.ts', import.meta.url));
const contracts = import.meta.resolve('@colonnade/contracts');

function spawnService(
  start: string,
  stdout: 'pipe' | number = 'pipe',
  env = {},
): { child: ChildProcess; output: () => string } {
  const program = `
    import { runService } from ${JSON.stringify(kit)};
    import { ColonnadeError } from ${JSON.stringify(contracts)};
    await runService({ name: 'test', start: ${start} });`;
  const child = spawn(process.execPath, ['--input-type=module-typescript', '-e', program], {
    stdio: ['ignore', stdout, 'pipe'],
    env: { ...process.env, ...env },
  });
  let text = '';
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (chunk) => {
      text += String(chunk);
    });
  return { child, output: () => text };
}

async function waitForExit(child: ChildProcess): Promise<number | null> {
  const [code, signal] = (await once(child, 'close')) as [number | null, string | null];
  assert.equal(signal, null);
  return code;
}

async function waitUntilReady(service: { child: ChildProcess; output: () => string }): Promise<void> {
  while (!service.output().includes('"msg":"ready"'))
    await once(service.child.stdout as NodeJS.ReadableStream, 'data');
}

describe('service lifecycle', () => {
  test('starts with COMPATIBILITY, and logs that it is gone', async () => {
    const start = 'async () => ({ async [Symbol.asyncDispose]() {} })';
    const service = spawnService(start, 'pipe', { COMPATIBILITY: '0.4' });
    const exit = waitForExit(service.child);
    await waitUntilReady(service);
    service.child.kill('SIGTERM');
    assert.equal(await exit, 0);
    assert.match(service.output(), /COMPATIBILITY is gone/u);
  });

  test('logs ready, then disposes of the service and exits 0 on SIGTERM', async () => {
    const service = spawnService(
      `async () => ({ announce: { url: 'http://x' }, async [Symbol.asyncDispose]() { console.log('DISPOSED'); } })`,
    );
    const exit = waitForExit(service.child);
    await waitUntilReady(service);
    service.child.kill('SIGTERM');
    assert.equal(await exit, 0);
    assert.match(service.output(), /"url":"http:\/\/x"/u);
    assert.match(service.output(), /DISPOSED/u);
  });

  test('logging to a full disk neither crashes the service nor blocks its exit', {
    skip: !existsSync('/dev/full'),
    timeout: 60_000,
  }, async (t) => {
    await using fullDevice = await open('/dev/full', 'w');
    const service = spawnService(
      `async () => {
        process.kill(process.pid, 'SIGTERM');
        return { async [Symbol.asyncDispose]() {} };
      }`,
      fullDevice.fd,
    );
    t.after(() => service.child.kill('SIGKILL'));
    assert.equal(await waitForExit(service.child), 0);
  });

  test('a configuration error exits 78 with a plain message', async () => {
    const service = spawnService(
      `async () => { throw new ColonnadeError('misconfigured', 'PORT: must be a port'); }`,
    );
    assert.equal(await waitForExit(service.child), 78);
    assert.match(service.output(), /^PORT: must be a port$/mu);
  });

  test('a service waits for a dependency, logs that once, and can be stopped while waiting', async () => {
    const throwUnavailable = `throw new ColonnadeError('bus_unavailable', 'NATS is away')`;
    const lateService = spawnService(
      `((tries) => async () => { if (++tries < 3) ${throwUnavailable}; return new AsyncDisposableStack(); })(0)`,
    );
    const stuckService = spawnService(`async () => { ${throwUnavailable}; }`);
    const exits = [waitForExit(lateService.child), waitForExit(stuckService.child)];
    await waitUntilReady(lateService);
    while (!stuckService.output().includes('NATS is away'))
      await once(stuckService.child.stdout as NodeJS.ReadableStream, 'data');
    for (const { child } of [lateService, stuckService]) child.kill('SIGTERM');
    assert.deepEqual(await Promise.all(exits), [0, 0]);
    assert.equal(lateService.output().match(/NATS is away/gu)?.length, 1);
  });

  test('a failed start and an unhandled rejection exit 1', async () => {
    assert.equal(await waitForExit(spawnService(`async () => { throw new Error('no'); }`).child), 1);
    const crashingService = spawnService(
      `async () => { setTimeout(() => void Promise.reject(new Error('later')), 10); return { async [Symbol.asyncDispose]() {} }; }`,
    );
    assert.equal(await waitForExit(crashingService.child), 1);
    assert.match(crashingService.output(), /unhandled rejection/u);
  });
});
