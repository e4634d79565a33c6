import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import type { HealthProblem, SaltAnswer } from '@colonnade/contracts';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { readDeployConfig } from '../src/deploy-config.ts';
import { deliverMessage } from '../src/notify/deliver.ts';
import { composeMessage } from '../src/notify/message.ts';
import { toObservation } from '../src/notify/observe.ts';
import { isSaltNews, recordSaltDelivered, type TrackedSalt, trackSalt } from '../src/notify/salt-news.ts';
import { NOTIFY_STATE_FILE, openFileStateStore, readState, writeState } from '../src/notify/state.ts';
import {
  listMentioned,
  recordDelivered,
  recordUndelivered,
  selectNews,
  type TrackedProblem,
  trackProblems,
} from '../src/notify/track.ts';
import { toYaml } from '../src/text.ts';

type Sample = Partial<HealthProblem> & { check: string; about: string; title: string; part?: string };

const NATS: Sample = { check: 'service', about: 'NATS', title: 'No NATS', unknown: ['service', 'disk'] };
const OUTBOX: Sample = { check: 'outbox', about: 'outbox', title: 'An event waits' };
const OTHER_DISK: Sample = { check: 'disk', about: 'crypto-kms on a', title: 'Little room', urgency: 'soon' };
const createDisk = (freeMib: number): Sample => ({
  check: 'disk',
  about: 'audit-sink on a',
  part: 'audit-sink',
  title: `${freeMib} MiB free`,
  urgency: freeMib < 16 ? 'now' : 'soon',
});

const toEntries = (samples: Sample[]): Parameters<typeof toObservation>[0] => ({
  problems: samples.map((sample) => ({ kind: 'service', urgency: 'now', detail: 'Fix it.', ...sample })),
  findings: samples.map((sample) => ({ ...sample, text: sample.title })),
});

/** @returns a function that runs a number of checks, and returns their messages without the first two lines */
function createWatcher(isCluster = false, onMessage = (_text: string): unknown => undefined) {
  let problems: TrackedProblem[] = [];
  let trackedSalt: TrackedSalt | undefined;
  const check = (samples: Sample[], canDeliver: boolean, salt: SaltAnswer): string[] => {
    const observation = toObservation(toEntries(samples));
    problems = trackProblems(problems, observation);
    trackedSalt = trackSalt(trackedSalt, salt);
    const allNews = selectNews(problems, isCluster);
    const context = { installation: 'a', salt, open: [], observed: observation.problems, isFirst: false };
    const { text, news } = composeMessage({ ...allNews, ...context });
    recordUndelivered(allNews);
    if (!canDeliver || (listMentioned(allNews).length === 0 && !isSaltNews(trackedSalt))) return [];
    recordDelivered(news, true);
    trackedSalt = recordSaltDelivered(trackedSalt, salt);
    onMessage(text);
    return [text.trim().split('\n\n').slice(2).join('\n').replaceAll('\n', ' | ')];
  };
  return (count: number, samples: Sample[], canDeliver = true, salt: SaltAnswer = { gets_pillars: 'yes' }) =>
    Array.from({ length: count }, () => check(samples, canDeliver, salt)).flat();
}

test('reports a lasting problem once, and again only when it becomes urgent or is fixed', () => {
  const run = createWatcher();
  assert.deepEqual([...run(2, [OUTBOX]), ...run(5, [])], []);
  assert.deepEqual(run(3, [createDisk(900)]), ['Soon: 900 MiB free. Fix it.']);
  assert.deepEqual([...run(99, [createDisk(800)]), ...run(2, []), ...run(2, [createDisk(1)])], []);
  assert.deepEqual(run(9, [createDisk(0)]), ['Now: 0 MiB free. Fix it.']);
  assert.deepEqual([...run(9, [createDisk(20)]), ...run(9, [createDisk(0)])], []);
  assert.deepEqual(run(99, []), ['Fixed: 0 MiB free']);
});

