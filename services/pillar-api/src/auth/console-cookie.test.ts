import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readConsoleCookie } from './console-cookie.ts';

const HOST = 'pillars.example:8443';

function readToken(method: string, overrides: Record<string, string> = {}) {
  const headers = {
    'colonnade-console': `https://${HOST}`,
    cookie: '__Host-colonnade8443=ours',
    ...overrides,
  };
  return readConsoleCookie({ method, host: HOST, headers }, undefined)?.token;
}

test('only GET and HEAD may omit Origin, and even they may not name another', () => {
  for (const method of ['GET', 'HEAD']) {
    assert.equal(readToken(method), 'ours');
    assert.throws(() => readToken(method, { origin: 'https://other.example' }), { code: 'unauthorized' });
  }
  for (const method of ['POST', 'PUT', 'PATCH', 'DELETE'])
    assert.throws(() => readToken(method), { code: 'unauthorized' });
});

test('refuses a page on another port, or without an origin', () => {
  for (const page of ['https://pillars.example', 'null'])
    assert.throws(() => readToken('GET', { 'colonnade-console': page }), { code: 'unauthorized' });
});

test("ignores another port's cookie, and one that another host could have set", () => {
  const cookie = '__Host-colonnade=other; colonnade8443=other; x__Host-colonnade8443=other';
  assert.equal(readToken('GET', { cookie }), undefined);
  assert.equal(readToken('GET', { cookie: `${cookie}; __Host-colonnade8443=ours` }), 'ours');
});
