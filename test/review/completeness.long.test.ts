// Generates changes, and compares their three reviews with what pillar-merger gives the minions before and after.
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { test } from 'node:test';
import { runInProcess } from '@colonnade/test-support/cli/in-process';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { fc } from '@colonnade/test-support/property';
import { createEstateWriter, startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { fromPlain, toPlain } from '@colonnade/value';
import { parseDocument } from 'yaml';
import { browserSkipReason, type ConsoleTab, launchBrowser, openTab } from '../console/browser.ts';
import { addUser } from '../console/estate.ts';

type Edit =
  { host: string; collections: string[] } | { scope: string; name: string; shape: keyof typeof SHAPES };
/** Files can't rename, move or delete a minion, so these steps have no Markdown review. */
type Departure = { leaves: keyof typeof DEPARTURES; collections: string[] };
type Step = Edit | Departure;
/** A minion's merged pillars as text, by name. */
type Pillars = Map<string, string>;
/** The rows of each section, by its title. */
type Review = Map<string, string[]>;

/** Each written value has a word of its own, such as `w12w`, by which it can be recognized. */
const SHAPES = {
  text: (word: string) => word,
  mapping: (word: string) => `{user: ${word}, port: 22}`,
  reference: (word: string) => `{user: ${word}, store: !ref redis}`,
  // No minion has an inventory.
  grain: (word: string) => `{user: ${word}, site: !ref 'colonnade:grains:site'}`,
  // More fields than the effects have rows.
  huge: (word: string) => `{${Array.from({ length: 1100 }, (_, i) => `k${i}: ${word}`).join(', ')}}`,
  deleted: () => undefined,
};
/** The last arguments of each command, and the master and ID under which `m/till-1` asks afterward. */
const DEPARTURES = {
  rename: { words: ['kiosk-1', '--yes'], master: 'm', id: 'kiosk-1' },
  move: { words: ['n'], master: 'n', id: 'till-1' },
  delete: { words: ['--yes'], master: 'm', id: 'till-1' },
};
const TILLS_RULE = {
  all: [
    { field: 'master', op: 'eq', value: 'm' },
    { field: 'minion_id', op: 'glob', pattern: 'till-*' },
  ],
};
const HOSTS = ['shop-1', 'shop-2', 'shop-3'];
const scope = fc.constantFrom('base', 'prod', 'tools', 'cache');
const arbitraryStep = fc.oneof(
  fc.record({
    host: fc.constantFrom(...HOSTS),
    collections: fc.shuffledSubarray(['prod', 'tools', 'cache'], { minLength: 1 }),
  }),
  fc.record({
    scope,
    name: fc.constantFrom('motd', 'sessions', 'sudoers'),
    shape: fc.constantFrom('text', 'mapping', 'reference', 'grain', 'deleted'),
  }),
  fc.record({ scope, name: fc.constant('redis'), shape: fc.constantFrom('text', 'deleted') }),
  {
    arbitrary: fc.record({
      leaves: fc.constantFrom('rename', 'move', 'delete'),
      collections: fc.subarray(['tools', 'cache']).map((others) => ['prod', ...others]),
    }),
    // A departure takes three proposals, and `FIRST_STEPS` already has one of each kind.
    weight: isSoakTest ? 1 : 0,
  },
);
/** Every run includes an outage, a new host whose pillar lacks a grain, and each kind of departure. */
const FIRST_STEPS: Step[] = [
  { scope: 'cache', name: 'redis', shape: 'text' },
  { scope: 'prod', name: 'sessions', shape: 'reference' },
  { host: 'shop-2', collections: ['prod'] },
  { scope: 'tools', name: 'sudoers', shape: 'grain' },
  { host: 'shop-3', collections: ['prod', 'tools'] },
  { scope: 'tools', name: 'sudoers', shape: 'grain' },
  { leaves: 'rename', collections: ['prod', 'cache'] },
  { leaves: 'move', collections: ['prod', 'cache'] },
  { leaves: 'delete', collections: ['prod', 'cache'] },
];
/** These overflow the list of effects. They come last, because they would slow down every later step. */
const LAST_STEPS: Step[] = [
  // If it only became protected in the last step, its whole pillar would be listed instead.
  { host: 'shop-1', collections: ['prod'] },
  { scope: 'base', name: 'big', shape: 'mapping' },
  { scope: 'bulk', name: 'big', shape: 'huge' },
  { scope: 'bulk', name: 'zone', shape: 'text' },
  { host: 'shop-1', collections: ['prod', 'bulk'] },
];

test('the CLI, Markdown and the console show or count all that a protected minion gains or loses', {
  skip: browserSkipReason,
}, async () => {
  await using world = await startTestStack();
  await using browser = await launchBrowser();
  await using dir = await tempDir('reviews');
  const { api, secrets } = world.stack;
  const lead = (await addUser(world, { sub: 'lead', roles: ['viewer'] })).token;
  const run = async (args: string[], codes = [0], token = secrets.adminToken) => {
    const env = { COLONNADE_URL: api.url, COLONNADE_TOKEN: token };
    const { code, stdout, stderr } = await runInProcess(args, { env, cwd: dir.path });
    assert.ok(codes.includes(code ?? -1), `${args.join(' ').slice(0, 200)}: ${code}\n${stdout}${stderr}`);
    return stdout;
  };
  const merge = async (id: string, master = 'm'): Promise<Pillars> => {
    const { value } = await world.api.call('GET', `/explain?master=${master}&minion_id=${id}`);
    const { keys } = toPlain(value ?? null) as { keys: { name: string; value: unknown; fields: unknown }[] };
    return new Map(keys.map((key) => [key.name, JSON.stringify(key.fields ?? key.value)]));
  };

  const write = createEstateWriter(world.api);
  const members = new Map(HOSTS.slice(0, 2).map((host) => [host, ['prod', 'cache']]));
  for (const id of ['m', 'n']) await world.addMaster(id);
  for (const id of ['prod', 'tools', 'cache', 'bulk', 'tills']) await write.collection(id);
  await world.api.call('PUT', '/collections/tills/rule', fromPlain(TILLS_RULE), { 'if-match': '*' });
  await write.pillar({ tgt_type: 'collection', collection_id: 'tills' }, 'drawer', 'w1000w');
  for (const [host, collections] of [...members, ['spare', []] as const])
    await write.minion('m', host, [...collections]);
  await run('protection set prod --collection prod --approver lead'.split(' '));
  const tab = await openTab(browser, api.url);
  await tab.signIn(lead, 'proposals');
  await tab.waitForText('No proposals yet');

  const propose = async (command: string[]): Promise<string> =>
    JSON.parse(await run([...command, '--propose', '--reason', 'Testing', '--json'], [9])).id;
  const readReviews = async (id: string) => ({
    CLI: parseTextReview(await run(['proposal', 'get', id], [0], lead)),
    console: await readConsole(tab, id),
  });
  const approve = (id: string) => run(['proposal', 'approve', id, '--apply', '--yes'], [0], lead);

  async function checkDeparture({ leaves, collections }: Departure): Promise<void> {
    const { words, master, id } = DEPARTURES[leaves];
    const collectionArgs = collections.flatMap((collection) => ['--collection', collection]);
    await approve(await propose(['minion', 'set', 'm', 'till-1', ...collectionArgs]));
    const before = await merge('till-1');
    const proposal = await propose(['minion', leaves, 'm', 'till-1', ...words]);
    const reviews = await readReviews(proposal);
    await approve(proposal);
    if (leaves === 'delete') {
      const headers = { 'if-none-match': '*', 'colonnade-reason': 'It asks again' };
      await world.api.call('PUT', '/masters/m/minions/till-1', fromPlain({ collections: [] }), headers);
    }
    const after = await merge(id, master);
    for (const [medium, review] of Object.entries(reviews)) {
      const label = `${medium}, ${leaves} with ${collections}`;
      assertComplete(review, 'till-1', before, after, label);
      const rows = [...review].flatMap(([title, sectionRows]) =>
        title.startsWith('Effects on') ? sectionRows : [],
      );
      for (const name of rows.map(getPillarName).filter((candidate) => before.has(candidate)))
        assert.notEqual(before.get(name), after.get(name), `${label}: ${name} is listed, but stays the same`);
    }
    const removal = await propose(['minion', 'delete', master, id, '--yes']);
    await (leaves === 'delete' ? run(['proposal', 'apply', removal]) : approve(removal));
  }

  const seen = new Set<string>();
  for (const [i, step] of [
    ...FIRST_STEPS,
    ...(await fc.sample(arbitraryStep, { numRuns: isSoakTest ? 200 : 10 })),
    ...LAST_STEPS,
  ].entries()) {
    if ('leaves' in step) {
      await checkDeparture(step);
      continue;
    }
    const folder = path.join(dir.path, String(i));
    await run(['pull', folder]);
    const command = editFiles(folder, step, `w${i}w`);
    if (command === undefined) continue;
    const markdown = await run(['plan', folder, '--format', 'markdown'], [0, 7]);
    assert.doesNotMatch(
      markdown,
      /not all shown(?! \(\d+ pillar)/u,
      'a plan counts the pillars that it omits',
    );
    const id = await propose(command);
    const reviews = { ...(await readReviews(id)), Markdown: parseMarkdownReview(markdown) };

    const previousMembers = new Map(members);
    const before = new Map<string, Pillars>();
    // A new host is compared with one that is in no collection.
    for (const host of HOSTS) before.set(host, await merge(previousMembers.has(host) ? host : 'spare'));
    const isHeld = [...reviews.console.values()].flat().some((row) => row.includes('The protection prod'));
    await (isHeld ? approve(id) : run(['proposal', 'apply', id]));
    if ('host' in step) members.set(step.host, step.collections);

    for (const [host, collections] of members) {
      const wasProtected = previousMembers.get(host)?.includes('prod');
      const isProtected = collections.includes('prod');
      if (!wasProtected && !isProtected) continue;
      const after = await merge(host);
      for (const [medium, review] of Object.entries(reviews)) {
        // A proposal shows the whole pillar of a minion that becomes protected.
        const old = wasProtected || medium === 'Markdown' ? (before.get(host) as Pillars) : new Map();
        const label = `${medium}, ${host}, step ${i}: ${JSON.stringify(step)}`;
        for (const kind of assertComplete(review, host, old, after, label)) seen.add(`${medium} ${kind}`);
      }
    }
  }
  assert.equal(seen.size, 3 * 4, `not every medium met every kind of change: ${[...seen].sort()}`);
  assert.deepEqual(tab.problems, []);
});

/** @returns the command that makes the same change, or undefined if the step changes nothing */
function editFiles(folder: string, step: Edit, word: string): string[] | undefined {
  const name =
    'host' in step ? `minions/m/${step.host}` : step.scope === 'base' ? 'base' : `collections/${step.scope}`;
  const file = path.join(folder, `${name}.yaml`);
  const document = parseDocument(existsSync(file) ? readFileSync(file, 'utf8') : '');
  const save = (command: string[]) => {
    mkdirSync(path.dirname(file), { recursive: true });
    writeFileSync(file, String(document));
    return command;
  };
  if ('host' in step) {
    if (String(document.toJS()?.collections) === String(step.collections)) return undefined;
    document.set('collections', step.collections);
    return save(['minion', 'set', 'm', step.host, ...step.collections.flatMap((id) => ['--collection', id])]);
  }
  const keyPath = ['pillars', step.name];
  const text = SHAPES[step.shape](word);
  const target = [
    step.name,
    '--force',
    ...(step.scope === 'base' ? ['--base'] : ['--collection', step.scope]),
  ];
  const exists = document.hasIn(keyPath);
  if (text === undefined)
    return exists && document.deleteIn(keyPath) ? save(['pillar', 'delete', ...target, '--yes']) : undefined;
  document.setIn(keyPath, parseDocument(text).contents);
  return save(['pillar', exists ? 'set' : 'create', ...target, '--as', 'yaml', '--value', text]);
}

/** @returns the kinds of change that the review had to tell */
function assertComplete(
  review: Review,
  host: string,
  before: Pillars,
  after: Pillars,
  label: string,
): string[] {
  const findRows = (title: RegExp) =>
    [...review].flatMap(([heading, rows]) => (title.test(heading) ? [heading, ...rows] : []));
  const fullText = findRows(/./u).join('\n');
  const formatMessage = (detail: string) => `${label}\n${detail}\n${fullText.slice(0, 3000)}`;
  const isListed = (title: RegExp, name: string) =>
    findRows(title).some(
      (row) => getPillarName(row) === name && (row.includes(`m/${host}`) || row.includes('all 4')),
    );
  const extractWords = (text = '') => new Set(text.match(/w\d+w/gu));
  const hasFailure = (text = '') => text.includes('"fault"');
  const kinds: string[] = [];
  const missing: string[] = [];
  for (const name of new Set([...before.keys(), ...after.keys()])) {
    const previous = before.get(name);
    const current = after.get(name);
    if (hasFailure(current) && !hasFailure(previous)) {
      assert.ok(isListed(/^Broken references/u, name), formatMessage(`${name} breaks`));
      kinds.push('broken');
    }
    const gained = extractWords(current).difference(extractWords(previous));
    if (gained.size === 0 && extractWords(previous).isSubsetOf(extractWords(current))) continue;
    kinds.push(gained.size > 0 ? 'gained' : 'lost');
    if (!isListed(/^(?:Effects on|Pillars of|Broken references)/u, name)) missing.push(name);
    else if (!/left out|not all shown/u.test(fullText))
      for (const word of gained) assert.ok(fullText.includes(word), formatMessage(`${name} gets ${word}`));
  }
  const listedNames = new Set(findRows(/^More paths/u).map((row) => row.split(':')[0]));
  const counts = findRows(/^Effects on/u)
    .join('\n')
    .matchAll(/(\d+) (?:more left out|pillars? ha(?:s|ve) more)/gu);
  const omittedCount = [...counts].reduce((sum, [, count]) => sum + Number(count), 0);
  assert.ok(
    missing.filter((name) => !listedNames.has(name)).length <= omittedCount,
    formatMessage(`${missing} left out`),
  );
  return missing.length > 0 ? [...kinds, 'cut'] : kinds;
}

function getPillarName(row: string): string {
  return row.split(/[:\s]/u)[0] ?? '';
}

/** Splits text into rows without their signs. A row includes the lines of its diff. */
function splitRows(text: string): string[] {
  return text.split(/\n(?! *(?:[-+] )?\|)/u).map((row) => row.replace(/^ *(?:[-+~!*] )?/u, ''));
}

function parseTextReview(text: string): Review {
  const sections = text.split(/\n(?! )/u).map(splitRows);
  return new Map(sections.map(([title = '', ...rows]) => [title, rows]));
}

function parseMarkdownReview(text: string): Review {
  const sections = text.split('\n\n**').map(splitRows);
  return new Map(sections.map(([title = '', ...rows]) => [title, rows]));
}

const VISIBLE_SECTIONS = `[...document.querySelectorAll('main section')].map((section) => [
  section.querySelector('h2').innerText,
  [...section.querySelectorAll(':scope > ul > li')].map((row) => row.innerText),
])`;

async function readConsole(tab: ConsoleTab, id: string): Promise<Review> {
  await tab.goTo(`proposals/${id}`);
  await tab.page.getByLabel('Approvals', { exact: true }).waitFor();
  return new Map(await tab.page.evaluate<[string, string[]][]>(VISIBLE_SECTIONS));
}
