import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import type { ColonnadeError } from '@colonnade/contracts';
import { type EstateReader, openMongoReader, openMongoStore } from '@colonnade/estate-store';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { generateDatabaseName, skipWithoutMongod } from '@colonnade/test-support/mongo';
import { type ReplicaSet, type ReplicaSetMember, startReplicaSet } from '@colonnade/test-support/replica-set';
import { soakTest } from '@colonnade/test-support/soak-test';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type Document, MongoClient } from 'mongodb';
import { createMemberNetwork, type MemberNetwork } from './mongo-network.ts';

const WAIT = { limitMs: 60_000, everyMs: 50 };
/** Long enough that a primary that is cut off never notices, and only the tests call elections. */
const ELECTION_TIMEOUT_MS = 600_000;
const FLAGS = ['enableTestCommands=1', 'writePeriodicNoops=false'].flatMap((flag) => [
  '--setParameter',
  flag,
]);
const CLOCK_QUERY = { since: undefined, scopes: [], collections: false, masters: [], minions: [] };

const getPort = ({ url }: ReplicaSetMember) => Number(new URL(url).port);

/** Talks to a member without the proxies. */
async function runCommand({ url }: ReplicaSetMember, command: Document): Promise<Document> {
  await using client = new MongoClient(url);
  return await client.db('admin').command(command);
}

const isPrimary = async (member: ReplicaSetMember) =>
  (await runCommand(member, { hello: 1 })).isWritablePrimary === true;

async function elect(member: ReplicaSetMember): Promise<void> {
  await waitFor('an election', () => runCommand(member, { replSetStepUp: 1 }), WAIT);
  await waitFor('the new primary', () => isPrimary(member), WAIT);
}

async function reconfigure(member: ReplicaSetMember, edit: (config: Document) => void, force = false) {
  const attempt = async () => {
    const { config } = await runCommand(member, { replSetGetConfig: 1 });
    edit(config);
    return await runCommand(member, { replSetReconfig: { ...config, version: config.version + 1 }, force });
  };
  await waitFor('a reconfiguration', attempt, WAIT);
}

/** On MongoDB 8, `rsSyncApplyStop` would also stop the member from storing and acknowledging writes. */
const APPLIER_FAIL_POINTS = {
  mongodb7: 'rsSyncApplyStop',
  mongodb8: 'pauseBatchApplicationBeforeCompletion',
};

