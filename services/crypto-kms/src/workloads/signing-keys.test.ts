import assert from 'node:assert/strict';
import { createSecretKey, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { IDENTITY_KEY_NAME, WORKLOAD_LIFETIME_S } from '@colonnade/contracts';
import { createFolderState, openKeyring, toRootKey } from '@colonnade/keyring';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { decodeJwt, decodeProtectedHeader, SignJWT } from 'jose';
import { createSigningKeyProvider } from './signing-keys.ts';
import { createWorkloadTokenService } from './tokens.ts';

const root = toRootKey(createSecretKey(randomBytes(32)));
const TASK = { kind: 'task', task: 't1', template: 'deploy', owner: 'ann' } as const;

async function prepare() {
  const dir = await tempDir('signing');
  const clock = { ms: 1_800_000_000_000 };
  const options = {
    state: createFolderState(dir.path),
    name: IDENTITY_KEY_NAME,
    root,
    prepublishMs: 60_000,
    nowMs: () => clock.ms,
  };
  const open = async () => {
    const keyring = await openKeyring(options);
    const keys = createSigningKeyProvider(keyring, () => clock.ms);
    const tokens = createWorkloadTokenService({
      keys,
      issuer: 'https://colonnade.example',
      nowS: () => Math.floor(clock.ms / 1000),
      revocations: { isRevoked: async (sid) => sid.startsWith('revoked') },
    });
    return { keyring, keys, tokens };
  };
  return { clock, open, options, [Symbol.asyncDispose]: () => dir[Symbol.asyncDispose]() };
}

test('publishes a new key before it signs, and the old one until its last token expires', async () => {
  await using world = await prepare();
  const primary = await world.open();
  const replica = await world.open();
  const listKids = async () => (await primary.keys.jwks()).map(({ kid }) => kid);
  const getSignerKid = async () => (await primary.keys.getSigner('EdDSA')).kid;
  const [first] = await listKids();
  assert.equal((await listKids()).length, 2);
  await primary.keyring.rotate();
  await replica.keyring.refresh();
  const [, , next] = await listKids();
  assert.equal((await listKids()).length, 4);
  assert.equal(await getSignerKid(), first);
  world.clock.ms += 59_999;
  assert.equal(await getSignerKid(), first);
  // A replica whose clock is a second slow would still sign with the old key, and its tokens must verify everywhere
  // until they expire.
  const last = await primary.tokens.issue(TASK);
  world.clock.ms += 1;
  assert.equal(await getSignerKid(), next);
  assert.equal((await replica.tokens.verify((await primary.tokens.issue(TASK)).token)).sub, 'task:t1');
  world.clock.ms += (WORKLOAD_LIFETIME_S - 1) * 1000;
  assert.equal((await replica.tokens.verify(last.token)).sub, 'task:t1');
  world.clock.ms += 3600_000;
  assert.deepEqual((await listKids()).length, 2);
  assert.ok(!(await listKids()).includes(first ?? ''));
  await assert.rejects(replica.tokens.verify(last.token), { code: 'unauthorized' });
});

test('barring a key ends every renewal chain that started with it, whichever key signed the latest token', async () => {
  await using world = await prepare();
  const { keyring, keys, tokens } = await world.open();
  const first = await tokens.issue(TASK);
  const old = await keys.getSigner('EdDSA');
  await keyring.rotate();
  world.clock.ms += 60_000;
  const renew = async (token: string) => {
    const { workload, gen } = await tokens.verify(token);
    return (await tokens.issue(workload, { gen })).token;
  };
  const forge = async (claims: object) => {
    const iat = Math.floor(world.clock.ms / 1000);
    return new SignJWT({ ...decodeJwt(first.token), iat, nbf: iat, exp: iat + 600, ...claims })
      .setProtectedHeader({ ...decodeProtectedHeader(first.token), alg: 'EdDSA' })
      .sign(old.privateKey);
  };
  // Someone who stole the key can claim any `gen`, and older tokens have none at all.
  const tokenChains = [
    first.token,
    await forge({}),
    await forge({ gen: 99 }),
    await forge({ gen: undefined }),
  ];
  const renewed = await Promise.all(tokenChains.map(renew));
  const renewedTwice = await Promise.all(renewed.map(renew));
  const fresh = await tokens.issue(TASK);
  for (const token of [...renewed, ...renewedTwice]) assert.equal((await tokens.verify(token)).gen, 1);
  assert.equal((await tokens.verify(await renew(fresh.token))).gen, 2);
  await keyring.setMinVersion(2);
  for (const token of [...tokenChains, ...renewed, ...renewedTwice])
    await assert.rejects(renew(token), { code: 'unauthorized', message: /barred|unknown key/u });
  assert.equal((await tokens.verify(await renew(fresh.token))).gen, 2);
});

test('a key barred on one replica is refused and unpublished on another within seconds, without an explicit refresh', async () => {
  await using world = await prepare();
  const primary = await world.open();
  const replica = await world.open();
  const { token } = await primary.tokens.issue(TASK);
  await primary.keyring.rotate();
  world.clock.ms += 60_000;
  const countPublished = async () => (await replica.keys.jwks()).length;
  await waitFor('both versions', async () => (await countPublished()) === 4);
  assert.equal((await replica.tokens.verify(token)).gen, 1);
  await primary.keyring.setMinVersion(2);
  const isRefused = () =>
    replica.tokens.verify(token).then(
      () => false,
      () => true,
    );
  await waitFor('the refusal', isRefused, { limitMs: 5000 });
  assert.equal(await countPublished(), 2);
});

test('a version dated far ahead by a wrong clock does not keep older ones published', async () => {
  await using world = await prepare();
  const { keyring, keys, tokens } = await world.open();
  const ahead = await openKeyring({ ...world.options, nowMs: () => world.clock.ms + 365 * 86_400_000 });
  await ahead.rotate();
  const { token } = await tokens.issue(TASK);
  await keyring.rotate();
  assert.equal((await keys.jwks()).length, 6);
  world.clock.ms += 60_000;
  assert.equal((await tokens.verify(token)).gen, 1);
  world.clock.ms += (WORKLOAD_LIFETIME_S + 3600) * 1000;
  assert.deepEqual(
    (await keys.jwks()).map(({ kid }) => kid).includes((await keys.getSigner('EdDSA')).kid),
    true,
  );
  assert.equal((await keys.jwks()).length, 2);
});

test('reloads keys from disk, and has none without a root key', async () => {
  await using world = await prepare();
  const { token } = await (await world.open()).tokens.issue(TASK, { algorithm: 'ES256' });
  assert.deepEqual((await (await world.open()).tokens.verify(token)).workload, TASK);
  const keyless = createSigningKeyProvider(undefined);
  assert.deepEqual(await keyless.jwks(), []);
  await assert.rejects(keyless.getSigner('EdDSA'), { code: 'key_not_configured' });
});

test('a token lasts at most 15 minutes', async () => {
  await using world = await prepare();
  const { tokens } = await world.open();
  const issued = await tokens.issue(TASK);
  assert.equal(issued.expires_at_ms, world.clock.ms + WORKLOAD_LIFETIME_S * 1000);
  world.clock.ms = issued.expires_at_ms + 6000;
  await assert.rejects(tokens.verify(issued.token), { code: 'unauthorized', message: /expired/u });
});

test('refuses a token for a revoked enrolment or another audience', async () => {
  await using world = await prepare();
  const { tokens } = await world.open();
  const master = { kind: 'master', master: 'm1' } as const;
  const good = await tokens.issue(master, { sid: 'enrolment-0000001' });
  assert.equal((await tokens.verify(good.token)).sid, 'enrolment-0000001');
  for (const options of [{ sid: 'revoked-000000001' }, { audience: 'kubernetes' }]) {
    const { token } = await tokens.issue(master, options);
    await assert.rejects(tokens.verify(token), { code: 'unauthorized' });
  }
});

test('refuses RS256 without an RSA key, and names the setting', async () => {
  await using world = await prepare();
  const { keys } = await world.open();
  await assert.rejects(keys.getSigner('RS256'), {
    code: 'unprocessable',
    message: /KMS_IDENTITY_RSA_KEY_FILES/u,
  });
});
