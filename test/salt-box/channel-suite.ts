import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { ServiceProcess } from '@colonnade/embedded';
import { createHealthClient } from '@colonnade/test-support/health';
import { soakTest } from '@colonnade/test-support/soak-test';
import type { TestStack } from '@colonnade/test-support/stack';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain, toPlain } from '@colonnade/value';
import { createRedis } from '../../services/pillar-merger/src/bridge/redis.ts';
import {
  type ChannelReply,
  connectAdmin,
  type PillarQuery,
  type SaltBoxChannel,
  spyOnChannel,
} from './channel.ts';
import { EXPECTED_AUTO_MERGES, EXPECTED_MERGES, MASTERS, SALT_BOX_IDS, SECRET_MARK } from './database.ts';

const REQUESTS = EXPECTED_MERGES.map(({ master, minionId, pillarenv }) => ({
  master,
  minion_id: minionId,
  pillarenv,
}));
const REPLIES = EXPECTED_MERGES.map(({ master, pillar }) => ({ master, pillars: pillar, error: null }));
/** This minion's pillar has secrets, so its merge waits for crypto-kms. */
const WEB_1: PillarQuery = { master: 'm1', minion_id: 'web-1', pillarenv: 'base' };
const [WEB_1_REPLY] = REPLIES;

const MESSAGES_METRIC = 'merger_salt_box_messages_total';

/** The errors of a merger that ran out of time. */
const TOO_SLOW = /^(?:unavailable|kms_unavailable|expired|overloaded): /u;

const isInTime = (reply: ChannelReply | null | undefined): reply is ChannelReply =>
  Boolean(reply) && !TOO_SLOW.test(reply?.error ?? '');

/**
 * Repeats an attempt until it returns a result. Mergers have only 2.5 seconds, which a busy machine can miss, and such
 * an attempt proves nothing. Unlike in `waitFor`, an exception fails the test immediately.
 */
async function retry<T>(description: string, attempt: () => Promise<T | undefined | false>): Promise<T> {
  for (const deadline = Date.now() + 120_000; Date.now() < deadline; await delay(250)) {
    const result = await attempt();
    if (result) return result;
  }
  return assert.fail(`no attempt gave ${description}`);
}