test('a problem that keeps coming back stays open', () => {
  const run = createWatcher();
  const messages = Array.from({ length: 20 }, () => [...run(5, [OUTBOX]), ...run(5, [])]).flat();
  const appeared = 'Now: An event waits. Fix it.';
  const fixed = 'Fixed: An event waits';
  assert.deepEqual(messages, [appeared, fixed, appeared]);
  assert.deepEqual(run(99, []), [fixed]);
  assert.deepEqual([...run(3, [OUTBOX]), ...run(3, [])], [appeared, fixed]);
});

test('a problem that cannot be seen is not fixed', () => {
  const causes: Sample[] = [
    NATS,
    { check: 'service', about: 'audit-sink', title: 'No audit-sink' },
    { check: 'host', about: 'a', title: 'No host' },
    { check: 'unknown', about: 'the evidence for disk', title: 'No evidence' },
  ];
  for (const cause of causes) {
    const run = createWatcher();
    run(3, [createDisk(900)]);
    assert.deepEqual(run(99, [cause]), [`Now: ${cause.title}. Fix it.`]);
    assert.deepEqual(run(9, [createDisk(900)]), [`Fixed: ${cause.title}`]);
  }
});

test('a problem that is listed under its cause is neither news nor fixed', () => {
  const report = { ...toEntries([createDisk(0), OUTBOX]), condensed: toEntries([createDisk(0)]) };
  const { problems, isHidden } = toObservation(report);
  assert.partialDeepStrictEqual(problems, [{ title: '0 MiB free' }]);
  assert.equal(problems.length, 1);
  assert.ok(isHidden({ ...OUTBOX, key: 'outbox outbox' }));
});

test('a restart is reported once, and never as fixed', () => {
  const run = createWatcher();
  const restart: Sample = { check: 'restarted', about: 'NATS', title: 'Restarted', urgency: 'soon' };
  for (const _ of [1, 2])
    assert.deepEqual([...run(60, [restart]), ...run(5, [])], ['Soon: Restarted. Fix it.']);
});

test('disks that clear a check or two apart are reported as fixed in one message', () => {
  const run = createWatcher();
  const restarting: Sample = { check: 'service', about: 'audit-sink', title: 'No audit-sink' };
  run(3, [createDisk(0), OTHER_DISK]);
  assert.deepEqual([...run(2, [restarting]), ...run(9, [])], ['Fixed: 0 MiB free | Fixed: Little room']);
});

test('a fixed disk does not take along one that is still full or has relapsed, or any other problem', () => {
  const fixed = ['Fixed: Little room'];
  for (const [other, absentChecks, hasRelapsed] of [
    [createDisk(900), 0, false],
    [createDisk(900), 2, true],
    [OUTBOX, 2, false],
  ] as const) {
    const run = createWatcher();
    if (hasRelapsed) assert.equal([...run(3, [other]), ...run(3, [])].length, 2);
    run(3, [other, OTHER_DISK]);
    assert.deepEqual([...run(3 - absentChecks, [other]), ...run(absentChecks, [])], fixed);
  }
});

test('a fixed disk does not repeat the message about one that was fixed earlier', () => {
  const run = createWatcher();
  run(3, [createDisk(900), OTHER_DISK]);
  assert.deepEqual(run(3, [OTHER_DISK]), ['Fixed: 900 MiB free']);
  assert.deepEqual(run(9, []), ['Fixed: Little room']);
});

test('a service that keeps crashing is not fixed along with another one', () => {
  const run = createWatcher();
  const crashing: Sample = { check: 'service', about: 'audit-sink', title: 'No audit-sink' };
  run(3, [crashing, { check: 'service', about: 'hook-runner', title: 'No hook-runner' }]);
  assert.deepEqual([...run(2, [crashing]), ...run(1, []), ...run(9, [crashing])], ['Fixed: No hook-runner']);
});

test('the effects of an outage or a full disk are reported only if they outlast it', () => {
  for (const cause of [NATS, createDisk(0)]) {
    const run = createWatcher();
    assert.equal([...run(5, [cause]), ...run(200, [cause, OUTBOX])].length, 1);
    assert.deepEqual(run(9, [OUTBOX]), [`Now: An event waits. Fix it. | Fixed: ${cause.title}`]);
  }
});

