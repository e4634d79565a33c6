import assert from 'node:assert/strict';
import { utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { type ApiWorld, startApiWorld } from '@colonnade/test-support/pillar-api/harness';
import { tempDir } from '@colonnade/test-support/temp';
import { inProcess } from './in-process.ts';

const resources = new AsyncDisposableStack();
let world: ApiWorld;
let codeFile: string;

before(async () => {
  codeFile = path.join(resources.use(await tempDir('console')).path, 'code');
  world = resources.use(await startApiWorld({ start: inProcess, env: { CONSOLE_CODE_FILE: codeFile } }));
});
after(() => resources.disposeAsync());

const fetchConsole = (name: string, init?: RequestInit) => fetch(`${world.api.url}/console${name}`, init);

test('the console is served without a token, with a strict policy and its licenses, and within its size budget', async () => {
  const page = await fetchConsole('');
  assert.match(await page.text(), /src="main.js"/u);
  assert.match(
    page.headers.get('content-security-policy') ?? '',
    /^default-src 'none';(?!.*unsafe).*trusted-types 'none'$/u,
  );
  assert.equal(
    (await fetchConsole('/', { headers: { 'if-none-match': page.headers.get('etag') ?? '' } })).status,
    304,
  );
  const fetchSize = async (name: string) => {
    const response = await fetchConsole(`/${name}`);
    await response.bytes();
    assert.equal(response.status, 200, name);
    return Number(response.headers.get('content-length'));
  };
  assert.ok((await fetchSize('main.js')) < 60_000);
  const fonts = (await (await fetchConsole('/style.css')).text()).match(/[\w-]+\.woff2/gu) ?? [];
  assert.ok((await Promise.all(fonts.map(fetchSize))).reduce((sum, size) => sum + size) < 50_000);
  assert.match(await (await fetchConsole('/licences.txt')).text(), /SIL Open Font License/u);
  assert.equal((await fetchConsole('/main.tsx')).status, 404);
});

test('the sign-in code works once, for an hour, and not through a proxy', async () => {
  const signIn = (code: string, headers = {}) =>
    fetchConsole('/sign-in', { method: 'POST', headers: { authorization: `Bearer ${code}`, ...headers } });
  await writeFile(codeFile, 'right\n', { mode: 0o600 });
  assert.equal((await signIn('wrong')).status, 401);
  assert.equal((await signIn('right', { 'x-forwarded-for': '192.0.2.1' })).status, 401);
  const responses = await Promise.all([signIn('right'), signIn('right')]);
  assert.deepEqual(responses.map(({ status }) => status).sort(), [200, 401]);
  assert.deepEqual(await responses.find(({ ok }) => ok)?.json(), { token: world.adminToken });
  await writeFile(codeFile, 'old\n', { mode: 0o600 });
  await utimes(codeFile, new Date(), new Date(Date.now() - 3_601_000));
  assert.equal((await signIn('old')).status, 401);
});
