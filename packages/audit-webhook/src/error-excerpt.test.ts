import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildErrorExcerpt } from './error-excerpt.ts';

const TOKEN = 'f3a9c1d2-7b64-4e08-9a55-0c1de2b7a6f4';
const url = new URL('https://siem.example/audit');

test('an excerpt is one short line without control characters', () => {
  assert.equal(buildErrorExcerpt('no such\r\n\u001b table\n', { url }, undefined), 'no such table');
  assert.equal(buildErrorExcerpt('x'.repeat(999), { url }, undefined), `${'x'.repeat(300)}…`);
});

test('a token is hidden, even if the server or the excerpt cuts it short', () => {
  const build = (body: string) => buildErrorExcerpt(body, { url }, `Bearer ${TOKEN}`);
  assert.equal(build(`bad header: Bearer ${TOKEN}.`), 'bad header: Bearer [hidden].');
  assert.equal(build(`bad token ${TOKEN.slice(0, 12)}...`), 'bad token [hidden]...');
  assert.equal(build(`${'x'.repeat(297)}${TOKEN}`), `${'x'.repeat(297)}[hidden]…`);
});

test('a password is hidden, whether it is encoded or not', () => {
  const basic = btoa('ann:p"w 1');
  assert.equal(
    buildErrorExcerpt(`ann: ${basic}, p"w 1, p\\"w 1, p%22w%201`, { url }, `Basic ${basic}`),
    'ann: [hidden], [hidden], [hidden], [hidden]',
  );
});

test("credentials in the webhook's or the proxy's URL are hidden, but a query is not", () => {
  const target = {
    url: new URL(`https://ann:one1@siem.example/in/${TOKEN}?password=two2&query=INSERT INTO audit_records`),
    proxyUrl: 'http://bob:three3@proxy.example',
  };
  assert.equal(
    buildErrorExcerpt(`one1 /in/${TOKEN} two2 three3 no table audit_records`, target, undefined),
    '[hidden] /in/[hidden] [hidden] [hidden] no table audit_records',
  );
});
