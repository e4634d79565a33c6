import assert from 'node:assert/strict';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { after, before, describe, test } from 'node:test';
import { ColonnadeError } from '@colonnade/contracts';
import { skipWithoutNodes } from '@colonnade/test-support/kube-nodes/network';
import { startNodes, type TestNode, type TestNodes } from '@colonnade/test-support/kube-nodes/nodes';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type DriveNodeResult, driveNode } from '../src/nodes/drive-node.ts';
import { createNodeSession, type NodeSession, type NodeSessionAccess } from '../src/nodes/session.ts';
import { sha256Hex } from '../src/rules/certificates.ts';
import type { OidcSpec } from '../src/spec.ts';
import { parseKnownHosts } from '../src/ssh/known-hosts.ts';

const CA = '/etc/kubernetes/pki/ingress-ca.crt';
const MANIFEST = '/etc/kubernetes/manifests/kube-apiserver.yaml';
const WAIT_OPTIONS = { limitMs: 120_000, everyMs: 250 };
/** Arming and parking must each finish within this time, even on a slow machine. */
const RESTORE_MS = 10_000;

describe('a node whose rotator dies', {
  skip: skipWithoutNodes(),
  timeout: 1_200_000,
}, () => {
  let plane: TestNodes;
  let node: TestNode;
  let session: NodeSession;
  let access: NodeSessionAccess;
  before(async () => {
    plane = await startNodes({
      count: 1,
      standIn: true,
      pki: { 'ingress-ca.crt': 'first\n' },
      flags: () => [`--oidc-ca-file=${CA}`],
    });
    [node] = plane.nodes as [TestNode];
    access = {
      ssh: {
        port: 22,
        user: 'root',
        privateKey: plane.sshKey,
        knownHosts: parseKnownHosts(plane.knownHosts),
      },
      paths: { manifest: MANIFEST, ca: CA, key: undefined },
      probe: { port: 6443, serverName: 'kubernetes.default.svc', ca: plane.ca, authorization: undefined },
    };
    session = createNodeSession(node);
    await waitFor('the API server', () => session.isReady(access), WAIT_OPTIONS);
  });
  after(async () => {
    await session?.[Symbol.asyncDispose]();
    await plane?.[Symbol.asyncDispose]();
  });

  const failures: string[] = [];
  /** @param options.dies the number of changes to the node after which the rotator dies */
  const drive = (
    bundle: string,
    { dies = Number.POSITIVE_INFINITY, minWaitMs = 0 } = {},
  ): Promise<DriveNodeResult> => {
    let changes = 0;
    const restart = { minimumWaitSeconds: 0, stopTimeoutSeconds: 30, readyTimeoutSeconds: 90 };
    const crashingSession: NodeSession = {
      ...session,
      async run(nodeAccess, step) {
        if (changes >= dies) throw new ColonnadeError('internal', 'killed');
        changes += 1;
        return session.run(nodeAccess, step);
      },
    };
    const stop = new AbortController();
    return driveNode({
      session: crashingSession,
      access,
      pollMs: 200,
      stop: stop.signal,
      canBegin: () => true,
      isLeader: () => true,
      isOutdated: () => false,
      isClusterReachable: async () => true,
      hasReadyPeer: async () => false,
      oidc: { restart } as OidcSpec,
      plan: {
        attempt: 'first',
        target: sha256Hex(bundle),
        keyTarget: undefined,
        minWaitMs,
        goneTimeoutMs: 30_000,
        readyTimeoutMs: 90_000,
      },
      payload: { bundle, key: undefined },
      checkGates: async () => ({ gate: undefined }),
      onPhase: async () => {},
      onStep: async () => {},
      // A dead rotator does not retry.
      onStepFailed: async (_, { message }) => {
        failures.push(message);
        stop.abort();
      },
    });
  };
  const readCa = () => readFile(node.file('etc/kubernetes/pki/ingress-ca.crt'), 'utf8');
  const readProcessIds = async () => (await session.readFacts(access)).processes.map(({ id }) => id).join();

  for (const dies of [0, 1, 2, 3, 4, 5]) {
    test(`after ${dies} steps is finished by the next rotator, with one restart`, async () => {
      const bundle = `bundle ${dies}\n`;
      const before = await readProcessIds();
      assert.notEqual((await drive(bundle, { dies })).end, 'done');
      assert.deepEqual(await drive(bundle), { end: 'done' });
      assert.equal(await readCa(), bundle);
      const { journal, processes, armed } = await session.readFacts(access);
      assert.deepEqual(
        { journal, armed, count: processes.length },
        { journal: undefined, armed: false, count: 1 },
      );
      const processIds = await readProcessIds();
      assert.notEqual(processIds, before);
      assert.deepEqual(await drive(bundle), { end: 'done' });
      assert.equal(await readProcessIds(), processIds, 'nothing more is to be done');
    });
  }

  const park = async (bundle: string, restoreMs: number, graceMs = 3_600_000) => {
    await drive(bundle, { dies: 3 });
    const { journal } = await session.readFacts(access);
    await session.run(access, { verb: 'arm', args: [String(restoreMs), String(graceMs)] });
    await session.run(access, {
      verb: 'park',
      args: [String(restoreMs)],
      input: `${JSON.stringify({ ...journal, parks: 1 })}\n`,
    });
    assert.equal((await session.readFacts(access)).manifest.where, 'parked');
  };
  const isManifestInPlace = async () => (await session.readFacts(access)).manifest.where === 'in-place';

  test('restores its own manifest if no rotator returns', async () => {
    await park('left alone\n', RESTORE_MS);
    await waitFor('the manifest', isManifestInPlace, WAIT_OPTIONS);
    await waitFor('the API server', () => session.isReady(access), WAIT_OPTIONS);
    assert.deepEqual(await drive('left alone\n'), { end: 'done' });
    assert.equal(await readCa(), 'left alone\n');
  });

  test('restores its old CA if no rotator returns and the new one crashes the API server', async () => {
    const before = await readCa();
    await node.setFatalCa('fatal\n');
    await park('fatal\n', RESTORE_MS, 3000);
    await waitFor('the old CA', async () => (await readCa()) === before, WAIT_OPTIONS);
    await waitFor('the API server', () => session.isReady(access), WAIT_OPTIONS);
    await node.setFatalCa(undefined);
    assert.deepEqual(await drive('fatal\n'), { end: 'done' });
    assert.equal(await readCa(), 'fatal\n');
  });

  test('restores its manifest and its old CA right after a reboot, long before the deadline', async () => {
    const before = await readCa();
    await park('rebooted\n', 3_600_000);
    await node.kill();
    await node.start();
    await waitFor('the manifest', isManifestInPlace, WAIT_OPTIONS);
    await waitFor('the API server', () => session.isReady(access), WAIT_OPTIONS);
    assert.equal(await readCa(), before);
    assert.deepEqual(await drive('rebooted\n'), { end: 'done' });
    assert.equal((await session.readFacts(access)).armed, false);
  });

  test('loses nothing when its connection drops in the middle of a command', async () => {
    // The manifest stays parked until the connection drops.
    const running = drive('dropped\n', { minWaitMs: 3_600_000 });
    await waitFor('the manifest to be parked', async () => !(await isManifestInPlace()), WAIT_OPTIONS);
    let hasEnded = false;
    const ended = running.finally(() => {
      hasEnded = true;
    });
    // Keep dropping the connection until a command is interrupted, because the session just reconnects if it drops
    // between commands.
    const drop = () => node.exec('pkill', '-f', 'sshd: root@notty').then(() => false);
    await waitFor('a command to be cut', () => hasEnded || drop(), { ...WAIT_OPTIONS, everyMs: 70 });
    assert.equal((await ended).end, 'waiting');
    assert.deepEqual(await drive('dropped\n'), { end: 'done' });
    assert.equal(await readCa(), 'dropped\n');
  });

  describe('loses nothing when sshd drops the connection during', () => {
    const hold = '/etc/kubernetes/hold';
    // Every change ends with a sync, so make the selected sync block until we release it.
    const script = `#!/bin/sh
read -r verb count <${hold} 2>/dev/null || count=0
if [ $count -gt 0 ] && tr '\\0' '\\n' </proc/$PPID/cmdline | grep -q -x "$verb"; then
  echo "$verb $((count - 1))" >${hold}
  if [ $count -eq 1 ]; then while [ -e ${hold} ]; do sleep 0.1; done; fi
fi
exec /etc/kubernetes/real-sync "$@"
`;
    before(async () => {
      await node.exec('cp', '/usr/bin/sync', '/etc/kubernetes/real-sync');
      await writeFile(node.file('etc/kubernetes/slow-sync'), script, { mode: 0o755 });
      await node.exec('mount', '--bind', '/etc/kubernetes/slow-sync', '/usr/bin/sync');
    });

    for (const [verb, sync] of [
      ['write', 2],
      ['park', 3],
      ['unpark', 1],
    ] as const) {
      test(verb, async () => {
        await writeFile(node.file(hold), `${verb} ${sync}\n`);
        const bundle = `dropped in ${verb}\n`;
        const running = drive(bundle);
        const isHeld = async () => (await readFile(node.file(hold), 'utf8')).trim() === `${verb} 0`;
        await waitFor(`${verb} to be held`, isHeld, WAIT_OPTIONS);
        await node.exec('pkill', '-f', 'sshd: root@notty');
        assert.notEqual((await running).end, 'done');
        await rm(node.file(hold));
        // The helper outlives its connection and finishes its change.
        const hasEnded = () =>
          node.exec('pgrep', '-f', 'colonnade-output-begins').then(
            () => false,
            ({ code }) => code === 1,
          );
        await waitFor('the cut command to end', hasEnded, WAIT_OPTIONS);
        assert.deepEqual(await drive(bundle), { end: 'done' });
        assert.equal(await readCa(), bundle);
        assert.equal((await session.readFacts(access)).processes.length, 1);
      });
    }
  });

  test('is left alone if its manifest cannot be moved atomically', async () => {
    const folder = '/etc/kubernetes/manifests';
    for (const [mode, reason] of [
      ['rw', /are not on one mount/u],
      ['ro', /are not on one mount|cannot be written to/u],
    ] as const) {
      await node.exec('mount', '--bind', '-o', mode, folder, folder);
      const before = await readCa();
      const result = await drive(`mounted ${mode}\n`);
      await node.exec('umount', '--lazy', folder);
      assert.equal(result.end, 'waiting', JSON.stringify(result));
      assert.match(failures.at(-1) ?? '', reason);
      assert.equal(await readCa(), before);
      assert.equal((await session.readFacts(access)).journal, undefined);
    }
  });

  test("keeps the file's owner and mode, and leaves no partial file on a full disk", async () => {
    await node.exec('chown', '4242:4242', CA);
    await node.exec('chmod', '0640', CA);
    assert.deepEqual(await drive('owned\n'), { end: 'done' });
    assert.equal((await node.exec('stat', '-c', '%u %g %a', CA)).trim(), '4242 4242 640');
    await node.exec(
      'sh',
      '-c',
      `mount -t tmpfs -o size=64k tmpfs /mnt && cp -a /etc/kubernetes/pki/. /mnt/ && mount --bind /mnt /etc/kubernetes/pki`,
    );
    await node.exec('sh', '-c', 'head -c 60000 /dev/zero > /etc/kubernetes/pki/filler || true');
    const before = await readProcessIds();
    const result = await drive(`${'x'.repeat(70_000)}\n`);
    assert.equal(result.end, 'waiting', JSON.stringify(result));
    assert.equal((await node.exec('cat', CA)).trim(), 'owned');
    assert.deepEqual(
      (await node.exec('ls', '-A', '/etc/kubernetes/pki')).split('\n').filter((name) => name.startsWith('.')),
      [],
    );
    assert.equal(await readProcessIds(), before);
    await node.exec('umount', '/etc/kubernetes/pki');
    assert.deepEqual(await drive('room again\n'), { end: 'done' });
  });
});
