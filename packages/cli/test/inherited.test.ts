import assert from 'node:assert/strict';
import { once } from 'node:events';
import { appendFileSync, mkdtempDisposableSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type TestContext, test } from 'node:test';
import { runInProcess } from '@colonnade/test-support/cli/in-process';

const collection = (id: string) => ({ kind: 'collection', id, name: id });

/** Pulls a team's repository from a fake server. Changes to `inherited` reach the next pull. */
async function pullTeamFolder(t: TestContext) {
  const inherited: object[] = [collection('linux'), collection('monitoring')];
  const server = http.createServer(({ url = '' }, response) => {
    response.setHeader('content-type', 'application/json');
    if (url.includes('/repositories/'))
      return void response.end(JSON.stringify({ team: 'web', owns: [], applied: null }));
    const records = url.includes('inherited=true') ? inherited : [collection('web')];
    const head = { kind: 'head', format: 'colonnade-files/1', seen: 1, records: records.length };
    response.end([head, ...records].map((record) => `${JSON.stringify(record)}\n`).join(''));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server[Symbol.asyncDispose]());
  const dir = mkdtempDisposableSync(path.join(tmpdir(), 'inherited-'));
  t.after(() => dir.remove());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const run = async (args: string[], expected: number) => {
    const env = { COLONNADE_URL: url, COLONNADE_TOKEN: 'x' };
    const { code, stdout, stderr } = await runInProcess(args, { env, cwd: dir.path });
    assert.equal(code, expected, `${stdout}${stderr}`);
    return `${stdout}${stderr}`;
  };
  const pull = (expected = 0) => run(['pull', 'estate', '--repository', 'web'], expected);
  await pull();
  return {
    inherited,
    pull,
    render: (expected = 0) => run(['render', 'estate', '--out', 'pillar', '--minion', 'web-1'], expected),
    at: (file: string) => path.join(dir.path, 'estate', file),
  };
}

const toWindowsText = (text: string) => `\ufeff${text.replaceAll('\n', '\r\n')}`;

test('render refuses a folder that lacks one inherited file, until the next pull', async (t) => {
  const { pull, render, at } = await pullTeamFolder(t);
  for (const convert of [String, toWindowsText]) {
    writeFileSync(at('PARTIAL.md'), convert(readFileSync(at('PARTIAL.md'), 'utf8')));
    await render();
    assert.match(await pull(), /files match/u);
    rmSync(at('inherited/collections/linux.yaml'));
    assert.match(await render(2), /lacks inherited\/collections\/linux\.yaml, .*colonnade pull/u);
    await pull();
    await render();
  }
});

test('a pull keeps up with what the team inherits', async (t) => {
  const { inherited, pull, render, at } = await pullTeamFolder(t);
  inherited.splice(0, 1, collection('debian'));
  await pull();
  await render();
  rmSync(at('inherited/collections/debian.yaml'));
  assert.match(await render(2), /lacks inherited\/collections\/debian\.yaml,/u);
  rmSync(at('inherited'), { recursive: true });
  assert.match(await render(2), /lacks inherited\/,/u);
});

test('a PARTIAL.md without a list still works, and gets one from the next pull', async (t) => {
  const { pull, render, at } = await pullTeamFolder(t);
  const text = '`colonnade render` also needs inherited/.\n';
  for (const variant of [text, toWindowsText(text)]) {
    writeFileSync(at('PARTIAL.md'), variant);
    await render();
  }
  assert.match(await pull(), /wrote.*PARTIAL\.md/u);
});

test('a pull refuses a private key or the password in a URL under any key, unless its path is listed', async (t) => {
  const { inherited, pull, at } = await pullTeamFolder(t);
  const form = { url: 'postgres://app:S3cret@db/x', pem: '-----BEGIN PRIVATE KEY-----\nS3cret', host: 'db' };
  inherited.push({
    kind: 'pillar',
    scope: { kind: 'collection', id: 'linux' },
    name: 'db',
    form,
    hidden: false,
  });
  const refusal = await pull(7);
  assert.match(refusal, /"db:pem"\n.*"db:url"\nNothing was written/su);
  assert.doesNotMatch(refusal + readFileSync(at('inherited/collections/linux.yaml'), 'utf8'), /S3cret/u);
  appendFileSync(at('estate.yaml'), 'not_secret: [db:pem, db:url]\n');
  assert.match(await pull(), /wrote .*linux\.yaml/u);
});
