import assert from 'node:assert/strict';
import { utimes, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { tempDir } from '../../../test/support/temp.ts';
import { inProcess } from './in-process.ts';
import { type ApiWorld, startWorld } from './support.ts';

const owned = new AsyncDisposableStack();
let world: ApiWorld;
let codeFile: string;

before(async () => {
  codeFile = path.join(owned.use(await tempDir('console')).path, 'code');
  world = owned.use(await startWorld({ start: inProcess, env: { CONSOLE_CODE_FILE: codeFile } }));
});
after(() => owned.disposeAsync());

const ask = (name: string, init?: RequestInit) => fetch(`${world.api.url}/console${name}`, init);

test('the console is served without a token, with a strict policy and its licenses, and within its size budget', async () => {
  const page = await ask('');
  assert.match(await page.text(), /src="main.js"/u);
  assert.match(
    page.headers.get('content-security-policy') ?? '',
    /^default-src 'none';(?!.*unsafe).*trusted-types 'none'$/u,
  );
  assert.equal(
    (await ask('/', { headers: { 'if-none-match': page.headers.get('etag') ?? '' } })).status,
    304,
  );
  const sizeOf = async (name: string) => {
    const answer = await ask(`/${name}`);
    await answer.bytes();
    assert.equal(answer.status, 200, name);
    return Number(answer.headers.get('content-length'));
  };
  assert.ok((await sizeOf('main.js')) < 60_000);
  const fonts = (await (await ask('/style.css')).text()).match(/[\w-]+\.woff2/gu) ?? [];
  assert.ok((await Promise.all(fonts.map(sizeOf))).reduce((sum, size) => sum + size) < 50_000);
  assert.match(await (await ask('/licences.txt')).text(), /SIL Open Font License/u);
  assert.equal((await ask('/main.tsx')).status, 404);
});

test('the sign-in code works once, for an hour, and not through a proxy', async () => {
  const signIn = (code: string, headers = {}) =>
    ask('/sign-in', { method: 'POST', headers: { authorization: `Bearer ${code}`, ...headers } });
  await writeFile(codeFile, 'right\n', { mode: 0o600 });
  assert.equal((await signIn('wrong')).status, 401);
  assert.equal((await signIn('right', { 'x-forwarded-for': '192.0.2.1' })).status, 401);
  const answers = await Promise.all([signIn('right'), signIn('right')]);
  assert.deepEqual(answers.map(({ status }) => status).sort(), [200, 401]);
  assert.deepEqual(await answers.find(({ ok }) => ok)?.json(), { token: world.adminToken });
  await writeFile(codeFile, 'old\n', { mode: 0o600 });
  await utimes(codeFile, new Date(), new Date(Date.now() - 3_601_000));
  assert.equal((await signIn('old')).status, 401);
});
