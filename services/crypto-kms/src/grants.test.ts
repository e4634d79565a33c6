import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { mkdtemp, readdir, rm, utimes } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import {
  computeGrantRequestDigest,
  deriveGrantKey,
  GRANT_AUDIENCE,
  type GrantAction,
  kmsDeleteGrantKey,
} from '@colonnade/contracts';
import { createFolderState } from '@colonnade/keyring';
import { type JWTPayload, SignJWT } from 'jose';
import { openTokenRegistry, type RegisteredToken, type TokenRegistry } from './api-tokens.ts';
import { createGrantVerifier, type GrantVerifier } from './grants.ts';
import { openFolderUsedGrantTracker } from './spent-tokens.ts';
import type { RevealTarget } from './team-rights.ts';

const RESOURCE = 'minion:web1:minion_id:web1;master:m1:db';

let dir: string;
let tokenRegistry: TokenRegistry;
let grants: GrantVerifier;
let now = 1_800_000_000;

type Token = { id: string; key: Buffer; sub: string };
let alice: Token;
let admin: Token;
let temp: Token;

before(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'colonnade-grants-'));
  tokenRegistry = await openTokenRegistry(createFolderState(path.join(dir, 'state')));
  grants = createGrantVerifier(tokenRegistry, openFolderUsedGrantTracker(path.join(dir, 'state')), () => now);
  alice = await addToken('alice', ['reveal']);
  admin = await addToken('root', ['admin']);
  temp = await addToken('temp', ['reveal'], (now + 100) * 1000);
});
after(() => rm(dir, { recursive: true }));

async function addToken(
  sub: string,
  rights: RegisteredToken['rights'],
  expiresAtMs: number | null = null,
  scopes?: RegisteredToken['reveal_scopes'],
): Promise<Token> {
  const id = randomBytes(8).toString('hex');
  const key = deriveGrantKey(`col_${id}_${randomBytes(32).toString('base64url')}`);
  await tokenRegistry.put({
    token_id: id,
    sub,
    rights,
    ...(scopes === undefined ? {} : { reveal_scopes: scopes }),
    grant_key_hex: key.toString('hex'),
    expires_at_ms: expiresAtMs,
    origin: 'api',
  });
  return { id, key, sub };
}

function sign(
  token: Token,
  overrides: JWTPayload = {},
  header: object = {},
  key: Uint8Array = token.key,
): Promise<string> {
  const claims = {
    aud: GRANT_AUDIENCE,
    sub: token.sub,
    act: 'reveal',
    res: RESOURCE,
    jti: randomUUID(),
    iat: now,
    exp: now + 30,
    ...overrides,
  };
  return new SignJWT(claims).setProtectedHeader({ alg: 'HS256', kid: token.id, ...header }).sign(key);
}

async function tryGrant(
  grant: string,
  act: GrantAction = 'reveal',
  res = RESOURCE,
  reveals: readonly RevealTarget[] = [],
): Promise<string> {
  const { holder, refusal } = await grants.use(grant, act, res, reveals);
  if (refusal === undefined) return `good for ${holder?.sub}`;
  return `${refusal.code}: ${refusal.message}`;
}

test('a grant can be used only once', async () => {
  const grant = await sign(alice);
  assert.equal(await tryGrant(grant), 'good for alice');
  assert.match(await tryGrant(grant), /^unauthorized: .* used already/u);
});

test('a kid that is not a string is never looked up', async () => {
  const lenientLookup = { find: (tokenId: string) => tokenRegistry.find(String(tokenId)) };
  const tracker = openFolderUsedGrantTracker(path.join(dir, 'state'));
  const verifier = createGrantVerifier(lenientLookup, tracker, () => now);
  const { refusal } = await verifier.use(await sign(alice, {}, { kid: [alice.id] }), 'reveal', RESOURCE, []);
  assert.match(String(refusal?.message), /not signed by a known/u);
});

test('only one of many concurrent uses across two replicas succeeds', async () => {
  const other = createGrantVerifier(
    await openTokenRegistry(createFolderState(path.join(dir, 'state'))),
    openFolderUsedGrantTracker(path.join(dir, 'state')),
    () => now,
  );
  for (let round = 0; round < 10; round += 1) {
    const grant = await sign(alice);
    const uses = await Promise.all(
      [grants, other, grants, other].map((replica) => replica.use(grant, 'reveal', RESOURCE, [])),
    );
    assert.equal(uses.filter((use) => use.refusal === undefined).length, 1);
  }
});