test('a full disk hides nothing for long in a cluster, or once it has some room', () => {
  for (const [isCluster, freeMib] of [
    [true, 0],
    [false, 900],
  ] as const) {
    const run = createWatcher(isCluster);
    run(3, [createDisk(0)]);
    assert.deepEqual(run(70, [createDisk(freeMib), OUTBOX]), ['Now: An event waits. Fix it.']);
  }
});

test('news that could not be delivered is kept, even if the problem is over or out of sight', () => {
  const run = createWatcher();
  run(5, [OUTBOX, createDisk(900)], false);
  run(5, [NATS], false);
  assert.deepEqual(run(9, [NATS]), [
    'Now: No NATS. Fix it. | Soon: 900 MiB free. The latest check did not see it. | Fixed before it could be reported: An event waits',
  ]);
});

test('a message keeps each problem on its line, and stays short', () => {
  const emergency = { check: 'emergency', about: '1', title: 'Reason:\n.\n~!id\u001b' };
  assert.deepEqual(createWatcher()(3, [emergency]), ['Now: Reason: . ~!id . Fix it.']);
  const many = Array.from({ length: 500 }, (_, index) => ({ ...OUTBOX, about: String(index) }));
  assert.match(createWatcher()(9, many).join(), /^(?:Now: [^|]+\| )+And 4\d\d more like these\.$/u);
});

test('long problems stay within the limits of mail and chat, and each one is reported in the end', () => {
  const run = createWatcher(false, (text) => {
    assert.ok(text.length < 2000, `${text.length} characters`);
    for (const line of text.split('\n')) {
      assert.ok(Buffer.byteLength(line) <= 998, `a line of ${Buffer.byteLength(line)} bytes`);
      assert.match(line, /^(?![.~])/u);
      assert.ok(line.isWellFormed());
    }
  });
  const problems = ['. ', '~', '€', '😀', 'x', 'y', 'z'].map((text, index) => ({
    check: `check-${index}`,
    about: 'a',
    title: `Problem ${index} ${'t'.repeat(400)}`,
    detail: text.repeat(3000),
  }));
  const salt = { gets_pillars: 'no', cause: '€'.repeat(3000), action: '~'.repeat(3000) } as const;
  // They are over before most of them have had their turn.
  const text = [...run(4, problems, true, salt), ...run(20, [])].join(' | ');
  for (const index of problems.keys()) {
    assert.match(text, new RegExp(`(?:Now|Fixed before it could be reported): Problem ${index}`, 'u'));
    assert.equal(text.match(new RegExp(`Fixed[a-z ]*: Problem ${index}`, 'gu'))?.length, 1);
  }
});

test('an urgent problem that lasts is repeated daily, together with the other urgent ones', () => {
  const run = createWatcher();
  const hook: Sample = { check: 'hook', about: 'a', title: 'A hook failed' };
  assert.equal([...run(100, [OUTBOX, OTHER_DISK]), ...run(1342, [OUTBOX, OTHER_DISK, hook])].length, 2);
  const reminder = ['Still urgent: An event waits. Fix it. | Still urgent: A hook failed. Fix it.'];
  assert.deepEqual(run(1, [OUTBOX, OTHER_DISK, hook], false), []);
  assert.deepEqual(run(1, [OUTBOX, OTHER_DISK, hook]), reminder);
  assert.deepEqual(run(1439, [OUTBOX, OTHER_DISK, hook]), []);
  assert.deepEqual(run(1, [OUTBOX, OTHER_DISK, hook]), reminder);
  assert.equal(run(3000, [OTHER_DISK]).length, 1, 'only that the urgent ones are fixed');
});

test('a full disk is still repeated daily after the service that reported it has stopped', () => {
  const run = createWatcher();
  const stopped: Sample = { check: 'service', about: 'audit-sink', title: 'No audit-sink' };
  const sameDisk = { ...createDisk(0), about: 'crypto-kms on a', part: 'crypto-kms' };
  run(3, [createDisk(0)]);
  assert.deepEqual(run(1440, [sameDisk, stopped]), []);
  for (const _ of [1, 2]) assert.match(run(1440, [sameDisk, stopped]).join('\n'), /^.*0 MiB free.*$/u);

  const seen = createWatcher();
  seen(3, [createDisk(0)]);
  assert.deepEqual(seen(2000, [createDisk(0), OUTBOX]), ['Still urgent: 0 MiB free. Fix it.']);
});

