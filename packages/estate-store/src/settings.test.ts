import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { readConfig } from '@colonnade/service-kit';
import { getEstateLocation, storeSettings, withStoreUrl } from './settings.ts';

const read = (env: Record<string, string>) => readConfig(storeSettings, withStoreUrl(env));

test('accepts a SQLite file as a path or a URL, even with special characters in its name', () => {
  for (const path of ['/a/estate.db', '/a b/é%41?#.db']) {
    assert.deepEqual(getEstateLocation(read({ STORE_PATH: path })), { kind: 'sqlite', path });
  }
  assert.deepEqual(getEstateLocation(read({ STORE_URL: 'sqlite:///a/b.db' })), {
    kind: 'sqlite',
    path: '/a/b.db',
  });
  assert.deepEqual(getEstateLocation(read({ STORE_URL: 'sqlite:///b', STORE_PATH: '/a' })), {
    kind: 'sqlite',
    path: '/b',
  });
});

test('accepts MongoDB hosts and a database in the URL, with the user and TLS in separate settings', () => {
  const env = {
    STORE_URL: 'mongodb://a:1,b:2/colonnade?replicaSet=rs0',
    STORE_USER: 'api',
    STORE_PASSWORD: 'hidden',
  };
  const config = read({ ...env, STORE_CA_FILE: '/ca.pem' });
  assert.ok(!inspect(config).includes('hidden'));
  assert.deepEqual(getEstateLocation(config), {
    kind: 'mongodb',
    url: 'mongodb://a:1,b:2/?replicaSet=rs0',
    database: 'colonnade',
    user: 'api',
    password: 'hidden',
    authDatabase: undefined,
    tls: { caFile: '/ca.pem', certificateKeyFile: undefined },
  });
  const bare = getEstateLocation(read({ STORE_URL: 'mongodb+srv://h/db' }));
  assert.ok(bare.kind === 'mongodb' && bare.url === 'mongodb+srv://h/' && !('tls' in bare));
});

test('rejects any other value without quoting it', () => {
  const invalidUrls = [
    '/a',
    'sqlite://a',
    'sqlite:relative.db',
    'sqlite://host/a',
    'sqlite:///',
    'mongodb://h',
    'mongodb://h/',
    'redis://hidden/x',
  ];
  for (const STORE_URL of invalidUrls) {
    assert.throws(
      () => read({ STORE_URL }),
      (error: Error) => !error.message.includes('hidden'),
      STORE_URL,
    );
  }
  assert.throws(() => read({}), /STORE_URL: is missing; set it .*STORE_PATH/u);
});
