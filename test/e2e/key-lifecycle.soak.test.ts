import assert from 'node:assert/strict';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { ColonnadeError } from '@colonnade/contracts';
import { type BridgeClient, type ServiceProcess, startService } from '@colonnade/embedded';
import { type EstateReader, openSqliteReader } from '@colonnade/estate-store';
import { buildKillableEnv, clearKillPoint, setKillPoint } from '@colonnade/test-support/die-at';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';

const SECRETS = 150;
/**
 * Each entry runs one key lifecycle, and kills processes when they make that many changes to their files.
 * `keyring-steps.soak.test.ts` and `rewrap-steps.soak.test.ts` try every change.
 */
const STEPS = [1, 4, 7];
const KMS_ENV = { KMS_KEY_PREPUBLISH_S: '1', KMS_KEY_UNDO_S: '3600' };
const KMS = ['crypto-kms', 'crypto-kms-2'];
/**
 * The errors that a merge may get while a process it needs is down. Any other error means that a secret is unreadable.
 */
const TRANSIENT_ERRORS = new Set(['kms_unavailable', 'unavailable', 'expired']);

type Version = {
  name: string;
  version: number;
  kid: string;
  state: string;
  values: number;
  opens: boolean;
  active_from: string;
};
type Sample = { startMs: number; kid: string };
/** A process that can be told when to die, and is then restarted. */
type KillableProcess = { process: ServiceProcess; killPointFile: string; restarted: Promise<void> };

