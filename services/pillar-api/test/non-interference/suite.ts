// A team's answers depend only on records that it may read. Its requests change only records that it owns, and never
// gain it another team's. Two estates differ in what the web team can't read, and get the same requests.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { OPERATIONS, type Operation } from '@colonnade/contracts';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { IF_MATCH_ANY, sendOk } from '@colonnade/test-support/pillar-api/review-requests';
import { fc } from '@colonnade/test-support/property';
import { soakTest } from '@colonnade/test-support/soak-test';
import { EXTRA_KINDS, GUESS, HIDDEN, MAX_EXTRAS, startTwinEstate, type TwinEstate } from './estate.ts';
import { arbitraryRequest, describeRequest, type GeneratedRequest, listRequests } from './requests.ts';
import { normalize, observe } from './send.ts';

type Member = keyof TwinEstate['members'];
const MEMBERS: readonly Member[] = ['viewer', 'editor', 'reader', 'member', 'ci'];
const HIDDEN_MARK = `${HIDDEN}-`;
/** Foreign records that both estates share. Only a refusal may repeat their names. */
const FOREIGN_NAMES =
  /\$(?:db|mixed|lookup|stage)|(?<![\da-f])db-1|db-sync|db-prod|"id":"db"|moved-(?:db|web)|colonnade_secret\/\w/u;
const operations = (OPERATIONS as readonly Operation[]).filter(
  ({ permission }) => permission !== 'anonymous',
);
const isRead = ({ method, floor }: Operation) => method === 'GET' || !floor;
const READS = operations.filter(isRead);
/** These need a secret, so they run before the writes that can make it plain. */
const needsSecret = ({ name }: Operation) => /\/:pid\/(?:replace|reveal|rotate)$/u.test(name);
const WRITES = operations
  .filter((operation) => !isRead(operation) && operation.method !== 'DELETE')
  .sort((a, b) => Number(needsSecret(b)) - Number(needsSecret(a)));
const DELETIONS = operations.filter(({ method }) => method === 'DELETE').reverse();

/** The `own` operations that can't succeed here, each with the reason. */
const CANNOT_SUCCEED: Readonly<Record<string, string>> = {
  'POST /services/:id/webhook-secret/rotate': 'it needs a webhook, which test/events/teams-suite.ts has',
};

