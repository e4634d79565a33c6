import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { OPERATIONS } from '@colonnade/contracts';
import { sendPlain, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { ensureVenv } from '@colonnade/test-support/python';
import { enrollMaster, provisionSharedFiles } from '@colonnade/test-support/shared-files';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';

/** Pinned, because other versions generate different requests. */
const SCHEMATHESIS = 'schemathesis==4.32.5';
const SEED = '4';
/** Runs are limited by count rather than time, so a slow host sends as many requests as a fast one. */
const SHALLOW = ['--phases', 'examples,fuzzing', '--max-examples', '2'];
/**
 * The admin and the identities get more requests than other callers, because their requests pass the permission check.
 */
const DEEP = ['--phases', 'examples,coverage,fuzzing', '--max-examples', '6'];
const MIN_ADMITTED = 3000;
const TEST_OPTIONS = { timeout: 900_000 };

/**
 * The checks applied to every response. These are omitted: `positive_data_acceptance` (a schema cannot say whether a
 * collection exists), `ensure_resource_availability` and `use_after_free` (other requests in the run delete what one
 * created), and `allow_header_conformance` (`/pillars/list` also matches `/pillars/{pid}`, and accepts its methods).
 */
const CHECKS = [
  'not_a_server_error',
  'status_code_conformance',
  'content_type_conformance',
  'response_headers_conformance',
  'response_schema_conformance',
  'negative_data_rejection',
  'unsupported_method',
  'ignored_auth',
];
/** The default list lacks 413, which is also a rejection. */
const REJECTION_CONFIG = `[checks.negative_data_rejection]
expected-statuses = [400, 401, 403, 404, 405, 406, 409, 413, 415, 422, 428, 429, "5xx"]
`;
/** Hooks that generate and parse bodies that are streams of records. */
const HOOKS = path.join(import.meta.dirname, 'schemathesis_hooks.py');

const formatAuthConfig = (token: unknown) => `headers = { Authorization = "Bearer ${token}" }\n`;

describe('requests that schemathesis generates from the document', { timeout: 1_800_000 }, () => {
  const resources = new AsyncDisposableStack();
  let stack: TestStack;
  let python: string;
  const toStackPath = (name: string) => path.join(stack.stack.dir, name);

  async function create(
    url: string,
    body: Record<string, unknown>,
    token: unknown = stack.stack.secrets.adminToken,
  ) {
    const response = await sendPlain(stack.api, 'POST', url, body, { authorization: `Bearer ${token}` });
    assert.ok(response.status < 300, JSON.stringify(toPlainBody(response)));
    return toPlainBody(response);
  }

  before(async () => {
    python = await ensureVenv('schemathesis', [SCHEMATHESIS]);
    // WEBHOOK_ORIGINS must stay unset: then pillar-api refuses every made-up webhook, and calls no other host.
    stack = resources.use(await startTestStack({ env: { DENIALS_PER_MINUTE: '1000000' }, exchangePort: 0 }));
    await provisionSharedFiles(stack, 64);
    // Create the records that the document's examples refer to.
    await create('/collections', { id: 'web', name: 'Web' });
    await create('/masters', { id: 'salt-west' });
    await create('/services', {
      id: 'shop',
      types: [{ type: 'order.placed' }],
      subscription: { events: ['pillar.*'] },
    });
    await createEstateWriter(stack.api).minion('salt-west', 'web-1.example', ['web']);
  });
  after(() => resources.disposeAsync());

  async function fuzz(credentials: string, extraArgs: readonly string[], tokenId = ''): Promise<void> {
    // Pass credentials in a file with mode 0600, because everyone on the host can see arguments.
    await writeFile(toStackPath('fuzz.toml'), credentials + REJECTION_CONFIG, { mode: 0o600 });
    const args = [
      '-m',
      'schemathesis.cli',
      '--config-file',
      'fuzz.toml',
      'run',
      `${stack.stack.api.url}/openapi.json`,
      '--checks',
      CHECKS.join(','),
      '--seed',
      SEED,
      '--no-shrink',
      '--warnings',
      'off',
      // Its threads share Python's parser, which is not thread-safe in 3.11.
      '--workers',
      '1',
      '--generation-database',
      ':memory:',
      '--suppress-health-check',
      'all',
    ];
    const env = {
      ...process.env,
      SCHEMATHESIS_HOOKS: HOOKS,
      ANSWERS_FILE: toStackPath('answers'),
      TOKEN_ID: tokenId,
    };
    const options = { cwd: stack.stack.dir, env, timeout: TEST_OPTIONS.timeout, maxBuffer: 64 * 1024 * 1024 };
    // The test runner kills a file that prints nothing for minutes.
    using _progress = setInterval(() => console.error('schemathesis is still running'), 60_000);
    await promisify(execFile)(python, [...args, ...extraArgs], options).catch(({ stdout, stderr }) =>
      assert.fail(`${stdout}${stderr}`.slice(-20_000)),
    );
  }

  test('masters and services get only documented responses', TEST_OPTIONS, async () => {
    const enroll = async () => (await create('/services/shop/enrolments', {})).token;
    const service = await create(
      '/identity/enrol',
      { secret: randomBytes(32).toString('base64url') },
      await enroll(),
    );
    const identity = await enrollMaster(stack, 'salt-west');
    const tokensByPath = {
      '^/identity/pillars': (await create('/identity/renew', { minion: 'web-1.example' }, identity)).token,
      '^/events': service.token,
      '^/identity/token': service.key,
      '^/identity/enrol': await enroll(),
    };
    const credentials = Object.entries(tokensByPath).map(
      ([paths, token]) => `[[operations]]\ninclude-path-regex = "${paths}"\n${formatAuthConfig(token)}`,
    );
    await fuzz(formatAuthConfig(identity) + credentials.join(''), [
      ...DEEP,
      '--include-path-regex',
      '^/(identity|events|shared-files)',
    ]);
  });

  // The admin comes last, because it deletes tokens and bars keys.
  for (const [description, rights, depth] of [
    ['a reader of secrets', { roles: ['viewer', 'secret-reader'] }, SHALLOW],
    ['an editor of one collection', { scoped_roles: [{ role: 'editor', collections: ['web'] }] }, SHALLOW],
    ['an admin', { roles: ['admin'] }, DEEP],
  ] as const) {
    test(`${description} gets only documented responses`, TEST_OPTIONS, async () => {
      const { token, id } = await create('/tokens', { sub: 'schema', ...rights });
      await fuzz(formatAuthConfig(token), depth, String(id));
    });
  }

  test(`${MIN_ADMITTED} requests passed the permission check, and they cover all operations`, async (t) => {
    const responses = (await readFile(toStackPath('answers'), 'utf8')).trimEnd().split('\n');
    const admitted = responses.filter((line) => !/^40[135] /u.test(line));
    t.diagnostic(
      `${responses.length} requests, ${admitted.length} admitted, ${OPERATIONS.length} operations`,
    );
    const reached = new Set(admitted.map((line) => line.slice(4).replaceAll(/\{(\w+)\}/gu, ':$1')));
    assert.deepEqual(
      OPERATIONS.map(({ name }) => name).filter((name) => !reached.has(name)),
      [],
    );
    assert.ok(admitted.length >= MIN_ADMITTED, `only ${admitted.length}`);
    assert.equal((await fetch(new URL('/readyz', stack.stack.api.url))).status, 200);
  });
});
