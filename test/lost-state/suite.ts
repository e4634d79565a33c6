// Replaces the data in each place where Colonnade keeps state, keeps working, and puts the real data back.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import type { HealthProblem } from '@colonnade/contracts';
import { getCliPath } from '@colonnade/test-support/bundles';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { runInPipe } from '@colonnade/test-support/terminal';
import { waitFor } from '@colonnade/test-support/wait-for';
import { type Installation, type Layout, type Part, startInstallation } from './installation.ts';
import { startPillarClients } from './pillars.ts';
import { type Expectation, type Fault, PLACES, type Place, toStreamPattern } from './places.ts';
import { shareFile } from './shared-file.ts';
import { clearStorage, takeCopy, type WriteCopy } from './storage.ts';
import { startSubscriber } from './subscribers.ts';

type World = Awaited<ReturnType<typeof startWorld>>;

const LONG_WAIT = { limitMs: 120_000, everyMs: 500 };
/** Gives background jobs a chance to do harm. Nothing signals that they have done none. */
const BACKGROUND_WORK_MS = 4000;
/** The entries of an installation's folder that hold configuration or diagnostics, rather than state. */
const STATELESS = ['secrets', 'hooks.d', 'logs', '*-port'];

export function testLostState(layout: Layout): void {
  const places = PLACES.filter((place) => (place.layout ?? layout) === layout);
  let other: World;
  /** Rows share an installation until one of them fails. */
  let shared: World | undefined;
  before(async () => {
    other = await startWorld(layout, 'theirs');
    await other.stop(Object.keys(other.parts) as Part[]);
  });
  after(() => shared?.[Symbol.asyncDispose]());
  after(() => other?.[Symbol.asyncDispose]());

  test('the table has every folder and stream of an installation', () => {
    const list = (patterns: readonly string[]) => globSync(patterns, { cwd: other.stack.dir });
    const covered = list([...STATELESS, ...places.flatMap(({ files }) => files)]);
    const isMissing = (name: string) => !covered.some((file) => `${file}/`.startsWith(`${name}/`));
    assert.deepEqual(list(['*', toStreamPattern('*')]).filter(isMissing), []);
  });

  for (const place of places)
    for (const [fault, expectation] of Object.entries(place.faults) as [Fault, Expectation][]) {
      if (!isSoakTest && !expectation.isInShortForm) continue;
      test(`${place.name}: ${fault} data does no harm, and the real data recovers`, async () => {
        await using onFailure = new AsyncDisposableStack();
        const secretsDir = path.join(other.stack.dir, 'secrets');
        const world = onFailure.use(shared ?? (await startWorld(layout, 'ours', secretsDir)));
        shared = undefined;
        await runRow(world, place, await prepareFault(world, other, place, fault), expectation);
        onFailure.move();
        shared = world;
      });
    }
}

/** Starts and fills an installation. Any two have the same names in them, except for one subscriber. */
async function startWorld(layout: Layout, owner: string, secretsDir?: string) {
  await using onFailure = new AsyncDisposableStack();
  const installation = onFailure.use(await startInstallation(layout, secretsDir));
  const pillars = await startPillarClients(installation, owner);
  const subscribers = await Promise.all(
    ['shop', owner].map((id) => startSubscriber(installation, id, owner)),
  );
  const file = await shareFile(installation);
  await pillars.waitForPillars();
  onFailure.move();
  return { ...installation, pillars, subscribers, file };
}

async function prepareFault(world: World, other: World, place: Place, fault: Fault) {
  if (fault === 'empty') return undefined;
  if (fault === 'foreign') {
    await place.leaveWork?.(other);
    return await takeCopy(other, place);
  }
  await world.stop(place.parts);
  const writeCopy = await takeCopy(world, place);
  assert.deepEqual(await world.start(place.parts), []);
  await world.pillars.waitForWrite();
  await world.pillars.rotateKey();
  await world.pillars.waitForWrite();
  return writeCopy;
}