for (const build of isSoakTest ? (['mongodb7', 'mongodb8'] as const) : (['mongodb7'] as const))
  describe(`freshness on ${build}`, { skip: await skipWithoutMongod() }, () => {
    const resources = new AsyncDisposableStack();
    const database = generateDatabaseName();
    let network: MemberNetwork;
    let replicaSet: ReplicaSet;
    let primary: ReplicaSetMember;
    let second: ReplicaSetMember;
    let third: ReplicaSetMember;
    let linearizableReads = 0;
    let pillars = 0;

    const readTick = async (reader: EstateReader) => (await reader.snapshot(CLOCK_QUERY)).clock.tick;

    async function openWriter({ url }: ReplicaSetMember) {
      const store = await waitFor('the store', () => openMongoStore({ url, database }), WAIT);
      const write = async () => {
        const pid = `p${pillars++}`;
        const target = { tgtType: 'root', tgtId: 'root', pillarenv: 'base' } as const;
        const record = { ...target, pid, name: pid, value: 'x', isSecret: false };
        const batch = {
          mutations: [{ kind: 'pillar.create', record }],
          events: [],
          by: 'ada',
          atMs: 1,
        } as const;
        return (await store.write(batch)).clock.tick;
      };
      return { write, [Symbol.asyncDispose]: store[Symbol.asyncDispose] };
    }

    async function writeOn(member: ReplicaSetMember): Promise<number> {
      await using writer = await openWriter(member);
      return await waitFor('a write', writer.write, WAIT);
    }

    /** A busy machine can make any read fall back, so this repeats `run` until none of its reads did. */
    const runWithoutFallback = (run: () => Promise<unknown>) =>
      waitFor(
        'reads without a linearizable one',
        async () => {
          const count = linearizableReads;
          await run();
          return linearizableReads === count;
        },
        WAIT,
      );

    /** Opens a reader that has begun to rely on the term. */
    async function openReader(): Promise<EstateReader> {
      const reader = await openMongoReader({
        url: replicaSet.url,
        database,
        operationTimeoutMs: 1000,
        selectTimeoutMs: 1000,
        onCommand({ command }) {
          if (command.readConcern?.level === 'linearizable') linearizableReads++;
        },
      });
      resources.use(reader);
      await runWithoutFallback(() => readTick(reader));
      return reader;
    }

    async function assertNeverStale(reader: EstateReader, tick: number): Promise<void> {
      assert.ok(await isPrimary(primary), 'the former primary must not know that it was replaced');
      const result = await readTick(reader).catch(({ code }: ColonnadeError) => code);
      assert.ok(result === tick || result === 'unavailable', `read ${result} after the write of ${tick}`);
    }

    const stallThird = (mode: 'alwaysOn' | 'off') =>
      runCommand(third, { configureFailPoint: APPLIER_FAIL_POINTS[build], mode });

    const isolatePrimary = () => network.cut(getPort(primary), [second, third].map(getPort));

    function isolatePrimaryWithReader(): void {
      isolatePrimary();
      network.cut('client', [second, third].map(getPort));
    }

    before(async () => {
      network = resources.use(createMemberNetwork());
      const { advertise } = network;
      replicaSet = resources.use(
        await startReplicaSet({ build, flags: FLAGS, electionTimeoutMs: ELECTION_TIMEOUT_MS, advertise }),
      );
      await reconfigure(await replicaSet.waitForPrimary(), ({ settings }) =>
        Object.assign(settings, { heartbeatIntervalMillis: 500, catchUpTimeoutMillis: 0 }),
      );
    });
    after(() => resources.disposeAsync());

    beforeEach(async () => {
      network.heal();
      const { members } = replicaSet;
      const findPrimary = async () => {
        const replies = await Promise.all(members.map((member) => runCommand(member, { hello: 1 })));
        const views = new Set(replies.map((reply) => `${reply.primary} ${reply.lastWrite?.opTime.t}`));
        return members.find((_, i) => views.size === 1 && replies[i]?.isWritablePrimary);
      };
      primary = await waitFor('one primary', findPrimary, WAIT);
      [second, third] = members.filter((member) => member !== primary) as [
        ReplicaSetMember,
        ReplicaSetMember,
      ];
      await writeOn(primary);
    });

    test('reads add nothing to the oplog, and see each write', async () => {
      await using reader = await openReader();
      const readLogEnd = async () => (await runCommand(primary, { hello: 1 })).lastWrite.opTime;
      const logEnds: unknown[] = [];
      await runWithoutFallback(async () => {
        logEnds[0] = await readLogEnd();
        for (let i = 0; i < 5; i++) await readTick(reader);
        await reader.listMasters();
        logEnds[1] = await readLogEnd();
      });
      assert.deepEqual(logEnds[1], logEnds[0]);
      await using writer = await openWriter(primary);
      const ticks: [written: number, read: number][] = [];
      for (let i = 0; i < 5; i++)
        await runWithoutFallback(async () => ticks.push([await writer.write(), await readTick(reader)]));
      for (const [written, read] of ticks) assert.equal(read, written);
    });

    test('a reader that is cut off together with a former primary gets nothing stale', async () => {
      await using reader = await openReader();
      isolatePrimaryWithReader();
      await elect(second);
      await assertNeverStale(reader, await writeOn(second));
    });

    soakTest('nor does one that reaches both primaries', async () => {
      await using reader = await openReader();
      isolatePrimary();
      await elect(second);
      const tick = await writeOn(second);
      await assertNeverStale(reader, tick);
      assert.equal(await waitFor('a read', () => readTick(reader), WAIT), tick);
      network.heal();
      await runWithoutFallback(() => readTick(reader));
    });

    soakTest('nor one that finds the successor a secondary again, so that only the term tells', async () => {
      await using reader = await openReader();
      isolatePrimaryWithReader();
      await elect(second);
      const tick = await writeOn(second);
      await runCommand(second, { replSetStepDown: 1, secondaryCatchUpPeriodSecs: 0, force: true });
      network.heal();
      isolatePrimary();
      try {
        await assertNeverStale(reader, tick);
      } finally {
        await elect(second);
      }
    });

    soakTest('a secondary that has stopped applying hides neither a write nor an election', async () => {
      await using reader = await openReader();
      await stallThird('alwaysOn');
      await using _resumed = { [Symbol.asyncDispose]: async () => void (await stallThird('off')) };
      let tick = await writeOn(primary);
      assert.equal(await readTick(reader), tick);
      await runWithoutFallback(() => readTick(reader));
      isolatePrimary();
      network.cut('client', [getPort(second)]);
      // MongoDB 8 acknowledges a write that a secondary has not applied, so a majority can show the old term.
      if (build === 'mongodb7') await stallThird('off');
      await elect(second);
      tick = await writeOn(second);
      await assertNeverStale(reader, tick);
    });

    soakTest('reads continue while a member hangs, and stop writing once it is back', async () => {
      await using reader = await openReader();
      await third.kill('SIGSTOP');
      try {
        await using writer = await openWriter(primary);
        for (let i = 0; i < 5; i++) assert.equal(await writer.write(), await readTick(reader));
      } finally {
        await third.kill('SIGCONT');
      }
      await runWithoutFallback(() => readTick(reader));
    });

    soakTest('a member that a reconfiguration hides cannot take over unnoticed', async () => {
      await using reader = await openReader();
      const index = replicaSet.members.indexOf(second);
      const setHidden = (hidden: boolean) => (config: Document) =>
        Object.assign(config.members[index], { hidden, priority: hidden ? 0 : 1 });
      await reconfigure(primary, setHidden(true));
      // Enough reads to trust the new configuration, if a reader were to.
      for (let i = 0; i < 30; i++) await readTick(reader);
      isolatePrimaryWithReader();
      await reconfigure(second, setHidden(false), true);
      await elect(second);
      await assertNeverStale(reader, await writeOn(second));
    });

    // This one breaks up the set, so it comes last.
    soakTest('nor can members that a forced reconfiguration splits off', async () => {
      await using reader = await openReader();
      isolatePrimary();
      network.cut('client', [getPort(second)]);
      const index = replicaSet.members.indexOf(primary);
      const removePrimary = (config: Document) => {
        config.members = config.members.filter(({ _id }: Document) => _id !== index);
      };
      await reconfigure(second, removePrimary, true);
      await elect(second);
      await assertNeverStale(reader, await writeOn(second));
    });
  });
