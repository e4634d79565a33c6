import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { getCliPath } from '@colonnade/test-support/bundles';
import { generateByteExactFiles } from '@colonnade/test-support/byte-exact-files';
import { skipWithoutSalt } from '@colonnade/test-support/python';
import type { SaltOptions } from '@colonnade/test-support/salt';
import { skipWithout } from '@colonnade/test-support/servers';
import { createEstateWriter, startTestStack, type TestStack } from '@colonnade/test-support/stack';
import { runInPipe } from '@colonnade/test-support/terminal';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';
import { checkTwoSealedHosts } from './other-hosts.ts';
import {
  type BridgeConnection,
  checkApply,
  checkEnvironments,
  checkExactTexts,
  checkExplain,
  checkExplainDuringOutage,
  checkExportPreview,
  checkForeignScope,
  checkGuard,
  checkLogs,
  checkMine,
  checkOrchestration,
  checkOutage,
  checkPlainMatchesSealed,
  checkShowPillar,
  checkViewDoesNotRegister,
  MINION,
  OTHER_MINION,
  OTHER_SECRET,
  type SaltScenario,
  SECRET,
  type StoppablePart,
  startSaltScenario,
} from './scenario.ts';
import { checkSync, checkSyncWithoutMaster } from './sync.ts';

const MASTER = 'm1';

type SaltRun = Pick<SaltOptions, 'version' | 'install'> & {
  /**
   * `basics` checks that a pillar arrives and that a state run without it is refused. `others` covers extra hosts,
   * runners, syncs and the guard. `outages` stops the other parts, one at a time.
   */
  cases: readonly ('basics' | 'others' | 'outages')[];
};

/** Tests one version of real Salt against a complete Colonnade. */
export async function describeSalt({ cases, ...salt }: SaltRun): Promise<void> {
  const skip = await findSaltSkipReason();
  describe(`Salt ${salt.version} on Colonnade, installed as ${salt.install}`, {
    skip,
    timeout: 1_200_000,
  }, () => {
    let stack: TestStack;
    let scenario: SaltScenario;
    let bridge: BridgeConnection;
    before(async () => {
      stack = await startTestStack();
      bridge = await seedEstate(stack);
      const api = { url: stack.stack.api.url, token: stack.stack.secrets.adminToken };
      scenario = await startSaltScenario(salt, bridge, api);
    });
    after(async () => {
      await scenario?.stop();
      await stack?.[Symbol.asyncDispose]();
    });
    const listMinions = async () => {
      const { value = null } = await stack.api.call('GET', `/masters/${MASTER}/minions`);
      return (toPlain(value) as { items: { id: string }[] }).items.map(({ id }) => id);
    };

    if (cases.includes('basics')) {
      test('Salt runs on the Python of its official packages', (t) => {
        const bundled = `Python ${salt.version === '3008' ? '3.14' : '3.11'}`;
        const actual = execFileSync(scenario.python, ['--version'], { encoding: 'utf8' }).replace(
          /\.\d+\n/u,
          '',
        );
        if (actual !== bundled && process.env.COLONNADE_REQUIRE_ALL !== '1')
          return t.skip(`it runs on ${actual}; install micromamba to get ${bundled}`);
        assert.equal(actual, bundled);
      });
      test('show_pillar returns the files and scopes merged', () => checkShowPillar(scenario));
      test('sealed and plain requests get the same pillar', () =>
        checkPlainMatchesSealed(scenario, () => countPlainRequests(stack)));
      test('viewing a pillar does not register a minion', () =>
        checkViewDoesNotRegister(scenario, listMinions));
      test('a state renders a secret into a file', () => checkApply(scenario));
      test('the mine finds a minion by grain and by pillar', () => checkMine(scenario));
      test('an SSH key, a PEM chain and a file with CRLF get from the CLI to the minion byte for byte', async () => {
        const texts = await generateByteExactFiles();
        await using pillars = new AsyncDisposableStack();
        for (const [name, text] of Object.entries(texts)) {
          const pid = await createSecret(stack, `exact_${name}`, text);
          pillars.defer(async () => {
            await stack.api.call('DELETE', `/pillars/${pid}`, undefined, { 'if-match': '*' });
          });
        }
        await checkExactTexts(scenario, texts);
      });
      test("a request for another minion's scope returns nothing and is audited", async () => {
        await checkForeignScope(scenario, MASTER);
        await waitFor('the refusal in the audit log', () => isRefusalAudited(stack), { limitMs: 60_000 });
      });
      test('a run is refused without the kms', () =>
        checkOutage(scenario, createStoppablePart('kms', stack, scenario)));
    }
    if (cases.includes('others')) {
      test("two sealed hosts of one master get the pillar, one with the last release's module", () =>
        checkTwoSealedHosts(scenario));
      test('an orchestration does not register a minion', () => checkOrchestration(scenario, listMinions));
      test("Salt's pillarenv only adds pillars", () => checkEnvironments(scenario));
      test('the module is still there after Salt has synced its modules and cleared its caches', () =>
        checkSync(scenario, () => checkShowPillar(scenario)));
      test('the module also survives a sync on a masterless minion', () => checkSyncWithoutMaster(scenario));
      test('the runner explains where each key came from', () => checkExplain(scenario));
      test('a run is refused without the library', () =>
        checkOutage(scenario, createStoppablePart('library', stack, scenario)));
      test('the guard stops a run whose external pillar was skipped', () => checkGuard(scenario));
    }
    if (cases.includes('outages')) {
      test('the runner says when the pillar cannot be compiled', () =>
        checkExplainDuringOutage(scenario, createStoppablePart('kms', stack, scenario)));
      for (const name of ['merger', 'redis'] as const)
        test(`a run is refused without the ${name}`, () =>
          checkOutage(scenario, createStoppablePart(name, stack, scenario)));
    }
    test('the runner previews an export, or says that a single-file install cannot', () =>
      checkExportPreview(scenario));
    test("Salt's logs contain no secrets", () =>
      checkLogs(scenario, [SECRET, OTHER_SECRET, bridge.password, bridge.token]));
  });
}