describe('the key lifecycle with live merges, two KMS replicas, and kill -9 at every step', () => {
  let stack: TestStack;
  const killables = new Map<string, KillableProcess>();
  let deaths = 0;
  let bridge: BridgeClient;
  let reader: EstateReader;
  const resources = new AsyncDisposableStack();
  const stopping = new AbortController();
  const problems: string[] = [];
  const samples: Sample[] = [];
  let merges = 0;

  before(async () => {
    const killPointsDir = resources.use(await tempDir('orders')).path;
    const getKillPointFile = (name: string) => path.join(killPointsDir, name);
    const env = async ({ name }: { name: string }): Promise<Record<string, string>> => {
      if (name === 'crypto-kms') return { ...KMS_ENV, ...buildKillableEnv(getKillPointFile(name)) };
      if (name !== 'pillar-api') return {};
      return { REWRAP_PER_SECOND: '150', REWRAP_RUN_MS: '500', ...buildKillableEnv(getKillPointFile(name)) };
    };
    stack = resources.use(await startTestStack({ mergers: 2, env }));
    const { dir, secrets, nats, storePath } = stack.stack;
    const name = 'crypto-kms';
    const second = resources.use(
      await startService({
        name,
        portVariable: 'OPS_PORT',
        logFile: path.join(dir, 'logs', 'crypto-kms-2.log'),
        env: {
          ...KMS_ENV,
          ...buildKillableEnv(getKillPointFile('crypto-kms-2')),
          NATS_URL: nats.url,
          NATS_NKEY_SEED_FILE: secrets.busNkeyFiles[name],
          KMS_STATE_DIR: path.join(dir, 'kms'),
          PILLARS_KEK_FILE: secrets.kekFile,
          KMS_ROOT_KEY_FILE: secrets.rootKeyFile,
          BOOTSTRAP_TOKEN_FILE: secrets.adminTokenFile,
          OPS_HOST: '127.0.0.1',
          OPS_PORT: '0',
        },
      }),
    );
    const { kms, api } = stack.stack;
    for (const [processName, process] of Object.entries({
      'crypto-kms': kms,
      'crypto-kms-2': second,
      'pillar-api': api,
    })) {
      const killable = {
        process,
        killPointFile: getKillPointFile(processName),
        restarted: Promise.resolve(),
      };
      killables.set(processName, killable);
      restartOnExit(killable);
    }
    bridge = stack.bridge(await stack.addMaster('m1'));
    reader = resources.use(await openSqliteReader({ path: storePath }));
    const write = createEstateWriter(stack.api);
    await write.collection('c0');
    await write.minion('m1', 'web', ['c0']);
    for (let i = 0; i < SECRETS; i += 1) {
      const target = i % 2 === 0 ? { tgt_type: 'root' } : { tgt_type: 'collection', collection_id: 'c0' };
      const body = { ...target, name: `s${i}`, value: `secret ${i}`, is_secret: true };
      await stack.api.call('POST', '/pillars', fromPlain(body));
    }
  });
  after(() => {
    stopping.abort();
    return resources.disposeAsync();
  });

  /** Requests a merge. A timeout counts as failing closed, so it is returned as an error reply. */
  const merge = () =>
    bridge
      .requestPillar({ minionId: 'web', pillarenv: 'auto', ttlMs: 5000 })
      .catch((error: ColonnadeError) => {
        if (error.code !== 'unavailable') throw error;
        return { ok: false as const, error: { code: error.code, message: error.message } };
      });
  const get = async (url: string) => toPlain((await stack.api.call('GET', url)).value ?? null) as never;
  const fetchVersions = async () =>
    ((await get('/keys')) as { items: Version[] }).items.filter(({ name }) => name === 'pillars');
  const post = (url: string, body?: object) =>
    stack.api.call('POST', `/keys/pillars/${url}`, body && fromPlain(body));

  /** Describes what is wrong with a reply, which must be complete and contain every secret's original value. */
  function findReplyProblem(reply: Awaited<ReturnType<typeof merge>>): string | undefined {
    if (!reply.ok)
      return TRANSIENT_ERRORS.has(reply.error.code) ? '' : `${reply.error.code}: ${reply.error.message}`;
    const pillar = reply.pillar as { [name: string]: unknown };
    for (let i = 0; i < SECRETS; i += 1)
      if (pillar[`s${i}`] !== `secret ${i}`) return `s${i} is ${String(pillar[`s${i}`])}`;
    return undefined;
  }

  async function mergeContinuously(): Promise<void> {
    while (!stopping.signal.aborted) {
      const problem = findReplyProblem(await merge());
      if (problem === undefined) merges += 1;
      else if (problem !== '') problems.push(problem);
      // Pause longer after a refusal, because the restarting processes need the CPU too.
      await delay(problem === '' ? 50 : 10);
    }
  }

  /** Encrypts continuously, and records which key was used each time. */
  async function sealContinuously(): Promise<void> {
    for (let i = 0; !stopping.signal.aborted; i += 1) {
      const name = `w${i}`;
      const startMs = Date.now();
      const body = { tgt_type: 'root', name, value: i, is_secret: true };
      const response = await stack.api.send('POST', '/pillars', fromPlain(body)).catch(() => undefined);
      if (response?.status === 201) {
        const { scopes } = await reader.snapshot({
          since: undefined,
          scopes: ['base'],
          collections: false,
          masters: [],
          minions: [],
        });
        const pillar = [...scopes.values()].flat().find((candidate) => candidate.name === name);
        assert.ok(pillar !== undefined);
        samples.push({ startMs, kid: (pillar.value as { $enc: { kid: string } }).$enc.kid });
        const headers = { 'if-match': response.headers.get('etag') ?? '' };
        const pid = String((toPlain(response.value ?? null) as { pid: string }).pid);
        await stack.api.send('DELETE', `/pillars/${pid}`, undefined, headers).catch(() => undefined);
      }
      await delay(80);
    }
  }

  function restartOnExit(killable: KillableProcess): void {
    void killable.process.waitForUnexpectedExit().then(({ signal }) => {
      if (signal !== 'SIGKILL') problems.push(`${killable.process.name} ended with ${signal}`);
      deaths += 1;
      killable.restarted = restart(killable);
    });
  }

  async function restart(killable: KillableProcess): Promise<void> {
    const start = async () => {
      // A process that is ordered to die during startup needs one more restart.
      await clearKillPoint(killable.killPointFile);
      await killable.process.restart();
      return true;
    };
    await waitFor(`${killable.process.name} to be back`, start, { limitMs: 30_000 });
    restartOnExit(killable);
  }

  /**
   * Repeats a request until it has taken effect. Meanwhile, any process that reaches the given number of file changes
   * is killed and restarted.
   */
  async function retryThroughKills(
    description: string,
    { step, names }: { step: number; names: readonly string[] },
    sendRequest: () => Promise<unknown>,
    isDone: () => Promise<boolean>,
  ): Promise<void> {
    const killPoint = { step, when: step % 2 === 1 ? 'before' : 'after', below: stack.stack.dir } as const;
    for (const name of names)
      await setKillPoint((killables.get(name) ?? assert.fail(name)).killPointFile, killPoint);
    await sendRequest().catch(() => undefined);
    const attempt = async () => {
      if (await isDone()) return true;
      await sendRequest().catch(() => undefined);
      return undefined;
    };
    await waitFor(description, attempt, { limitMs: 60_000 });
    for (const { killPointFile, restarted } of killables.values()) {
      await clearKillPoint(killPointFile);
      await restarted;
    }
    await assertCompleteMerge(description);
  }

  async function assertCompleteMerge(when: string): Promise<void> {
    const reply = await waitFor(
      `a whole merge, ${when}`,
      async () => {
        const latestReply = await merge();
        return latestReply.ok ? latestReply : undefined;
      },
      { limitMs: 30_000 },
    );
    assert.equal(findReplyProblem(reply), undefined, when);
  }

  const fetchKeyState = async (version: number) =>
    (await fetchVersions()).find((candidate) => candidate.version === version)?.state ?? 'none';
  const countRemaining = async () => ((await get('/keys/pillars/rewrap')) as { left: number }).left;

  test('each key is created, replaced, barred, destroyed and restored', async () => {
    const backgroundLoops = [mergeContinuously(), sealContinuously()];
    for (const [cycle, step] of STEPS.entries()) {
      const before = cycle + 1;
      const next = cycle + 2;
      await retryThroughKills(
        `version ${next} is made`,
        { step, names: KMS },
        () => post('rotate'),
        async () => (await fetchKeyState(next)) !== 'none',
      );
      await waitFor('it to seal', async () => ((await fetchKeyState(next)) === 'active' ? true : undefined), {
        limitMs: 30_000,
      });
      await retryThroughKills(
        'the rewrap has ended',
        { step, names: [...KMS, 'pillar-api'] },
        () => post('rewrap'),
        async () => (await countRemaining()) === 0,
      );
      await retryThroughKills(
        `version ${before} opens nothing`,
        { step, names: [...KMS, 'pillar-api'] },
        () => post('min-version', { version: next }),
        async () =>
          (await fetchVersions()).some((candidate) => candidate.version === before && !candidate.opens),
      );
      await retryThroughKills(
        `version ${before} is destroyed`,
        { step, names: KMS },
        () => post('destroy', { version: before }),
        async () => (await fetchKeyState(before)) === 'destroyed',
      );
      await retryThroughKills(
        `version ${before} is taken back`,
        { step, names: KMS },
        () => post('undestroy', { version: before }),
        async () => (await fetchKeyState(before)) === 'retired',
      );
      // No process is ordered to die here, but a replica may have died at the very end of the previous step.
      await retryThroughKills(
        `version ${before} is destroyed again`,
        { step, names: [] },
        () => post('destroy', { version: before }),
        async () => (await fetchKeyState(before)) === 'destroyed',
      );
    }
    // The amount of work that the clients have done so far depends on the machine.
    const hasWorked = () => merges > 50 && samples.length > 20;
    await waitFor('enough whole merges and seals', hasWorked, { limitMs: 60_000 });
    stopping.abort();
    await Promise.all(backgroundLoops);
    assert.deepEqual(problems.slice(0, 3), []);
    assert.ok(deaths >= 3 * STEPS.length, `${deaths} kills`);
    const allVersions = await fetchVersions();
    assert.deepEqual(
      allVersions.map(({ state, values }) => [state, values > 0]),
      [...STEPS.map(() => ['destroyed', false]), ['active', true]],
    );
    // Find values encrypted by a version that had already been superseded when the request was made.
    const late = samples.filter(({ startMs, kid }) => {
      const { version } = allVersions.find((candidate) => candidate.kid === kid) ?? assert.fail(kid);
      const successor = allVersions.find((candidate) => candidate.version === version + 1);
      return successor !== undefined && Date.parse(successor.active_from) <= startMs;
    });
    assert.deepEqual(late, []);
  });
});
