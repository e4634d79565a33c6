import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { before, beforeEach, describe, test } from 'node:test';
import type { ServiceProcess } from '@colonnade/embedded';
import { fromPlain, toPlain } from '@colonnade/value';
import { watchHealth } from '../support/health.ts';
import type { TestStack } from '../support/stack.ts';
import { waitFor } from '../support/wait-for.ts';
import { type Asked, type Channel, overhear } from './channel.ts';
import { IDS, MASTERS, MERGED, MERGED_AUTO, SECRET_MARK } from './database.ts';

const REQUESTS = MERGED.map(({ master, minionId, pillarenv }) => ({
  master,
  minion_id: minionId,
  pillarenv,
}));
const ANSWERS = MERGED.map(({ master, pillar }) => ({ master, pillars: pillar, error: null }));
/** Its pillar has secrets, so its merge waits for crypto-kms. */
const WEB_1: Asked = { master: 'm1', minion_id: 'web-1', pillarenv: 'base' };
const [OF_WEB_1] = ANSWERS;

const MESSAGES = 'merger_salt_box_messages_total';

/** The sum of a counter's series whose labels hold this text. */
async function count(mergers: readonly ServiceProcess[], metric: string, label = ''): Promise<number> {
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

async function checkOf({ url }: ServiceProcess) {
  const answer = await fetch(`${url}/readyz`);
  const { checks } = (await answer.json()) as { checks: { name: string; ok: boolean; reason?: string }[] };
  return { status: answer.status, ...checks.find(({ name }) => name === 'salt-box') };
}

/** Salt.Box's master module against a stack that has adopted the test database. Its two mergers have `channel.env`. */
export function testChannel(get: () => { world: TestStack; channel: Channel }): void {
  describe("Salt.Box's channel", () => {
    let world: TestStack;
    let channel: Channel;
    let mergers: readonly ServiceProcess[];

    const createToken = async (master: string) => {
      const { value } = await world.api.call('POST', `/masters/${master}/tokens`, {});
      return toPlain(value ?? null) as { token: string; jti: string };
    };
    const untilSubscribed = () =>
      waitFor('both mergers', async () => (await Promise.all(mergers.map(checkOf))).every(({ ok }) => ok));
    /** Waits until these mergers have finished with all messages that `send` publishes. */
    const settled = async <T>(messages: number, send: () => Promise<T>, some = mergers): Promise<T> => {
      const expected = (await count(some, MESSAGES)) + messages * some.length;
      const result = await send();
      await waitFor('the mergers to finish', async () => (await count(some, MESSAGES)) >= expected);
      return result;
    };
    const ask = (...requests: readonly Asked[]) => settled(requests.length, () => channel.ask(...requests));
    const errorOf = async (request: Asked) => (await ask(request))[0]?.error ?? '';
    /** A merger reads the keys of tokens at its first merge, and does not wait long for them. */
    const warmUp = async () => {
      for (const other of mergers) {
        const askOne = async () => {
          await using _paused = await pause(other);
          return await channel.ask(WEB_1);
        };
        await waitFor('a pillar', async () => (await settled(1, askOne))[0]?.error === null);
      }
    };
    const setMaster = (id: string, fields: object) =>
      world.api.call('PUT', `/masters/${id}`, fromPlain({ envs: [], ...fields }), { 'if-match': '*' });
    const holderOf = (replyTo = '') => channel.admin.get(`colonnade:salt-box:${replyTo}`);

    before(async () => {
      ({ world, channel } = get());
      mergers = world.stack.mergers;
      for (const master of MASTERS) await channel.putToken(master, (await createToken(master)).token);
      await untilSubscribed();
      await warmUp();
    });
    beforeEach(() => untilSubscribed());

    test('FastStream gets exactly one right reply from two mergers', async () => {
      using heard = await overhear(channel);
      assert.deepEqual(await ask(...REQUESTS), ANSWERS);
      assert.deepEqual(await heard.countReplies(), Array(REQUESTS.length).fill(1));
      assert.deepEqual(await channel.admin.acl('LOG'), [], "the manual's user lacks no right");
    });

    test('blanks around commas are ignored, and the default is base', async () => {
      const [plain, blank, absent] = await ask(
        { ...WEB_1, pillarenv: `base,task:${IDS.running}` },
        { ...WEB_1, pillarenv: `base, task:${IDS.running}` },
        { master: 'm1', minion_id: 'web-1' },
      );
      assert.match(plain?.pillars ?? '', /deploy_key/u);
      assert.deepEqual([blank, absent], [plain, OF_WEB_1]);
    });

    test('a merge and a refusal have one record each, and no minion is registered', async () => {
      const takenOver = await count(mergers, 'merger_claimed_total');
      await setMaster('m2', { on_unknown_minion: 'register' });
      const stranger = { master: 'm2', minion_id: 'stranger' };
      assert.match((await ask(stranger))[0]?.pillars ?? '', /"motd":"hello"/u);
      assert.match(await errorOf({ ...stranger, pillarenv: `task:${IDS.running}` }), /^forbidden: /u);
      assert.equal((await world.api.send('GET', '/masters/m2/minions/stranger')).status, 404);
      const codes = await waitFor('the records', async () => {
        const lines = (await readFile(world.stack.auditLog, 'utf8')).split('\n');
        const own = lines.filter((line) => line.includes('"/bridge/m2/stranger"'));
        const found = own.map((line): number => JSON.parse(line).responseStatus.code);
        return found.includes(200) && found.includes(403) && found;
      });
      // A merger that the machine holds up for long enough loses its claim.
      const repeated = (await count(mergers, 'merger_claimed_total')) - takenOver;
      assert.ok(codes && codes.length <= 2 + repeated, String(codes));
    });

    test('with serve: generation, only auto is answered for a member of collections', async () => {
      await setMaster('m1', { serve: 'generation', on_unknown_minion: 'refuse' });
      try {
        assert.match(await errorOf(WEB_1), /^forbidden: .*only for the pillarenv auto/u);
        const accepted = await waitFor(
          'a generation',
          async () => (await ask({ ...WEB_1, pillarenv: 'auto' })).find(({ error }) => error === null),
          { everyMs: 500, limitMs: 120_000 },
        );
        assert.equal(accepted.pillars, MERGED_AUTO[0]?.pillar);
      } finally {
        await setMaster('m1', { serve: 'live', on_unknown_minion: 'refuse' });
      }
    });

    test('a new token counts at once, and so does a revocation', async () => {
      const revoked = await createToken('m1');
      await channel.putToken('m1', revoked.token);
      await world.api.call('DELETE', `/masters/m1/tokens/${revoked.jti}`);
      assert.match(await errorOf(WEB_1), /^unauthorized: /u);
      await channel.putToken('m1', (await createToken('m1')).token);
      assert.deepEqual(await ask(WEB_1), [OF_WEB_1]);
    });

    test('messages without a token or a fit reply channel get no reply, and few lines in the log', async () => {
      await writeFile(path.join(channel.tokensDir, '../outside'), (await createToken('m1')).token, {
        mode: 0o600,
      });
      await channel.putToken('password', 'no token');
      const message = (master: string, replyTo: string) =>
        JSON.stringify({ data: JSON.stringify({ ...WEB_1, master }), headers: { reply_to: replyTo } });
      const messages = [
        ...['../outside', 'password', 'm3'].map((master) => message(master, 'a'.repeat(22))),
        message('m1', 'master_auth'),
        ...Array<string>(200).fill('{'),
      ];
      using heard = await overhear(channel);
      await settled(messages.length, () =>
        Promise.all(messages.map((text) => channel.admin.publish('master_get_pillar_data', text))),
      );
      assert.deepEqual(await heard.countReplies(), Array(messages.length).fill(0));
      assert.equal(await count(mergers, MESSAGES, '"no_token"'), 2 * 2);
      for (const { logFile } of mergers) {
        const log = await waitFor('the log', async () => {
          const text = await readFile(logFile, 'utf8');
          return text.includes('tokens/m3 cannot be read') ? text : undefined;
        });
        assert.ok(log.split('Salt.Box request dropped').length < 50);
        assert.ok(!log.includes(SECRET_MARK));
      }
    });

    test('a slow merger renews its claim, and the master learns why the merge failed', async () => {
      using heard = await overhear(channel);
      await using _paused = await pause(world.stack.kms);
      const answered = errorOf(WEB_1);
      const endOfHolder = new Map<unknown, unknown>();
      const isRenewed = async () => {
        const key = `colonnade:salt-box:${heard.requests[0]}`;
        const [[, holder] = [], [, end] = []] =
          (await channel.admin.multi().get(key).pexpiretime(key).exec()) ?? [];
        if (!endOfHolder.has(holder)) endOfHolder.set(holder, end);
        return endOfHolder.get(holder) !== end;
      };
      await waitFor('a renewal', isRenewed);
      assert.match(await answered, /^(?:kms_)?unavailable: /u);
      assert.deepEqual(await heard.countReplies(), [1]);
    });

    test('if the merger that claimed a request is killed, the other one gives the only reply', async () => {
      await waitFor('crypto-kms', async () => (await errorOf(WEB_1)) === '');
      using heard = await overhear(channel);
      const before = await Promise.all(mergers.map((one) => count([one], MESSAGES)));
      await using paused = await pause(world.stack.kms);
      const answered = channel.ask(WEB_1);
      const holder = await waitFor('a claim', () => holderOf(heard.requests[0]), { everyMs: 5 });
      const index = mergers.findIndex(({ pid }) => holder.split('-').at(-2) === String(pid));
      const [victim, survivor] = [mergers[index], mergers[1 - index]];
      assert.ok(victim && survivor);
      await victim.kill('SIGKILL');
      await paused[Symbol.asyncDispose]();
      try {
        assert.deepEqual(await answered, [OF_WEB_1]);
        await waitFor('its end', async () => (await count([survivor], MESSAGES)) > Number(before[1 - index]));
        assert.deepEqual(await settled(REQUESTS.length, () => channel.ask(...REQUESTS), [survivor]), ANSWERS);
        assert.deepEqual(await heard.countReplies(), Array(1 + REQUESTS.length).fill(1));
      } finally {
        await victim.restart();
        await untilSubscribed();
        await warmUp();
      }
    });

    test('/readyz and health tell of a Redis that is down or refuses, and mergers subscribe again', async () => {
      const untilFault = (reason: RegExp) =>
        waitFor(String(reason), async () => {
          const checks = await Promise.all(mergers.map(checkOf));
          return checks.every((check) => check.status === 503 && reason.test(check.reason ?? ''));
        });
      await channel.admin.call('ACL', 'SETUSER', 'colonnade', 'clearselectors');
      await channel.admin.call('CLIENT', 'KILL', 'USER', 'colonnade');
      await untilFault(/NOPERM/u);
      const health = watchHealth(world.stack.api.url.replace(/\/$/u, ''), world.stack.secrets.adminToken);
      await health.untilNamed('service', /cannot answer Salt\.Box's masters.*NOPERM/u);
      await channel.redis.kill('SIGKILL');
      await untilFault(/ECONNREFUSED/u);
      // It reads the user's rights from its file again.
      await channel.redis.restart();
      await untilSubscribed();
      await channel.reconnectMaster();
      assert.deepEqual(await ask(...REQUESTS), ANSWERS);
    });
  });
}