test('a refusal does not use up the grant', async () => {
  const grant = await sign(alice);
  assert.match(await tryGrant(grant, 'reveal', `${RESOURCE}x`), /another resource/u);
  assert.match(await tryGrant(grant, 'reader.put'), /another act/u);
  assert.equal(await tryGrant(grant), 'good for alice');
});

describe('rights', () => {
  const acts: GrantAction[] = ['master.issue', 'master.revoke', 'reader.put', 'reader.delete'];
  for (const act of acts) {
    test(`${act} needs an admin`, async () => {
      assert.match(await tryGrant(await sign(alice, { act }), act), /^forbidden: /u);
      assert.equal(await tryGrant(await sign(admin, { act }), act), 'good for root');
    });
  }
  test('an API token cannot delete itself the way a sign-in can', async () => {
    const act = 'reader.delete';
    const res = computeGrantRequestDigest(kmsDeleteGrantKey, { token_id: alice.id });
    assert.match(await tryGrant(await sign(alice, { act, res }), act, res), /^forbidden: /u);
  });
  test('the admin right alone does not allow a reveal', async () =>
    assert.match(await tryGrant(await sign(admin)), /^forbidden: /u));
});

test('allows up to five seconds of clock skew', async () => {
  const CLOCKS = '. Try again, and check that the clocks';
  const ages = [
    [-4, 'good for alice'],
    [34, 'good for alice'],
    [-6, `unauthorized: the grant has a wrong or missing "iat"${CLOCKS}`],
    [36, `unauthorized: the grant has expired${CLOCKS}`],
  ] as const;
  for (const [age, expected] of ages) {
    const text = await tryGrant(await sign(alice, { iat: now - age, exp: now - age + 30 }));
    assert.ok(text.startsWith(expected), `${age}: ${text}`);
  }
});

test('accepts a grant whose expiry is one second late, without extending its life', async () => {
  assert.equal(await tryGrant(await sign(alice, { exp: now + 31 })), 'good for alice');
  assert.match(await tryGrant(await sign(alice, { iat: now - 36, exp: now - 5 })), /^unauthorized/u);
});

describe('refuses a grant', () => {
  const table: [string, () => Promise<string> | string, RegExp][] = [
    ['for another act', () => sign(alice, { act: 'master.issue' }), /another act/u],
    ['for an act nobody knows', () => sign(alice, { act: 'everything' }), /wrong or missing claim/u],
    ['for another resource', () => sign(alice, { res: `${RESOURCE}2` }), /another resource/u],
    ['for a part of the resource', () => sign(alice, { res: RESOURCE.slice(0, -1) }), /another resource/u],
    ["under another user's name", () => sign(alice, { sub: 'root' }), /a user who does not own/u],
    ['signed with the key of another reader', () => sign(alice, {}, {}, admin.key), /not a grant/u],
    ['by a reader nobody knows', () => sign({ ...alice, id: 'ffffffff' }), /not signed by a known/u],
    [
      'by a reader whose id is a path',
      () => sign({ ...alice, id: '../identity-key' }),
      /not signed by a known/u,
    ],
    ['without kid', () => sign(alice, {}, { kid: undefined }), /not signed by a known/u],
    [
      'with another HMAC',
      () => sign(alice, {}, { alg: 'HS512' }, Buffer.concat([alice.key, alice.key])),
      /not a grant/u,
    ],
    [
      'alg none',
      async () =>
        `${Buffer.from(JSON.stringify({ alg: 'none', kid: alice.id })).toString('base64url')}.${(await sign(alice)).split('.')[1]}.`,
      /not a grant/u,
    ],
    ['for another audience', () => sign(alice, { aud: 'pillar-api' }), /"aud"/u],
    ['without jti', () => sign(alice, { jti: undefined }), /wrong or missing claim/u],
    ['with a short jti', () => sign(alice, { jti: 'x' }), /wrong or missing claim/u],
    ['expired', () => sign(alice, { iat: now - 36, exp: now - 6 }), /expired/u],
    ['without exp', () => sign(alice, { exp: undefined }), /"exp"/u],
    ['without iat', () => sign(alice, { iat: undefined }), /"iat"/u],
    ['living too long', () => sign(alice, { exp: now + 32 }), /valid for longer/u],
    ['from the future', () => sign(alice, { iat: now + 60, exp: now + 80 }), /"iat"/u],
    [
      'old, with a late expiry',
      () => sign(alice, { iat: now - 60, exp: now + 20 }),
      /expired|valid for longer/u,
    ],
    ['no JWT', () => 'grant', /not a grant/u],
  ];
  for (const [name, buildGrant, message] of table) {
    test(name, async () => {
      const text = await tryGrant(await buildGrant());
      assert.match(text, /^unauthorized: /u);
      assert.match(text, message);
    });
  }
  test('signed by an expired token', async () => {
    assert.equal(await tryGrant(await sign(temp)), 'good for temp');
    now += 100;
    assert.match(await tryGrant(await sign(temp)), /has expired/u);
  });
  test('signed by a deleted token', async () => {
    const deletedToken = await addToken('gone', ['reveal']);
    assert.equal(await tryGrant(await sign(deletedToken)), 'good for gone');
    await tokenRegistry.remove(deletedToken.id);
    assert.match(await tryGrant(await sign(deletedToken)), /not signed by a known/u);
  });
});