/** Sums the series of a counter whose labels contain `label`. */
async function sumCounter(mergers: readonly ServiceProcess[], metric: string, label = ''): Promise<number> {
  const texts = await Promise.all(mergers.map(async ({ url }) => (await fetch(`${url}/metrics`)).text()));
  return texts
    .flatMap((text) => text.split('\n'))
    .filter((line) => line.startsWith(`colonnade_${metric}{`) && line.includes(label))
    .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

async function pause(service: ServiceProcess): Promise<AsyncDisposable> {
  await service.kill('SIGSTOP');
  return { [Symbol.asyncDispose]: () => service.kill('SIGCONT') };
}

async function fetchReadiness({ url }: ServiceProcess) {
  const response = await fetch(`${url}/readyz`);
  const { checks } = (await response.json()) as { checks: { name: string; ok: boolean; reason?: string }[] };
  return { status: response.status, ...checks.find(({ name }) => name === 'salt-box') };
}

/**
 * Tests Salt.Box's master module against a stack that has adopted the test database. Its two mergers must run with
 * `channel.env`.
 */
export function testChannel(getContext: () => { world: TestStack; channel: SaltBoxChannel }): void {
  describe("Salt.Box's channel", () => {
    let world: TestStack;
    let channel: SaltBoxChannel;
    let mergers: readonly ServiceProcess[];

    const createToken = async (master: string) => {
      const { value } = await world.api.call('POST', `/masters/${master}/tokens`, {});
      return toPlain(value ?? null) as { token: string; jti: string };
    };
    const waitUntilSubscribed = () =>
      waitFor('both mergers', async () =>
        (await Promise.all(mergers.map(fetchReadiness))).every(({ ok }) => ok),
      );
    /**
     * Waits until the mergers have finished with the messages that `send` publishes. The test fails if a message gets
     * two replies.
     * @returns undefined if a merger missed a message, which happens while it reconnects
     */
    const sendAndSettle = async <T>(messageCount: number, send: (replyChannels: string[]) => Promise<T>) => {
      await waitUntilSubscribed();
      using spy = await spyOnChannel(channel);
      const previousCounts = new Map<ServiceProcess, number>();
      for (const merger of mergers) previousCounts.set(merger, await sumCounter([merger], MESSAGES_METRIC));
      const result = await send(spy.requests);
      const hasFinished = async (merger: ServiceProcess) =>
        (await sumCounter([merger], MESSAGES_METRIC)) >= Number(previousCounts.get(merger)) + messageCount;
      const isSettled = await waitFor(
        'the mergers to finish',
        async () => (await Promise.all(mergers.map(hasFinished))).every(Boolean),
        { limitMs: 15_000 },
      ).catch(() => false);
      const replies = await spy.countReplies();
      assert.ok(Math.max(...replies) <= 1, `replies to each request: ${replies}`);
      return isSettled ? { result, replies } : undefined;
    };
    const askOnce = async (...requests: readonly PillarQuery[]) =>
      (await sendAndSettle(requests.length, () => channel.ask(...requests)))?.result ?? [];
    /** Sends the requests concurrently. A request whose reply is late or missing is retried on its own. */
    const ask = async (...requests: readonly PillarQuery[]) => {
      const firstReplies = await askOnce(...requests);
      const replies: ChannelReply[] = [];
      for (const [index, request] of requests.entries()) {
        const askAgain = async () => (await askOnce(request)).find(isInTime);
        const reply = firstReplies[index];
        replies.push(
          isInTime(reply) ? reply : await retry(`a reply to ${JSON.stringify(request)}`, askAgain),
        );
      }
      return replies;
    };
    const fetchError = async (request: PillarQuery) => (await ask(request))[0]?.error ?? '';
    const setMaster = (id: string, fields: object) =>
      world.api.call('PUT', `/masters/${id}`, fromPlain({ envs: [], ...fields }), { 'if-match': '*' });
    /** Returns the holder of a request's claim, and when the claim expires. */
    const readClaim = async (replyTo = '') => {
      const key = `colonnade:salt-box:${replyTo}`;
      const [[, holder] = [], [, expiry] = []] =
        (await channel.admin.multi().get(key).pexpiretime(key).exec()) ?? [];
      return { holder: String(holder), expiry };
    };
    /** Requests `WEB_1`, and calls `inspectClaim` until it returns true or the master stops waiting. */
    const askAndWatch = async (
      inspectClaim: (claim: Awaited<ReturnType<typeof readClaim>>) => Promise<boolean>,
    ) => {
      const attempt = await sendAndSettle(1, async (replyChannels) => {
        let isOver = false;
        let wasSeen = false;
        const watch = async () => {
          for (; !isOver && !wasSeen; await delay(10))
            wasSeen = await inspectClaim(await readClaim(replyChannels[0]));
        };
        const pendingReply = channel.ask(WEB_1).finally(() => {
          isOver = true;
        });
        const [[reply]] = await Promise.all([pendingReply, watch()]);
        return { answer: reply, wasSeen };
      });
      return attempt?.result ?? { answer: null, wasSeen: false };
    };

    before(async () => {
      ({ world, channel } = getContext());
      mergers = world.stack.mergers;
      for (const master of MASTERS) await channel.putToken(master, (await createToken(master)).token);
    });

    test('FastStream gets exactly one correct reply from two mergers', async () => {
      assert.deepEqual(await ask(...REQUESTS), REPLIES);
      assert.deepEqual(await channel.admin.acl('LOG'), [], "the manual's user lacks no right");
    });

    test('spaces around commas are ignored, and the default is base', async () => {
      const [plain, blank, absent] = await ask(
        { ...WEB_1, pillarenv: `base,task:${SALT_BOX_IDS.running}` },
        { ...WEB_1, pillarenv: `base, task:${SALT_BOX_IDS.running}` },
        { master: 'm1', minion_id: 'web-1' },
      );
      assert.match(plain?.pillars ?? '', /deploy_key/u);
      assert.deepEqual([blank, absent], [plain, WEB_1_REPLY]);
    });

    test('a merge and a refusal have one record each, and no minion is registered', async () => {
      await setMaster('m2', { on_unknown_minion: 'register' });
      let attempts = 0;
      // If a busy machine stalls a merger, it loses its claim, and then both mergers record the request.
      await retry('one record each', async () => {
        attempts += 1;
        const stranger = { master: 'm2', minion_id: `stranger-${attempts}` };
        const [merged] = await askOnce(stranger);
        if (!isInTime(merged)) return false;
        assert.match(merged.pillars, /"motd":"hello"/u);
        const [refused] = await askOnce({ ...stranger, pillarenv: `task:${SALT_BOX_IDS.running}` });
        if (!isInTime(refused)) return false;
        assert.match(refused.error ?? '', /^forbidden: /u);
        assert.equal((await world.api.send('GET', `/masters/m2/minions/${stranger.minion_id}`)).status, 404);
        const codes = await waitFor('the records', async () => {
          const lines = (await readFile(world.stack.auditLog, 'utf8')).split('\n');
          const minionLines = lines.filter((line) => line.includes(`"/bridge/m2/${stranger.minion_id}"`));
          const statusCodes = minionLines.map((line): number => JSON.parse(line).responseStatus.code);
          return statusCodes.includes(200) && statusCodes.includes(403) ? statusCodes : undefined;
        });
        return codes.length === 2;
      });
    });

    test('with serve: generation, accepted pillars are answered for any pillarenv', async () => {
      await setMaster('m1', { serve: 'generation', on_unknown_minion: 'refuse' });
      try {
        const accepted = await retry(
          'a generation',
          async () =>
            (await askOnce({ ...WEB_1, pillarenv: 'auto' })).find((reply) => reply?.error === null) ?? false,
        );
        assert.equal(accepted.pillars, EXPECTED_AUTO_MERGES[0]?.pillar);
        await retry('the report of that generation', async () => (await fetchError(WEB_1)) === '');
        assert.deepEqual(await ask(WEB_1), [WEB_1_REPLY]);
      } finally {
        await setMaster('m1', { serve: 'live', on_unknown_minion: 'refuse' });
      }
    });

    test('a new token takes effect immediately, and so does a revocation', async () => {
      const revoked = await createToken('m1');
      await channel.putToken('m1', revoked.token);
      await world.api.call('DELETE', `/masters/m1/tokens/${revoked.jti}`);
      assert.match(await fetchError(WEB_1), /^unauthorized: /u);
      await channel.putToken('m1', (await createToken('m1')).token);
      assert.deepEqual(await ask(WEB_1), [WEB_1_REPLY]);
    });

    test('messages without a token or a valid reply channel get no reply, and produce few log lines', async () => {
      await writeFile(path.join(channel.tokensDir, '../outside'), (await createToken('m1')).token, {
        mode: 0o600,
      });
      await channel.putToken('password', 'no token');
      const buildMessage = (master: string, replyTo: string) =>
        JSON.stringify({ data: JSON.stringify({ ...WEB_1, master }), headers: { reply_to: replyTo } });
      const messages = [
        ...['../outside', 'password', 'm3'].map((master) => buildMessage(master, 'a'.repeat(22))),
        buildMessage('m1', 'master_auth'),
        ...Array<string>(200).fill('{'),
      ];
      const publish = () =>
        Promise.all(messages.map((text) => channel.admin.publish('master_get_pillar_data', text)));
      const withoutToken = await retry('mergers that hear every message', async () => {
        const earlier = await sumCounter(mergers, MESSAGES_METRIC, '"no_token"');
        const attempt = await sendAndSettle(messages.length, publish);
        if (attempt === undefined) return false;
        assert.deepEqual(attempt.replies, Array(messages.length).fill(0));
        return { count: (await sumCounter(mergers, MESSAGES_METRIC, '"no_token"')) - earlier };
      });
      assert.equal(withoutToken.count, 2 * 2);
      for (const { logFile } of mergers) {
        const log = await waitFor('the log', async () => {
          const text = await readFile(logFile, 'utf8');
          return text.includes('tokens/m3 cannot be read') ? text : undefined;
        });
        assert.ok(log.split('Salt.Box request dropped').length < 100);
        assert.ok(!log.includes(SECRET_MARK));
      }
    });

    soakTest('a slow merger renews its claim, and the master learns why the merge failed', async () => {
      await retry('a renewal and the reason', async () => {
        // A merger that has not yet read the token verification keys fails before it renews anything.
        assert.deepEqual(await ask(WEB_1), [WEB_1_REPLY]);
        await using _paused = await pause(world.stack.kms);
        const expiryByHolder = new Map<string, unknown>();
        const { answer: reply, wasSeen } = await askAndWatch(async ({ holder, expiry }) => {
          if (!expiryByHolder.has(holder)) expiryByHolder.set(holder, expiry);
          return expiryByHolder.get(holder) !== expiry;
        });
        if (!reply) return false;
        assert.match(reply.error ?? '', TOO_SLOW);
        return wasSeen && /^(?:kms_)?unavailable: /u.test(reply.error ?? '');
      });
    });

    soakTest(
      'if the merger that claimed a request is killed, the other one sends the only reply',
      async () => {
        const allMergers = mergers;
        await retry('a reply of the other merger', async () => {
          assert.deepEqual(await ask(...REQUESTS), REPLIES);
          await using undo = new AsyncDisposableStack();
          // Pause crypto-kms so that the merger cannot finish before it is killed.
          const paused = undo.use(await pause(world.stack.kms));
          const { answer: reply, wasSeen } = await askAndWatch(async ({ holder }) => {
            const victim = allMergers.find(({ pid }) => holder.split('-').at(-2) === String(pid));
            if (victim === undefined) return false;
            await victim.kill('SIGKILL');
            mergers = allMergers.filter((merger) => merger !== victim);
            undo.defer(async () => {
              mergers = allMergers;
              await victim.restart();
            });
            await paused[Symbol.asyncDispose]();
            return true;
          });
          if (!isInTime(reply)) return false;
          assert.deepEqual([reply, wasSeen], [WEB_1_REPLY, true]);
          assert.deepEqual(await ask(...REQUESTS), REPLIES);
          return true;
        });
      },
    );

    test("a certificate for another name is refused, even from Salt.Box's CA", async () => {
      const { SALT_BOX_REDIS_URL: url, SALT_BOX_REDIS_CA_FILE: caFile } = channel.env;
      for (const serverName of [undefined, 'proxy']) {
        const address = { url, caFile, serverName, user: undefined, password: undefined };
        const redis = createRedis(address, 'commands', 'test');
        const failed = once(redis, 'error');
        await assert.rejects(redis.connect()).finally(() => redis.disconnect());
        assert.equal((await failed)[0].code, 'ERR_TLS_CERT_ALTNAME_INVALID');
      }
    });

    soakTest(
      'health reports another subscriber, and mergers that may not count subscribers still answer',
      async () => {
        const health = createHealthClient(
          world.stack.api.url.replace(/\/$/u, ''),
          world.stack.secrets.adminToken,
        );
        const isQuiet = async () =>
          !/still be answering|cannot answer Salt/u.test(await health.fetchProblemText());
        const waitUntilQuiet = () => waitFor('a healthy channel', isQuiet, { limitMs: 60_000, everyMs: 500 });
        await waitUntilSubscribed();
        {
          using resources = new DisposableStack();
          const saltBox = resources.adopt(connectAdmin(channel.redis), (client) => client.disconnect());
          await saltBox.subscribe('master_get_pillar_data');
          await health.waitForFinding('salt_box', /still be answering.*3 subscribers but only 2 mergers/u);
        }
        await waitUntilQuiet();
        await channel.admin.call('ACL', 'SETUSER', 'colonnade', '-pubsub|numsub');
        for (const { logFile } of mergers)
          await waitFor('the warning', async () =>
            /NOPERM.*needs \+pubsub|needs \+pubsub.*NOPERM/u.test(await readFile(logFile, 'utf8')),
          );
        assert.deepEqual(await ask(WEB_1), [WEB_1_REPLY]);
        await waitUntilQuiet();
      },
    );

    soakTest(
      '/readyz and health report a Redis that is down or refuses access; mergers stay ready and resubscribe',
      async () => {
        const waitForFailure = (reason: RegExp) =>
          waitFor(String(reason), async () => {
            const checks = await Promise.all(mergers.map(fetchReadiness));
            return checks.every(
              (check) => check.status === 200 && !check.ok && reason.test(check.reason ?? ''),
            );
          });
        await waitUntilSubscribed();
        await channel.admin.call('ACL', 'SETUSER', 'colonnade', 'clearselectors');
        await channel.admin.call('CLIENT', 'KILL', 'USER', 'colonnade');
        await waitForFailure(/NOPERM/u);
        const health = createHealthClient(
          world.stack.api.url.replace(/\/$/u, ''),
          world.stack.secrets.adminToken,
        );
        await health.waitForFinding('service', /cannot answer Salt\.Box's masters.*NOPERM/u);
        await channel.redis.kill('SIGKILL');
        await waitForFailure(/ECONNREFUSED/u);
        // Restarting makes Redis reload the user's permissions from its file.
        await channel.redis.restart();
        await waitUntilSubscribed();
        await channel.reconnectMaster();
        assert.deepEqual(await ask(...REQUESTS), REPLIES);
      },
    );
  });
}