test('it is news when Salt goes from some pillars to none, but not each time that it wavers', () => {
  const answers: string[] = [];
  const run = createWatcher(false, (text) => answers.push(String(/: (\w+)/u.exec(text)?.[1])));
  run(9, [createDisk(0)]);
  for (const answer of ['partly', 'no', 'partly', 'no', 'yes'] as const)
    run(20, [createDisk(0)], true, { gets_pillars: answer });
  assert.deepEqual(answers, ['yes', 'partly', 'no', 'yes']);
});

test('a change for Salt is news, even while a full disk holds back its effects', () => {
  const firstLines: string[] = [];
  const run = createWatcher(false, (text) => firstLines.push(String(text.split('\n')[0])));
  const failing = { gets_pillars: 'no', cause: 'The disk is full', action: 'Free it.' } as const;
  run(9, [createDisk(0)]);
  run(2, [createDisk(0), OUTBOX], true, failing);
  run(9, [createDisk(0)], true, { gets_pillars: 'unknown' });
  run(99, [createDisk(0), OUTBOX], true, failing);
  run(99, [createDisk(0), OUTBOX]);
  const working = 'Salt gets pillars: yes.';
  assert.deepEqual(firstLines, [working, 'Salt gets pillars: no. The disk is full. Free it.', working]);
});

test('the command gets the text as it is, and one that hangs is killed with its children', async () => {
  await using dir = await tempDir('notify');
  const text = `$(touch ran) \`touch ran\` '"; touch ran\n`;
  await deliverMessage('cat > message', text, { cwd: dir.path });
  assert.equal(readFileSync(path.join(dir.path, 'message'), 'utf8'), text);
  assert.ok(!existsSync(path.join(dir.path, 'ran')));
  await assert.rejects(
    deliverMessage(`trap '' TERM; sleep 600 & echo $! > pid; wait`, text, { cwd: dir.path, timeoutMs: 2000 }),
    /did not finish within 2 s/u,
  );
  const pid = Number(readFileSync(path.join(dir.path, 'pid'), 'utf8'));
  await waitFor('the child to end', () => {
    assert.throws(() => process.kill(pid, 0), /ESRCH/u);
    return true;
  });
});

test('the newest intact copy of the state counts', async () => {
  await using disk = await tempDir('notify');
  await using memory = await tempDir('notify');
  const store = openFileStateStore([disk.path, memory.path]);
  const state = await readState(store);
  await writeState(store, Object.assign(state, { announcedCommand: 'the longer one' }));
  await writeState(openFileStateStore([memory.path]), Object.assign(state, { announcedCommand: 'newer' }));
  assert.equal((await readState(store)).announcedCommand, 'newer');
  writeFileSync(path.join(memory.path, NOTIFY_STATE_FILE), '{"serial": 9, "prob');
  assert.equal((await readState(store)).announcedCommand, 'the longer one');
});

test('"notify" is a command or a mapping, and its errors quote neither', async () => {
  await using dir = await tempDir('notify');
  const file = path.join(dir.path, 'colonnade.yaml');
  const read = (text: string) => {
    writeFileSync(file, `hosts: [a]\n${text}`);
    return readDeployConfig(file).notify;
  };
  assert.deepEqual(read('notify: mail ops'), { command: 'mail ops' });
  const notify = { command: 'cat', heartbeat: 'https://b/c' };
  assert.deepEqual(read(toYaml({ notify })), notify);
  assert.throws(() => read('notify:'), /notify.*is empty/u);
  assert.throws(() => read('notify: [mail, ops]'), /notify: must be a command/u);
  assert.throws(() => read('notify: {heartbeat: "https://b"}'), /notify\.command: is missing/u);
  assert.throws(() => read('notify: {command: cat, hartbeat: x}'), /did you mean "heartbeat"/u);
  assert.throws(() => read('notify: {command: cat, heartbeat: b/c}'), /heartbeat: must begin with [^b]*$/u);
});