test('forgets used grants once they have expired', async () => {
  const usedGrantsDir = path.join(dir, 'state', 'used-grants');
  const before = await readdir(usedGrantsDir);
  assert.ok(before.length > 10);
  for (const name of before) await utimes(path.join(usedGrantsDir, name), 0, 0);
  const fresh = openFolderUsedGrantTracker(path.join(dir, 'state'));
  assert.equal(await fresh.use('k', 'j'), true);
  assert.equal((await readdir(usedGrantsDir)).length, 1);
  assert.equal(await fresh.use('k', 'j'), false);
});

test('refuses a grant whose use cannot be recorded', async () => {
  const lostDir = path.join(dir, 'lost');
  const verifier = createGrantVerifier(tokenRegistry, openFolderUsedGrantTracker(lostDir), () => now);
  const useGrant = async () => verifier.use(await sign(alice), 'reveal', RESOURCE, []);
  assert.equal((await useGrant()).refusal, undefined);
  await rm(lostDir, { recursive: true });
  assert.equal((await useGrant()).refusal?.code, 'unavailable');
});

test('a scoped token reveals only within its scopes, and a refusal does not use up its grant', async () => {
  const scoped = await addToken('sam', ['reveal', 'task'], null, [
    { tgt_types: ['root'], name_prefixes: ['db-'] },
    { collections: ['c1'] },
  ]);
  const tryReveal = async (target: RevealTarget) =>
    tryGrant(await sign(scoped), 'reveal', RESOURCE, [target]);
  assert.equal(await tryReveal({ tgt_type: 'root', name: 'db-password' }), 'good for sam');
  // This service doesn't know the collection tree, so any collection is allowed.
  assert.equal(await tryReveal({ tgt_type: 'collection', name: 'any' }), 'good for sam');
  const refused = /^forbidden: .*not allowed to reveal this target or name/u;
  for (const target of [
    { tgt_type: 'root', name: 'other' },
    { tgt_type: 'minion', name: 'db-password' },
    { tgt_type: 'task' },
  ] as const)
    assert.match(await tryReveal(target), refused);
  const grant = await sign(scoped);
  const targets = [
    { tgt_type: 'root', name: 'db-a' },
    { tgt_type: 'task_tpl', name: 'db-a' },
  ] as const;
  assert.match(await tryGrant(grant, 'reveal', RESOURCE, targets), refused);
  assert.equal(await tryGrant(grant, 'reveal', RESOURCE, targets.slice(0, 1)), 'good for sam');
  assert.equal(await tryGrant(await sign(alice), 'reveal', RESOURCE, targets), 'good for alice');
});

test('an action that decrypts secrets needs the reveal right in addition to its own', async () => {
  const editor = await addToken('eve', ['task']);
  const claims = { act: 'task.issue' };
  const targets = [{ tgt_type: 'task' }] as const;
  assert.match(
    await tryGrant(await sign(editor, claims), 'task.issue', RESOURCE, targets),
    /^forbidden: .*"reveal"/u,
  );
  const taskAndRevealToken = await addToken('ann', ['task', 'reveal']);
  assert.equal(
    await tryGrant(await sign(taskAndRevealToken, claims), 'task.issue', RESOURCE, targets),
    'good for ann',
  );
});
