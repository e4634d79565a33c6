import assert from 'node:assert/strict';
import { afterEach, beforeEach, describe, mock, test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import type { NodeFacts, NodeJournal } from '../rules/node-facts.ts';
import type { OidcSpec } from '../spec.ts';
import { computeManifestRestoreTimeoutMs, type DriveNodeJob, driveNode } from './drive-node.ts';
import type { NodeSession } from './session.ts';

const JOURNAL: NodeJournal = {
  version: 1,
  phase: 'forward',
  target: 'new',
  previous: 'old',
  oldProcesses: ['p'],
  parks: 1,
  apply: 'restart',
};
const OIDC = {
  restart: { minimumWaitSeconds: 20, stopTimeoutSeconds: 120, readyTimeoutSeconds: 300 },
} as OidcSpec;
const createUnreachableError = () => new ColonnadeError('unavailable', 'the node does not answer');

const buildFacts = (overrides: Partial<NodeFacts> = {}): NodeFacts => ({
  ca: { hash: 'new', ageMs: 5000 },
  keyHash: undefined,
  manifest: { where: 'in-place', ageMs: 4000 },
  processes: [],
  armed: true,
  journal: JOURNAL,
  ...overrides,
});

describe('work on a node', () => {
  let nowMs: number;
  beforeEach(() => {
    nowMs = 0;
    mock.method(performance, 'now', () => nowMs);
  });
  afterEach(() => mock.restoreAll());

  /** Each inspection advances the mocked clock by one second. */
  const createJob = (inspect: () => NodeFacts, overrides: Partial<DriveNodeJob> = {}) => {
    const steps: string[] = [];
    const tooLong = new AbortController();
    const session = {
      async readFacts() {
        nowMs += 1000;
        if (nowMs > 1_000_000) tooLong.abort();
        return inspect();
      },
      inspectServer: async () => ({ ready: false }),
      run: async (_: unknown, { verb }: { verb: string }) => void steps.push(verb),
    } as unknown as NodeSession;
    const base: DriveNodeJob = {
      session,
      access: {} as never,
      oidc: OIDC,
      pollMs: 0,
      stop: tooLong.signal,
      plan: {
        attempt: 'first',
        target: 'new',
        keyTarget: undefined,
        minWaitMs: 20_000,
        goneTimeoutMs: 120_000,
        readyTimeoutMs: 300_000,
      },
      payload: { bundle: '', key: undefined },
      checkGates: async () => ({ gate: undefined, gateReload: undefined }),
      canBegin: () => true,
      isLeader: () => true,
      isOutdated: () => false,
      isClusterReachable: async () => true,
      hasReadyPeer: async () => true,
      onPhase: async () => {},
      onStep: async () => {},
      onStepFailed: async () => {},
    };
    return { steps, job: { ...base, ...overrides } };
  };

  test('stops waiting for an API server only when the source changes', async () => {
    let inspections = 0;
    const starting = createJob(
      () => {
        inspections += 1;
        return buildFacts();
      },
      { isOutdated: () => inspections === 5 },
    );
    const result = await driveNode(starting.job);
    assert.deepEqual(result, { end: 'waiting', message: 'the API server is not ready yet' });
    assert.equal(inspections, 5);
    assert.deepEqual(starting.steps, []);
  });

  test('stops waiting for a reload when the source changes, even on the only node', async () => {
    const journal: NodeJournal = { ...JOURNAL, apply: 'reload' };
    const { job } = createJob(() => buildFacts({ journal }), {
      isOutdated: () => true,
      hasReadyPeer: async () => false,
    });
    const message = 'its API server has not read the file yet';
    assert.deepEqual(await driveNode(job), { end: 'waiting', message });
  });

  test('gives the API server its whole timeout before the node takes the CA back', async () => {
    const stop = new AbortController();
    const unwritten = buildFacts({ ca: { hash: 'old', ageMs: 5000 }, armed: false });
    const { job } = createJob(() => unwritten, { stop: stop.signal });
    job.session.run = async (_, step) => stop.abort(step);
    await driveNode(job);
    assert.deepEqual(stop.signal.reason, { verb: 'arm', args: ['200000', '300000'] });
  });

  test('tells when it waits at a closed gate', async () => {
    const reported: unknown[] = [];
    const { job } = createJob(
      () => buildFacts({ journal: { ...JOURNAL, parks: 0 }, processes: [{ id: 'p', ageMs: 60_000 }] }),
      {
        checkGates: async () => ({ gate: 'closed', gateReload: undefined }),
        onPhase: async (_phase, _message, _facts, isGated) => void reported.push(isGated),
      },
    );
    assert.deepEqual(await driveNode(job), { end: 'waiting', message: 'closed', isGated: true });
    assert.deepEqual(reported, [true]);
  });

  describe("while the cluster's API is down", () => {
    const isClusterReachable = async () => false;
    const buildAgingFacts = () =>
      buildFacts({ ca: { hash: 'new', ageMs: nowMs }, manifest: { where: 'in-place', ageMs: nowMs } });

    test('rolls back instead of yielding to a new source', async () => {
      const { job, steps } = createJob(buildAgingFacts, { isOutdated: () => true, isClusterReachable });
      await driveNode(job);
      assert.equal(steps[0], 'roll-back');
    });

    test('does not count on an answer from the server that it is waiting for', async () => {
      const { job, steps } = createJob(buildAgingFacts, {
        isOutdated: () => true,
        isClusterReachable: async () => nowMs === 1000,
        hasReadyPeer: async () => false,
      });
      await driveNode(job);
      assert.equal(steps[0], 'roll-back');
    });

    test('stays at a closed gate, and rolls back if its own server then fails too', async () => {
      const inspect = () => ({
        ...buildAgingFacts(),
        processes: nowMs < 5000 ? [{ id: 'p', ageMs: 60_000 }] : [],
      });
      const { job, steps } = createJob(inspect, {
        isClusterReachable,
        checkGates: async () => ({ gate: 'closed', gateReload: undefined }),
      });
      await driveNode(job);
      assert.equal(steps[0], 'roll-back');
    });

    test('outlasts an SSH outage, and then rolls back', async () => {
      const inspect = () => {
        if (nowMs > 1000 && nowMs < 10_000) throw createUnreachableError();
        return buildAgingFacts();
      };
      const { job, steps } = createJob(inspect, { isClusterReachable });
      await driveNode(job);
      assert.equal(steps[0], 'roll-back');
    });
  });

  test('is not interrupted by a new source while the manifest is parked or during a rollback', async () => {
    const path = [
      buildFacts({ manifest: { where: 'parked', ageMs: 1000 } }),
      buildFacts({ manifest: { where: 'parked', ageMs: 30_000 } }),
    ];
    const parked = createJob(() => path.shift() ?? buildFacts(), { isOutdated: () => true });
    assert.equal((await driveNode(parked.job)).end, 'waiting');
    assert.deepEqual(parked.steps, ['unpark']);
    let inspections = 0;
    const failure = { step: 'start', output: 'x' };
    const rollbackFacts = buildFacts({
      ca: { hash: 'old', ageMs: 1000 },
      journal: { ...JOURNAL, phase: 'back', failure, attempt: 'first', annotated: true },
    });
    const stop = new AbortController();
    const messages = new Set<string>();
    const rollingBack = createJob(
      () => {
        inspections += 1;
        if (inspections === 3) stop.abort();
        return rollbackFacts;
      },
      {
        isOutdated: () => true,
        stop: stop.signal,
        onPhase: async (_, message) => void messages.add(message),
      },
    );
    const result = await driveNode(rollingBack.job);
    assert.match(result.end === 'waiting' ? result.message : '', /tls-rotator is stopping/u);
    assert.equal(inspections, 3);
    assert.match(
      [...messages].join(),
      /^start: x\. The old CA is being restored\. .* see its log in \/var\/log/u,
    );
  });

  test('continues while the manifest is parked, but only until the node would have restored it', async () => {
    let inspections = 0;
    const parked = createJob(() => {
      inspections += 1;
      if (inspections > 1) throw createUnreachableError();
      return buildFacts({ manifest: { where: 'parked', ageMs: 1000 } });
    });
    const result = await driveNode(parked.job);
    assert.deepEqual(result, { end: 'waiting', message: 'the node does not answer' });
    assert.ok(inspections * 1000 >= computeManifestRestoreTimeoutMs(OIDC) - 1000, `${inspections} looks`);
    assert.ok(inspections * 1000 < computeManifestRestoreTimeoutMs(OIDC) + 10_000, `${inspections} looks`);
  });

  test('reports a rollback that the next leader has finished, but starts nothing new', async () => {
    const failure = { step: 'start', output: 'it crashed' };
    for (const [attempt, end, phase] of [
      ['first', 'stopped', 'RolledBack'],
      ['earlier', 'waiting', 'Waiting'],
    ] as const) {
      const finished = buildFacts({
        ca: { hash: 'old', ageMs: 5000 },
        processes: [{ id: 'q', ageMs: 1000 }],
        journal: undefined,
        lastJournal: { ...JOURNAL, phase: 'back', failure, attempt },
      });
      const phases: string[] = [];
      const late = createJob(() => finished, {
        canBegin: () => false,
        onPhase: async (reportedPhase) => void phases.push(reportedPhase),
      });
      late.job.session.inspectServer = async () => ({ ready: true });
      assert.deepEqual([(await driveNode(late.job)).end, phases, late.steps], [end, [phase], []]);
    }
  });

  describe('without the Lease', () => {
    const rollback: NodeJournal = {
      ...JOURNAL,
      phase: 'back',
      failure: { step: 'start', output: 'it crashed' },
      attempt: 'first',
      annotated: true,
    };
    const buildRollbackFacts = (journal: NodeJournal) =>
      buildFacts({ ca: { hash: 'old', ageMs: 1000 }, journal });

    test('leaves a rollback that another rotator has resumed, which only the leader takes back', async () => {
      const inspect = () => buildRollbackFacts(nowMs < 3000 ? rollback : { ...rollback, resumed: 'second' });
      const former = createJob(inspect, { isLeader: () => false });
      const result = await driveNode(former.job);
      assert.deepEqual(former.steps, []);
      assert.deepEqual(result, { end: 'waiting', message: 'another tls-rotator has taken over' });
      nowMs = 0;
      const leader = createJob(inspect);
      await driveNode(leader.job);
      assert.equal(leader.steps[0], 'note');
    });

    test('continues its own work, even if it never hears that its step succeeded', async () => {
      let journal: NodeJournal = { ...rollback, attempt: 'earlier' };
      const { job, steps } = createJob(() => buildRollbackFacts(journal), { isLeader: () => false });
      job.session.readManifest = async () => 'kind: Pod\nmetadata:\n  name: kube-apiserver\n';
      job.session.run = async (_, { verb, input = '' }) => {
        steps.push(verb);
        if (verb === 'note') journal = JSON.parse(input);
        if (steps.length === 1) throw createUnreachableError();
      };
      assert.match(JSON.stringify(await driveNode(job)), /tls-rotator is stopping/u);
      assert.deepEqual(steps, ['note', 'annotate', 'note']);
    });
  });

  test("reports the node's own error when the manifest cannot be restored", async () => {
    const parked = createJob(() =>
      buildFacts({ manifest: { where: 'parked', ageMs: computeManifestRestoreTimeoutMs(OIDC) } }),
    );
    parked.job.session.run = async () => {
      throw new ColonnadeError('unprocessable', 'unpark: exit code 1: mv: Read-only file system');
    };
    assert.deepEqual(await driveNode(parked.job), {
      end: 'stopped',
      step: 'unpark',
      unfinished: true,
      output:
        'unpark: exit code 1: mv: Read-only file system. The new CA is still in place. The manifest is still parked in colonnade-tls, next to its own folder',
    });
  });
});