export function defineNonInterferenceTests(prepareEnv?: () => Promise<Record<string, string>>): void {
  // Roles are judged in the same way on every store, so the soak run repeats each request for each role only on SQLite.
  const isExhaustive = isSoakTest && prepareEnv === undefined;
  const resources = new AsyncDisposableStack();
  const successes: (readonly [Member, GeneratedRequest])[] = [];
  let first: TwinEstate;
  let second: TwinEstate;
  let foreignBefore: string[];
  const firstPart = { word: 'first', guessable: GUESS, extras: EXTRA_KINDS };
  const start = async (hiddenPart: Parameters<typeof startTwinEstate>[0]) =>
    resources.use(await startTwinEstate(hiddenPart, await prepareEnv?.()));

  before(async () => {
    first = await start(firstPart);
    const anyExtras = fc.array(fc.constantFrom(...EXTRA_KINDS), { maxLength: MAX_EXTRAS });
    const [extras = []] = await fc.sample(anyExtras, { numRuns: 1 });
    second = await start({ word: 'other', guessable: 'another', extras: extras.slice(1) });
    foreignBefore = await readForeignState(first);
  });
  after(() => resources.disposeAsync());

  /** Events reach an inbox in the background, so its counts get a few seconds to agree. */
  async function observeBoth(member: Member, request: GeneratedRequest) {
    const deadlineMs = request.operation.name === 'GET /services/:id/subscription' ? Date.now() + 5000 : 0;
    for (;;) {
      const [seen, twin] = await Promise.all([
        observe(first, first.members[member], request),
        observe(second, second.members[member], request),
      ]);
      const maskCounts = (text: string) => text.replaceAll(/(?<="waiting\w*":)\d+/gu, 'N');
      const differsInCounts = seen.text !== twin.text && maskCounts(seen.text) === maskCounts(twin.text);
      if (!differsInCounts || Date.now() >= deadlineMs) return [seen, twin] as const;
      await sleep(100);
    }
  }
  async function assertSameAnswers(steps: readonly (readonly [Member, GeneratedRequest])[]): Promise<void> {
    const violations: string[] = [];
    for (const [member, request] of steps) {
      const [seen, twin] = await observeBoth(member, request);
      const report = (problem: string) =>
        violations.push(`${member}: ${describeRequest(request)} ${problem}`);
      // A plan reports its refusals with status 200.
      const isRefusal = seen.status >= 300 || seen.text.includes('"problems":[{');
      const foreignName = isRefusal ? null : FOREIGN_NAMES.exec(seen.text);
      if (seen.status < 300) successes.push([member, request]);
      if (seen.text.includes(HIDDEN_MARK))
        report(`shows a foreign record: ${excerpt(seen.text, seen.text.indexOf(HIDDEN_MARK))}`);
      else if (foreignName) report(`names a foreign record: ${excerpt(seen.text, foreignName.index)}`);
      else if (seen.status !== twin.status) report(`gives ${seen.status} or ${twin.status}`);
      else if (toComparable(request, seen.text) !== toComparable(request, twin.text))
        report(`differs: ${describeDifference(seen.text, twin.text)}`);
      else if (seen.status >= 500) report(`fails: ${excerpt(seen.text, 100)}`);
      else if (request.operation.team === 'never' && seen.status !== 403) report(`gives ${seen.status}`);
    }
    assertNone(violations);
  }
  async function assertForeignStateKept(): Promise<void> {
    assertNone([...new Set(await readForeignState(first)).symmetricDifference(new Set(foreignBefore))]);
  }
  const sweep = (list: readonly Operation[], member: Member = 'member') =>
    assertSameAnswers(list.flatMap(listRequests).map((request) => [member, request] as const));

  test('every read gets the same answer', async () => {
    for (const member of isExhaustive ? MEMBERS : ['member' as const]) await sweep(READS, member);
  });

  // Digests cover random IDs, so they can't be compared between the estates.
  test('a change to a hidden value changes no digest', async () => {
    const plans = READS.filter(({ name }) => /\/(?:plan|effects)$/u.test(name)).flatMap(listRequests);
    const readDigests = async () => {
      const digests = [];
      for (const request of plans) digests.push((await observe(first, first.members.member, request)).digest);
      return digests;
    };
    const setHiddenPort = (estate: TwinEstate, value: string) =>
      sendOk(
        estate.admin,
        `PUT /pillars/${estate.handles.get('db')}?emergency=true`,
        { value },
        IF_MATCH_ANY,
      );
    const previous = await readDigests();
    assert.ok(new Set(previous).size > 2);
    await Promise.all([setHiddenPort(first, 'changed'), setHiddenPort(second, 'changed')]);
    assert.deepEqual(await readDigests(), previous);
    await Promise.all([setHiddenPort(first, GUESS), setHiddenPort(second, 'another')]);
  });

  test('every write gets the same answer, and leaves the same to read', async () => {
    await sweep(WRITES);
    if (isExhaustive) await sweep(READS);
  });

  soakTest("the team's writes store what an admin's would", async () => {
    const third = await start(firstPart);
    for (const [, request] of successes.filter(([, { operation }]) => !isRead(operation)))
      assert.ok((await observe(third, third.adminNamesake, request)).status < 300, describeRequest(request));
    // Ciphertexts differ, and only a member's subscription is limited to the team.
    const readPlainRecords = async (estate: TwinEstate) =>
      new Set(
        (await readRecords(estate)).map((record) => record.replace(/"\$enc":\{.*?\}|"team":"web",/u, '')),
      );
    assertNone([...(await readPlainRecords(first)).symmetricDifference(await readPlainRecords(third))]);
  });

  test("the team's CI job gets the same answers", () =>
    sweep(
      [...READS, ...WRITES].filter(({ permission }) => isExhaustive || permission === 'self:read'),
      'ci',
    ));

  test('random requests from every role get the same answers', async () => {
    const requests = fc.oneof(
      ...[...READS, ...WRITES].filter(({ team }) => team === 'own').map(arbitraryRequest),
    );
    const count = isExhaustive ? 2000 : 200;
    await assertSameAnswers(
      await fc.sample(fc.tuple(fc.constantFrom(...MEMBERS), requests), { numRuns: count }),
    );
  });

  test("foreign records are unchanged, and the team's hosts gained no foreign secret", async () => {
    assert.ok(foreignBefore.some((record) => record.includes('"db/password"')));
    await assertForeignStateKept();
    // A subscription may name any scope, because it stays limited to the team.
    const ownRecords = (await readRecords(first))
      .filter((record) => isOwn(record) && !/"kind":"service".*"team":"web"/u.test(record))
      .map((record) => (record.includes('"web-shared"') ? record.replace('"db"', '') : record));
    assertNone(
      ownRecords.filter((record) => /"(?:db|db-prod|m1\.secrets)"|"!secret-ref":"(?!web\/)/u.test(record)),
    );
  });

  test('every deletion gets the same answer, and leaves foreign records alone', async () => {
    await sweep(DELETIONS);
    await assertForeignStateKept();
  });

  test("the team's subscription gets the same events", async () => {
    const read = async (estate: TwinEstate) =>
      (await estate.drainEvents()).map((event) => normalize(estate, event));
    const [events, twins] = await Promise.all([read(first), read(second)]);
    assertNone(events.filter((event) => event.includes(HIDDEN_MARK) || FOREIGN_NAMES.test(event)));
    assertNone([...new Set(events).symmetricDifference(new Set(twins))]);
  });

  test('the team can use every operation that is meant for it', () => {
    assert.ok(
      successes.some(
        ([member, { operation }]) => member === 'ci' && operation.path === '/estate-files/apply',
      ),
    );
    const used = new Set(successes.map(([, { operation }]) => operation.name));
    const unused = operations.filter(({ name, team }) => team === 'own' && !used.has(name));
    assertNone([
      ...new Set(unused.map(({ name }) => name)).symmetricDifference(new Set(Object.keys(CANNOT_SUCCEED))),
    ]);
  });
}

/** Which row comes first can depend on random IDs, so a short page only shows whether another follows. */
function toComparable({ query, body }: GeneratedRequest, text: string): string {
  return 'limit' in query || 'limit' in body ? String(text.includes('"next_cursor":null')) : text;
}

function assertNone(violations: readonly string[]): void {
  assert.ok(violations.length === 0, `\n${violations.join('\n')}`);
}

/** Reads the export as an admin, with one line for each record. */
async function readRecords(estate: TwinEstate): Promise<string[]> {
  const headers = { authorization: `Bearer ${estate.admin.token}` };
  const response = await fetch(`${estate.admin.url}/export?format=json`, { headers });
  assert.equal(response.status, 200);
  return normalize(estate, await response.text())
    .split('\n')
    .filter((record) => !record.includes('"kind":"estate"'));
}

/** Judges by the names in the test, and not by the code under test. The team takes the free ID `db-gone`. */
function isOwn(record: string): boolean {
  return (
    /"(?:id|collection_id|minion_id)":"(?:web|cache|db-gone)|"parent(?:_id)?":"(?:web|cache)|\$web-task|"tgt_id":"RANDOM/u.test(
      record,
    ) && !record.includes(HIDDEN_MARK)
  );
}

async function readForeignState(estate: TwinEstate): Promise<string[]> {
  const paths = [
    '/explain?master=m1&minion_id=db-1',
    '/services/db-sync',
    '/tasks/$db-task',
    '/tasks/$mixed-task',
    '/proposals/$db-proposal',
    '/protections',
    '/repositories/db',
  ];
  const views = [];
  for (const path of paths) {
    const url = path.replace(/\$(.+)/u, (_, name: string) => String(estate.handles.get(name)));
    views.push(JSON.stringify({ ...(await sendOk(estate.admin, `GET ${url}`)), clock: undefined }));
  }
  return [...(await readRecords(estate)).filter((record) => !isOwn(record)), ...views];
}

function describeDifference(text: string, other: string): string {
  const index = [...text].findIndex((character, position) => character !== other[position]);
  return `${excerpt(text, index)} or ${excerpt(other, index)}`;
}

function excerpt(text: string, index: number): string {
  return text.slice(Math.max(0, index - 80), index + 80).replaceAll('\n', ' ');
}
