import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { test } from 'node:test';
import { startJanitor } from '@colonnade/test-support/janitor';
import { skipWithoutNodes, startNetwork } from '@colonnade/test-support/kube-nodes/network';
import { waitFor } from '@colonnade/test-support/wait-for';
import { buildTestSource, createFixtureTree } from './fixture-tree.ts';

const FILE = 'test/hosts.test.ts';
/** Starts a host with a process of its own, reports both, and never ends. */
const STARTS_HOST = buildTestSource(`
  const { startNetwork } = await import(${JSON.stringify(import.meta.resolve('../support/kube-nodes/network.ts'))});
  const name = (await startNetwork(1)).namespace(1);
  const host = ['netns', 'exec', name, 'sh', '-c', 'echo $0 $$ >host; exec sleep 300', name];
  (await import('node:child_process')).spawn('ip', host, { detached: true, stdio: 'ignore' });
  await new Promise(() => {});`);

for (const signal of ['SIGINT', 'SIGKILL'] as const) {
  test(`a run that gets ${signal} leaves no namespace, link or process behind`, {
    skip: skipWithoutNodes(),
  }, async () => {
    await using tree = await createFixtureTree({ [FILE]: STARTS_HOST });
    const { child, result } = tree.start([]);
    using _stopped = child;
    const readHost = async () =>
      /^cn(\w+)-1 (\d+)\n/u.exec(await readFile(path.join(tree.root, 'host'), 'utf8'));
    const [, tag, pid] = await waitFor('the host', readHost, { limitMs: 120_000 });
    const traces = [
      `/run/netns/cn${tag}-1`,
      `/sys/class/net/cb${tag}`,
      `/sys/class/net/cv${tag}1`,
      `/proc/${pid}/cwd`,
    ];
    assert.deepEqual(traces.filter(existsSync), traces);

    child.kill(signal);
    // npm passes on a signal that the terminal has already sent.
    child.kill('SIGTERM');
    const { stdout } = await result;
    await waitFor('the cleanup', () => !traces.some(existsSync), { limitMs: 120_000 });
    if (signal === 'SIGKILL') return;
    assert.ok(stdout.includes(`interrupted: ${FILE}\n`), stdout);
    assert.match(stdout, /\n0 passed, 1 failed\n$/u);
  });
}

test('a network leaves an existing namespace of the same name alone', {
  skip: skipWithoutNodes(),
}, async () => {
  const earlier = await startNetwork(0);
  await earlier[Symbol.asyncDispose]();
  const name = earlier.namespace(1);
  await using janitor = startJanitor();
  execFileSync('ip', ['netns', 'add', name]);
  janitor.defer('ip', 'netns', 'del', name);
  await assert.rejects(startNetwork(1), /File exists/u);
  assert.ok(existsSync(`/run/netns/${name}`));
});