export async function findSaltSkipReason(): Promise<string | false> {
  if (process.getuid?.() !== 0) return "Salt's minion runs as root";
  return (await skipWithoutSalt()) || (await skipWithout('nats', 'redis'));
}

async function seedEstate({ api, stack, addMaster }: TestStack): Promise<BridgeConnection> {
  const credentials = await addMaster(MASTER, ['dev']);
  const write = createEstateWriter(api);
  await write.collection('web');
  await write.minion(MASTER, MINION, ['web']);
  await write.minion(MASTER, OTHER_MINION, []);
  const minionTarget = (id: string) => ({ tgt_type: 'minion', master: MASTER, minion_id: id });
  await write.pillar({ tgt_type: 'root' }, 'motd', 'of the root');
  await write.pillar({ tgt_type: 'collection', collection_id: 'web' }, 'motd', 'of the collection');
  await write.pillar({ tgt_type: 'root' }, 'nginx', { workers: fromPlain(4), ratio: 1.0 });
  await write.pillar({ tgt_type: 'root', env: 'dev' }, 'stage', 'of dev');
  await write.pillar(minionTarget(MINION), 'db_password', SECRET, true);
  await write.pillar(minionTarget(OTHER_MINION), 'db_root', OTHER_SECRET, true);
  return {
    redisHost: stack.redis.host,
    redisPort: stack.redis.port,
    username: credentials.redisUser,
    password: credentials.redisPassword,
    token: credentials.token,
    master: MASTER,
    bridgeKey: String(stack.secrets.bridgeKey?.publicKey),
  };
}

async function countPlainRequests({ stack }: TestStack): Promise<number> {
  const metrics = await (await fetch(`${stack.mergers[0]?.url}/metrics`)).text();
  return Number(/^colonnade_merger_plain_requests_total\{master="m1".*\} (\d+)$/mu.exec(metrics)?.[1] ?? 0);
}

/**
 * Pipes a value into `colonnade pillar create`.
 * @returns the pid
 */
async function createSecret({ stack }: TestStack, name: string, stdin: string): Promise<string> {
  const env = {
    COLONNADE_URL: stack.api.url,
    COLONNADE_TOKEN_FILE: stack.secrets.adminTokenFile,
    XDG_CONFIG_HOME: stack.dir,
  };
  const args = ['pillar', 'create', name, '--root', '--secret', '--json'];
  const { code, stdout, stderr } = await runInPipe([process.execPath, getCliPath(), ...args], {
    env,
    cwd: stack.dir,
    stdin,
  });
  assert.equal(code, 0, stderr);
  return (JSON.parse(stdout) as { pid: string }).pid;
}

function createStoppablePart(
  name: 'merger' | 'kms' | 'redis' | 'library',
  { stack }: TestStack,
  scenario: SaltScenario,
): StoppablePart {
  const server = { merger: stack.mergers[0], kms: stack.kms, redis: stack.redis, library: undefined }[name];
  const codes = {
    // A killed merger is only noticed once its heartbeat expires.
    merger: /COLONNADE_(NO_MERGER|TIMEOUT)/,
    kms: /COLONNADE_KMS_UNAVAILABLE/,
    redis: /COLONNADE_REDIS_UNAVAILABLE/,
    library: /COLONNADE_MISCONFIGURED/,
  }[name];
  if (server === undefined) {
    return {
      codes,
      stop: () => scenario.restartMaster({ library: false }),
      restart: () => scenario.restartMaster({ library: true }),
    };
  }
  return { codes, stop: () => server.kill('SIGKILL'), restart: () => server.restart() };
}

async function isRefusalAudited({ stack }: TestStack): Promise<boolean> {
  const lines = (await readFile(stack.auditLog, 'utf8')).split('\n');
  const scope = `minion_id:${OTHER_MINION};master:${MASTER}`;
  return lines.some((line) => line.includes(scope) && line.includes('forbidden'));
}
