import type { Answer, Item } from '@colonnade/api-client';
import { ColonnadeError, matchesGlob, plural, quantity } from '@colonnade/contracts';
import { closest } from '@colonnade/contracts/closest';
import { conditionOn, readModifyWrite } from '../api-command.ts';
import { type Arguments, defineCommand, type Options } from '../command.ts';
import { NotFoundWithHint, usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { showTableIfAny, textOf } from '../terminal/answers.ts';
import { readTextFile } from '../terminal/input.ts';
import { confirmLoss, LOSS_OPTION, listChange } from '../terminal/losses.ts';
import { createProgress } from '../terminal/output.ts';
import { canAsk, confirmEffect } from '../terminal/prompt.ts';
import { withinRate } from '../within-rate.ts';
import { type Model, readGrants, readModel } from './minion-model.ts';
import { liftStops } from './minion-stops.ts';

const ARGS = {
  master: { help: 'logical master, or a glob' },
  id: { help: 'minions or globs; "-" reads them from standard input, one per line', repeat: true },
} as const;
const OPTIONS = {
  collection: { value: 'ID', repeat: true, required: true, help: 'a collection; repeatable' },
  'dry-run': { help: 'only list and check the changes' },
  ...LOSS_OPTION,
} as const;
const ADD_OPTIONS = {
  ...OPTIONS,
  collection: { value: 'ID', repeat: true, help: 'a collection; repeatable' },
  like: { value: 'MINION', help: 'copy the collections that this minion of the same master was added to' },
  yes: { short: 'y', help: 'do not ask before --like grants secrets' },
} as const;
const MANY =
  'If any ID or glob matches no minion, nothing changes. Minions are updated one at a time, so if the command fails partway, run it again.';
const MOST_CHECKED = 100;

type Given = {
  args: Arguments<typeof ARGS>;
  options: Options<typeof OPTIONS> & { like?: string | undefined };
};
type Action = 'add' | 'remove';
/** `etag` is undefined if the minion is not registered yet. */
type Target = {
  master: string;
  id: string;
  etag?: string | undefined;
  collections: string[];
  warnings?: string[] | undefined;
};
type Change = Pick<Target, 'master' | 'id' | 'etag'> & { before: string[]; after: string[] };

export const MEMBERSHIPS = [
  defineCommand({
    path: 'minion add',
    summary: 'add minions to collections',
    details: `New collections are added last, and later collections win. Use "minion set" to change the order. ${MANY} With --like, the copied collections come first, and a minion that is not registered yet is registered.`,
    args: ARGS,
    options: ADD_OPTIONS,
    examples: [
      ['minion add salt-east shop-1.example --collection shop', 'one minion'],
      [`minion add '*' 'shop-*' --collection shop --dry-run`, 'preview a glob across all masters'],
      ['minion add salt-east shop-3.example --like shop-1.example', 'a new host of an existing role'],
      ['colonnade minion add salt-east - --collection shop < minions.txt', 'the minions in a file'],
    ],
    calls: ['PUT /masters/:master/minions/:id'],
    run: (session, given) => change(session, given, 'add'),
  }),
  defineCommand({
    path: 'minion remove',
    summary: 'remove minions from collections',
    details: `A minion that was added by a rule leaves only when the rule or its inventory changes. ${MANY}`,
    args: ARGS,
    options: OPTIONS,
    examples: [
      ['minion remove salt-east shop-1.example --collection shop', 'one minion'],
      [`minion remove salt-east 'shop-*' --collection shop --yes`, 'many, without asking'],
    ],
    calls: ['PUT /masters/:master/minions/:id'],
    run: (session, given) => change(session, given, 'remove'),
  }),
];

const isGlob = (text: string) => /[*?[]/u.test(text);
const isPattern = ({ master, id }: Given['args']) => id.includes('-') || [master, ...id].some(isGlob);

function apply(action: Action, before: readonly string[], named: readonly string[]): string[] {
  return action === 'add'
    ? [...new Set([...before, ...named])]
    : before.filter((one) => !named.includes(one));
}

function change(session: Session, given: Given, action: Action): Promise<void> {
  const { args, options } = given;
  const [id = '', ...more] = args.id;
  if (options.collection.length === 0 && options.like === undefined)
    throw usageError('name the collections with --collection or --like');
  if (more.length > 0 || isPattern(args) || options['dry-run'] || options.like !== undefined)
    return changeMany(session, given, action);
  const params = { master: args.master, id };
  return readModifyWrite(
    session,
    'PUT /masters/:master/minions/:id',
    { params },
    async ({ collections: before }) => {
      const other = options.collection.find((one) => !before.includes(one));
      if (action === 'remove' && other !== undefined)
        throw new ColonnadeError(
          'not_found',
          `${id} was never added to ${other}; it was added to: ${textOf(before)}`,
        );
      const collections = apply(action, before, options.collection);
      await confirmLoss(session.out, listChange([id, 'collections'], before, collections), options.yes);
      return { collections };
    },
  );
}

async function changeMany(session: Session, { args, options }: Given, action: Action): Promise<void> {
  const { out, json } = session;
  const { collection, like, 'dry-run': dryRun, yes } = options;
  for (const id of collection) await session.api().call('GET /collections/:id', { params: { id } });
  if (like !== undefined && isGlob(args.master)) throw usageError('--like needs one master, not a glob');
  const model = like === undefined ? undefined : await readModel(session.api(), args.master, like);
  for (const warning of model?.warnings ?? []) out.note(`warning: ${warning}`);
  const minions: Target[] = await (model && !isPattern(args) ? readTargets : selectMinions)(session, args);
  const lifts = model && (await findLifts(session, model, minions, collection));
  const changes = minions.flatMap(({ master, id, etag, collections: before, warnings }): Change[] => {
    const after = apply(
      action,
      [...(lifts?.get(id) ?? []), ...(model?.collections ?? []), ...before],
      collection,
    );
    // Writing a minion unchanged ends the warning that it may lack collections.
    if (etag !== undefined && warnings === undefined && after.join() === before.join()) return [];
    return [{ master, id, etag, before, after }];
  });
  if (!json)
    await showTableIfAny(session, changes, { MASTER: 'master', ID: 'id', BEFORE: 'before', AFTER: 'after' });
  const count = `${changes.length} of ${quantity(minions.length, 'minion')}`;
  if (model) await confirmSecrets(session, changes, dryRun || yes || !model.hasStops);
  if (!dryRun && changes.length > 0) {
    if (action === 'remove')
      await confirmLoss(
        out,
        {
          text: `${count} ${plural(changes.length, 'loses', 'lose')} ${collection.join(', ')}`,
          isLoss: true,
        },
        yes,
      );
    await writeAll(session, changes, model !== undefined);
  }
  if (dryRun) await checkSome(session, changes);
  if (json) await out.json({ dry_run: dryRun, items: changes.map(({ etag: _, ...shown }) => shown) });
  else out.note(`${count} ${dryRun ? 'would change' : 'changed'}`);
}

/** Returns, by minion, the further collections that lift its stops. */
async function findLifts(
  session: Session,
  model: Model,
  minions: readonly Target[],
  added: readonly string[],
) {
  const lifts = new Map<string, string[]>();
  for (const minion of minions) {
    const named = apply('add', [...model.collections, ...minion.collections], added);
    const { collections, warnings } = await withinRate(session, () =>
      liftStops(session.api(), model, minion, named),
    );
    for (const warning of new Set(warnings)) session.out.note(`warning: ${warning}`);
    lifts.set(minion.id, collections);
  }
  return lifts;
}

/** Existing scripts pass no --yes, so this asks only on a terminal, and only after an export with stops. */
async function confirmSecrets(session: Session, changes: readonly Change[], isConfirmed: boolean) {
  const joined = changes.flatMap(({ before, after }) => after.filter((id) => !before.includes(id)));
  const { secrets } = await withinRate(session, () => readGrants(session.api(), joined));
  if (secrets.length === 0) return;
  const text = `The new collections grant these secrets: ${secrets.join(', ')}`;
  if (isConfirmed || !canAsk()) session.out.note(text);
  else await confirmEffect(text, false);
}

async function readTargets(session: Session, { master, id: ids }: Given['args']): Promise<Target[]> {
  const targets: Target[] = [];
  for (const id of new Set(ids)) {
    const found = await session.api().tryCall('GET /masters/:master/minions/:id', { params: { master, id } });
    if (found === undefined) session.out.note(`${id} is not registered yet, so this also registers it`);
    targets.push(found ?? { master, id, collections: [] });
  }
  return targets;
}

/** @throws ColonnadeError `not_found` if an ID or a glob matches no minion */
async function selectMinions(
  session: Session,
  { master, id: ids }: Given['args'],
): Promise<Item<'GET /minions'>[]> {
  const lines = ids.includes('-')
    ? (await readTextFile('-')).split(/[\r\n]+/u).map((line) => line.trim())
    : [];
  const patterns = [...ids.filter((id) => id !== '-'), ...lines.filter((line) => /^[^#]/u.test(line))];
  if (patterns.length === 0) throw usageError('standard input lists no minions');
  const all = await session.api().readAll('GET /minions', { master: isGlob(master) ? undefined : master });
  const byId = Map.groupBy(
    all.filter((one) => matchesGlob(master, one.master)),
    (one) => one.id,
  );
  const known = [...byId.keys()];
  const chosen = patterns.flatMap((pattern) => {
    const found = byId.has(pattern) ? [pattern] : known.filter((id) => matchesGlob(pattern, id));
    if (found.length > 0) return found;
    const near = closest(pattern, known);
    const why = `no minion of ${master} matches ${pattern}, so nothing was changed`;
    throw near === undefined
      ? new ColonnadeError('not_found', why)
      : new NotFoundWithHint(`${why}; did you mean ${near}?`);
  });
  return [...new Set(chosen)].flatMap((id) => byId.get(id) ?? []);
}

async function writeAll(session: Session, changes: readonly Change[], isCopy: boolean): Promise<void> {
  if (session.review !== undefined && changes.length > 1)
    throw usageError(
      `--${session.review} takes one minion here, because each minion is a separate write; for several, use "colonnade import"`,
    );
  using progress = createProgress();
  for (const [done, one] of changes.entries()) {
    progress.say(`${done} of ${quantity(changes.length, 'minion')} changed`);
    const { etag, warnings = [] } = await write(session, one).catch((thrown) => {
      if (changes.length > 1)
        session.out.note(`stopped at ${one.id}, after ${done} of ${quantity(changes.length, 'minion')}`);
      throw thrown;
    });
    if (!isCopy) for (const warning of warnings) session.out.note(`warning: ${warning}`);
    // The model is in none of the collections that the server misses either, so confirm that by writing it unchanged.
    else if (warnings.length > 0 && one.etag !== undefined) await write(session, { ...one, etag });
  }
}

/**
 * Asks for a preview, which a viewer may do too. Problems are only warnings, because someone else may make the change.
 */
async function checkSome(session: Session, changes: readonly Change[]): Promise<void> {
  // Minions with the same collections usually get the same answer, so start with one of each kind.
  const kinds = Map.groupBy(changes, ({ master, before }) => `${master} ${before}`);
  const some = [...new Set([...[...kinds.values()].flatMap((kind) => kind.slice(0, 1)), ...changes])];
  const warned = new Map<string, string[]>();
  let checked = 0;
  let why = `a dry run checks up to ${MOST_CHECKED}`;
  try {
    for (const { master, id, after: collections } of some.slice(0, MOST_CHECKED)) {
      const body = { master, minion_id: id, collections, with_rules: true, values: 'omit' } as const;
      const found = await withinRate(session, () => session.api().call('POST /explain/preview', { body }));
      for (const warning of found.warnings ?? []) warned.set(warning, [...(warned.get(warning) ?? []), id]);
      checked += 1;
    }
  } catch (thrown) {
    if (!(thrown instanceof ColonnadeError) || session.signal.aborted) throw thrown;
    why = thrown.message;
  }
  for (const [warning, [id, ...others]] of warned)
    session.out.note(`warning: ${id}${others.length > 0 ? ` and ${others.length} more` : ''}: ${warning}`);
  if (checked < changes.length)
    session.out.note(`checked ${checked} of ${quantity(changes.length, 'minion')}: ${why}`);
}

function write(session: Session, one: Change): Promise<Answer<'PUT /masters/:master/minions/:id'>> {
  return withinRate(session, () =>
    session.api().call('PUT /masters/:master/minions/:id', {
      params: { master: one.master, id: one.id },
      body: { collections: one.after },
      headers: conditionOn(one.etag),
    }),
  );
}