async function runRow(
  world: World,
  place: Place,
  writeWrongData: WriteCopy | undefined,
  { message, warning, logLine, keepsPillars }: Expectation,
): Promise<void> {
  const { pillars, subscribers } = world;
  await Promise.all(subscribers.map((subscriber) => subscriber.leaveEventWaiting()));
  const assertWorkDone = await place.leaveWork?.(world);
  if (warning) assert.doesNotMatch(await world.health.fetchWarningText(), warning);
  await world.stop(place.parts);
  const writeRealData = await takeCopy(world, place);
  await clearStorage(world, place);
  await writeWrongData?.(world);
  const inboxes = listInboxIncarnations(world);
  const refusals = await world.start(place.parts);

  if (keepsPillars) await pillars.waitForPillars(keepsPillars);
  await pillars.tryRequests();
  await delay(BACKGROUND_WORK_MS);
  await pillars.tryRequests();
  if (message !== undefined) {
    const isReported = async () => {
      assert.match([...refusals, await fetchHealthText(world)].join('\n'), message);
      return true;
    };
    await waitFor('the operator to be told', isReported, LONG_WAIT);
  }
  const isWarned = async () => warning?.test(await world.health.fetchWarningText());
  if (warning) await waitFor(String(warning), isWarned, LONG_WAIT);
  if (logLine !== undefined) {
    const isLogged = () =>
      place.parts.some((name) => logLine.test(readFileSync(world.parts[name].logFile, 'utf8')));
    await waitFor(String(logLine), isLogged, LONG_WAIT);
  }
  await Promise.all(subscribers.map((subscriber) => subscriber.assertNothingForeign()));
  await (await place.leaveWork?.(world))?.();
  if (keepsPillars) await pillars.waitForPillars(keepsPillars);
  if (place.parts.includes('hooks')) {
    // An empty stand-in consumes this change, and the real folder must still catch up with it.
    await pillars.changeEveryPillar();
    if (writeWrongData === undefined) await pillars.waitForPillars();
  }

  await world.stop(place.parts);
  assert.deepEqual(inboxes.difference(listInboxIncarnations(world)), new Set(), 'an inbox was deleted');
  await clearStorage(world, place);
  await writeRealData(world);
  assert.deepEqual(await world.start(place.parts), []);
  await pillars.waitForWrite();
  await place.followAdvice?.(world);
  await assertRecovered(world, place);
  await assertWorkDone?.();
  await waitFor('the warning to clear', async () => !(await isWarned()), LONG_WAIT);
}

async function assertRecovered({ pillars, subscribers, file, health }: World, place: Place): Promise<void> {
  await pillars.waitForPillars();
  await Promise.all(subscribers.map((subscriber) => subscriber.assertIntact(place)));
  assert.equal(await waitFor('the shared file', file.fetchKey, LONG_WAIT), file.key);
  await pillars.waitForAuditRecords();
  const isHealthy = async () => {
    const { problems } = await health.fetchReport();
    assert.deepEqual(
      problems.filter(({ check = '' }) => ['installation', 'restart', 'service'].includes(check)),
      [],
    );
    return true;
  };
  await waitFor('health to recover', isHealthy, LONG_WAIT);
}

/** Returns the problems from `health`, or from `colonnade status` if the store doesn't know the admin. */
function fetchHealthText({ health, stack }: World): Promise<string> {
  const env = {
    HOME: path.join(stack.dir, 'logs'),
    COLONNADE_NATS_URL: stack.nats.url,
    COLONNADE_NATS_NKEY_FILE: stack.secrets.busNkeyFiles.operator,
  };
  return health.fetchProblemText().catch(async () => {
    const { stdout } = await runInPipe([process.execPath, getCliPath(), 'status', '--json'], {
      env,
      cwd: stack.dir,
    });
    return JSON.parse(stdout)
      .problems.map(({ title, detail }: HealthProblem) => `${title}. ${detail}`)
      .join('\n');
  });
}

/** Reads the exchange's files, because the API shows only its own inboxes. A recreated inbox has a new incarnation. */
function listInboxIncarnations({ stack }: Installation): Set<string> {
  const files = globSync(path.join(stack.dir, 'exchange/jetstream/jetstream/*/streams/INBOX_*/meta.inf'));
  return new Set(files.map((file) => JSON.parse(readFileSync(file, 'utf8')).metadata.incarnation));
}
