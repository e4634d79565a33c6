import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { MongoClient } from 'mongodb';
import { buildClientOptions } from './options.ts';

const baseOptions = { url: 'mongodb://a:1,b:2/?replicaSet=rs0', database: 'colonnade' };

test('writes are durable on a majority, and every wait has a timeout', () => {
  const options = buildClientOptions(baseOptions);
  assert.deepEqual(options.writeConcern, { w: 'majority', journal: true, wtimeoutMS: 5000 });
  assert.deepEqual(options.readConcern, { level: 'majority' });
  assert.equal(options.readPreference, 'primary');
  assert.equal(options.maxPoolSize, 50);
  for (const name of [
    'serverSelectionTimeoutMS',
    'connectTimeoutMS',
    'socketTimeoutMS',
    'waitQueueTimeoutMS',
  ])
    assert.ok(Number((options as Record<string, unknown>)[name]) > 0, name);
});

test('passes on the user and password, and enables TLS', () => {
  const tls = { caFile: '/ca.pem', certificateKeyFile: '/me.pem' };
  const options = buildClientOptions({ ...baseOptions, user: 'u', password: 'p', tls });
  assert.deepEqual(options.auth, { username: 'u', password: 'p' });
  assert.equal(options.authSource, 'admin');
  assert.equal(options.tls, true);
});

test('rejects a URL that weakens a guarantee or contains a password, without quoting it', () => {
  const invalidUrls = [
    'mongodb://h/?w=1',
    'mongodb://h/?journal=false',
    'mongodb://h/?readPreference=secondary',
    'mongodb://h/?tlsInsecure=true',
    'mongodb://h/?tlsAllowInvalidCertificates=true',
    'mongodb://h/?retryWrites=false',
    'mongodb://me:hidden@h/',
    'mongodb://me@h/',
    'http://h/',
    'mongodb://',
  ];
  for (const url of invalidUrls) {
    assert.throws(
      () => buildClientOptions({ ...baseOptions, url }),
      (error) => {
        assert.ok(error instanceof ColonnadeError && error.code === 'misconfigured', url);
        assert.doesNotMatch(error.message, /hidden/u);
        return true;
      },
    );
  }
  for (const url of ['mongodb://h', 'mongodb+srv://h/db?tls=true&authSource=admin', baseOptions.url]) {
    assert.ok(buildClientOptions({ ...baseOptions, url }));
  }
  for (const database of ['', 'a b', 'a.b', '$x', 'x'.repeat(64)]) {
    assert.throws(
      () => buildClientOptions({ ...baseOptions, database }),
      { code: 'misconfigured' },
      database,
    );
  }
});

test("passes the URL's authSource to the driver, and allows options that match the enforced values", () => {
  const url = 'mongodb://h/?authSource=colonnade&retryWrites=true&w=majority&ssl=true';
  const resolveOptions = (overrides: object) =>
    new MongoClient(url, buildClientOptions({ ...baseOptions, url, user: 'u', password: 'p', ...overrides }))
      .options;
  const { credentials, tls, writeConcern } = resolveOptions({});
  assert.deepEqual(
    [credentials?.source, tls, writeConcern.w, writeConcern.journal],
    ['colonnade', true, 'majority', true],
  );
  assert.equal(resolveOptions({ authDatabase: 'other' }).credentials?.source, 'other');
});
