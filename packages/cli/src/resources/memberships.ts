import type { ListResponseItem, OperationResponse } from '@colonnade/api-client';
import {
  BROKEN_REFERENCES_WARNING,
  ColonnadeError,
  formatQuantity,
  formatShortList,
  LIMITS,
  matchesGlob,
  pluralize,
} from '@colonnade/contracts';
import { findClosestName } from '@colonnade/contracts/closest';
import { createProgress } from '@colonnade/service-kit/progress';
import { buildConditionalHeaders, readModifyWrite } from '../api-command.ts';
import { defineCommand, type ParsedArguments, type ParsedOptions } from '../command.ts';
import { NotFoundWithHint, usageError } from '../errors.ts';
import { retryIfRateLimited } from '../rate-limit-retry.ts';
import type { Session } from '../session.ts';
import { readTextFile } from '../terminal/input.ts';
import { ACCEPT_LOSS_OPTION, confirmLoss, describeListChange } from '../terminal/losses.ts';
import { canAsk, confirmEffect } from '../terminal/prompt.ts';
import { formatValue, showTableIfAny } from '../terminal/results.ts';
import { planCollectionsToLiftStops } from './minion-stops.ts';
import { type MinionToCopy, readMinionToCopy, readPillarsInheritedFromCollections } from './model-minion.ts';

const ARGS = {
  master: { help: 'logical master, or a glob' },
  id: { help: 'minions or globs; "-" reads them from standard input, one per line', repeat: true },
} as const;
const OPTIONS = {
  collection: { value: 'ID', repeat: true, required: true, help: 'a collection; repeatable' },
  'dry-run': { help: 'only list and check the changes' },
  ...ACCEPT_LOSS_OPTION,
} as const;
const ADD_OPTIONS = {
  ...OPTIONS,
  collection: { value: 'ID', repeat: true, help: 'a collection; repeatable' },
  like: { value: 'MINION', help: 'copy the collections that this minion of the same master was added to' },
  yes: { short: 'y', help: 'do not ask before --like grants secrets' },
} as const;
const BULK_HELP =
  'If any ID or glob matches no minion, nothing changes. Minions are updated one at a time, so if the command fails partway, run it again.';
/** With more patterns, listing every minion takes fewer requests. */
const MAX_SEARCHES = 20;
const MAX_NAMED_MINIONS = 3;

type MembershipInput = {
  args: ParsedArguments<typeof ARGS>;
  options: ParsedOptions<typeof OPTIONS> & { like?: string | undefined };
};
type Action = 'add' | 'remove';
/** `etag` is undefined if the minion is not registered yet. */
type Target = {
  master: string;
  id: string;
  etag?: string | undefined;
  collections: string[];
  rule_collections?: string[] | undefined;
  warnings?: string[] | undefined;
};
type MembershipChange = Pick<Target, 'master' | 'id' | 'etag'> & { before: string[]; after: string[] };

export const MEMBERSHIP_COMMANDS = [
  defineCommand({
    path: 'minion add',
    summary: 'add minions to collections',
    details: `New collections are added last, and later collections win. Use "minion set" to change the order. ${BULK_HELP} With --like, the copied collections come first, and a minion that is not registered yet is registered.`,
    args: ARGS,
    options: ADD_OPTIONS,
    examples: [
      ['minion add salt-east shop-1.example --collection shop', 'one minion'],
      [`minion add '*' 'shop-*' --collection shop --dry-run`, 'preview a glob across all masters'],
      ['minion add salt-east shop-3.example --like shop-1.example', 'a new host of an existing role'],
      ['colonnade minion add salt-east - --collection shop < minions.txt', 'the minions in a file'],
    ],
    calls: ['PUT /masters/:master/minions/:id'],
    run: (session, input) => changeMemberships(session, input, 'add'),
  }),
  defineCommand({
    path: 'minion remove',
    summary: 'remove minions from collections',
    details: `A minion that was added by a rule leaves only when the rule or its inventory changes. ${BULK_HELP}`,
    args: ARGS,
    options: OPTIONS,
    examples: [
      ['minion remove salt-east shop-1.example --collection shop --yes', 'one minion, without asking'],
      [`minion remove salt-east 'shop-*' --collection shop --yes`, 'all that match'],
    ],
    calls: ['PUT /masters/:master/minions/:id'],
    run: (session, input) => changeMemberships(session, input, 'remove'),
  }),
];

const isGlob = (text: string) => /[*?[]/u.test(text);
const isPattern = ({ master, id }: MembershipInput['args']) =>
  id.includes('-') || [master, ...id].some(isGlob);

function applyAction(action: Action, before: readonly string[], collections: readonly string[]): string[] {
  return action === 'add'
    ? [...new Set([...before, ...collections])]
    : before.filter((collection) => !collections.includes(collection));
}

function changeMemberships(session: Session, input: MembershipInput, action: Action): Promise<void> {
  const { args, options } = input;
  const [id = '', ...otherIds] = args.id;
  if (options.collection.length === 0 && options.like === undefined)
    throw usageError('name the collections with --collection or --like');
  if (otherIds.length > 0 || isPattern(args) || options['dry-run'] || options.like !== undefined)
    return changeMany(session, input, action);
  const params = { master: args.master, id };
  return readModifyWrite(
    session,
    'PUT /masters/:master/minions/:id',
    { params },
    async ({ collections: before, rule_collections }) => {
      if (action === 'remove') {
        const minions = [{ id, rule_collections }];
        const unjoined = options.collection.find((collection) => !before.includes(collection));
        if (unjoined !== undefined)
          throw new ColonnadeError(
            'not_found',
            describeHoldingRules(minions, [unjoined])[0] ??
              `${id} was never added to ${unjoined}; it was added to: ${formatValue(before)}`,
          );
        for (const text of describeHoldingRules(minions, options.collection))
          session.out.note(`warning: ${text}`);
      }
      const collections = applyAction(action, before, options.collection);
      await confirmLoss(session, describeListChange([id, 'collections'], before, collections), options.yes);
      return { collections };
    },
  );
}

/** Names the memberships that a removal can't end, because they come from rules. */
function describeHoldingRules(
  minions: readonly Pick<Target, 'id' | 'rule_collections'>[],
  collections: readonly string[],
): string[] {
  return collections.flatMap((collection) => {
    const ids = minions.filter((minion) => minion.rule_collections?.includes(collection)).map(({ id }) => id);
    return ids.length === 0
      ? []
      : `the rule of ${collection} keeps ${formatShortList(ids, MAX_NAMED_MINIONS)} in it; change the rule with "colonnade collection rule set ${collection}"`;
  });
}

async function changeMany(
  session: Session,
  { args, options }: MembershipInput,
  action: Action,
): Promise<void> {
  const { out, json } = session;
  const { collection, like, 'dry-run': dryRun, yes } = options;
  for (const id of collection) await session.api().call('GET /collections/:id', { params: { id } });
  if (like !== undefined && isGlob(args.master)) throw usageError('--like needs one master, not a glob');
  const model = like === undefined ? undefined : await readMinionToCopy(session.api(), args.master, like);
  for (const warning of model?.warnings ?? []) out.note(`warning: ${warning}`);
  const minions: Target[] = await (model && !isPattern(args) ? readTargets : selectMinions)(session, args);
  const liftingCollections =
    model && (await findLiftingCollectionsByMinion(session, model, minions, collection));
  const changes = minions.flatMap(
    ({ master, id, etag, collections: before, warnings }): MembershipChange[] => {
      const after = applyAction(
        action,
        [...(liftingCollections?.get(id) ?? []), ...(model?.collections ?? []), ...before],
        collection,
      );
      // Writing a minion unchanged ends the warning that it may lack collections.
      if (etag !== undefined && warnings === undefined && after.join() === before.join()) return [];
      return [{ master, id, etag, before, after }];
    },
  );
  if (!json)
    await showTableIfAny(session, changes, { MASTER: 'master', ID: 'id', BEFORE: 'before', AFTER: 'after' });
  if (action === 'remove')
    for (const text of describeHoldingRules(minions, collection)) out.note(`warning: ${text}`);
  const count = `${changes.length} of ${formatQuantity(minions.length, 'minion')}`;
  if (model) await confirmSecrets(session, changes, dryRun || yes || !model.hasStops);
  if (!dryRun && changes.length > 0) {
    if (action === 'remove')
      await confirmLoss(
        session,
        {
          text: `${count} ${pluralize(changes.length, 'loses', 'lose')} ${collection.join(', ')}`,
          isLoss: true,
        },
        yes,
      );
    await writeAll(session, changes, model !== undefined);
  }
  if (dryRun) await previewAll(session, changes);
  if (json) await out.json({ dry_run: dryRun, items: changes.map(({ etag: _, ...change }) => change) });
  else out.note(`${count} ${dryRun ? 'would change' : 'changed'}`);
}

/** Returns, by minion, the further collections that lift its stops. */
async function findLiftingCollectionsByMinion(
  session: Session,
  model: MinionToCopy,
  minions: readonly Target[],
  added: readonly string[],
) {
  const liftingCollections = new Map<string, string[]>();
  using progress = createProgress();
  for (const [index, minion] of minions.entries()) {
    progress.update(`Compared ${index} of ${formatQuantity(minions.length, 'minion')}`);
    const explicitCollections = applyAction('add', [...model.collections, ...minion.collections], added);
    const { collections, warnings } = await retryIfRateLimited(session, () =>
      planCollectionsToLiftStops(session.api(), model, minion, explicitCollections),
    );
    for (const warning of new Set(warnings)) session.out.note(`warning: ${warning}`);
    liftingCollections.set(minion.id, collections);
  }
  return liftingCollections;
}

/** Nothing is lost, so this asks only on a terminal, and only after an export with stops. */
async function confirmSecrets(session: Session, changes: readonly MembershipChange[], isConfirmed: boolean) {
  const joinedCollections = changes.flatMap(({ before, after }) =>
    after.filter((id) => !before.includes(id)),
  );
  const { secrets } = await retryIfRateLimited(session, () =>
    readPillarsInheritedFromCollections(session.api(), joinedCollections),
  );
  if (secrets.length === 0) return;
  const text = `The new collections grant these secrets: ${secrets.join(', ')}`;
  if (isConfirmed || !canAsk()) session.out.note(text);
  else await confirmEffect(text, false);
}

async function readTargets(
  session: Session,
  { master, id: ids }: MembershipInput['args'],
): Promise<Target[]> {
  const targets: Target[] = [];
  for (const id of new Set(ids)) {
    const minion = await session
      .api()
      .tryCall('GET /masters/:master/minions/:id', { params: { master, id } });
    if (minion === undefined) session.out.note(`${id} is not registered yet, so this also registers it`);
    targets.push(minion ?? { master, id, collections: [] });
  }
  return targets;
}

/** @throws ColonnadeError `not_found` if an ID or a glob matches no minion */
async function selectMinions(
  session: Session,
  { master, id: ids }: MembershipInput['args'],
): Promise<ListResponseItem<'GET /minions'>[]> {
  const lines = ids.includes('-')
    ? (await readTextFile('-')).split(/[\r\n]+/u).map((line) => line.trim())
    : [];
  const patterns = [...ids.filter((id) => id !== '-'), ...lines.filter((line) => /^[^#]/u.test(line))];
  if (patterns.length === 0) throw usageError('standard input lists no minions');
  const listMinions = async (search?: string) => {
    const query = { master: isGlob(master) ? undefined : master, search };
    const minions = await session.api().readAll('GET /minions', query);
    return Map.groupBy(
      minions.filter((minion) => matchesGlob(master, minion.master)),
      (minion) => minion.id,
    );
  };
  const searches = new Set(patterns.map(findSearchText));
  const byId: Awaited<ReturnType<typeof listMinions>> = new Map();
  for (const search of searches.has('') || searches.size > MAX_SEARCHES ? [undefined] : searches)
    for (const [id, minions] of await listMinions(search)) byId.set(id, minions);
  const knownIds = [...byId.keys()];
  const selectedIds = new Set<string>();
  for (const pattern of patterns) {
    const matches = byId.has(pattern) ? [pattern] : knownIds.filter((id) => matchesGlob(pattern, id));
    for (const id of matches) selectedIds.add(id);
    if (matches.length > 0) continue;
    const suggestion = findClosestName(pattern, [...(await listMinions()).keys()]);
    const reason = `no minion of ${master} matches ${pattern}, so nothing was changed`;
    throw suggestion === undefined
      ? new ColonnadeError('not_found', reason)
      : new NotFoundWithHint(`${reason}; did you mean ${suggestion}?`);
  }
  return [...selectedIds].flatMap((id) => byId.get(id) ?? []);
}

/** Returns a text that every ID that matches the pattern contains, or an empty one if the API can't search for it. */
function findSearchText(pattern: string): string {
  const literals = pattern.replace(/\[.*/su, '').split(/[*?]/u);
  const [longest = ''] = literals.sort((a, b) => b.length - a.length);
  return /^\P{Cc}{1,255}$/u.test(longest) ? longest : '';
}

async function writeAll(
  session: Session,
  changes: readonly MembershipChange[],
  isCopy: boolean,
): Promise<void> {
  if (session.review !== undefined && changes.length > 1)
    throw usageError(
      `--${session.review} takes one minion here, because each minion is a separate write; for several, use "colonnade import"`,
    );
  using progress = createProgress();
  for (const [index, change] of changes.entries()) {
    progress.update(`${index} of ${formatQuantity(changes.length, 'minion')} changed`);
    const { etag, warnings = [] } = await writeChange(session, change).catch((error) => {
      if (changes.length > 1)
        session.out.note(
          `stopped at ${change.id}, after ${index} of ${formatQuantity(changes.length, 'minion')}`,
        );
      throw error;
    });
    const shownWarnings = warnings.filter(
      (warning) => !isCopy || warning.startsWith(BROKEN_REFERENCES_WARNING),
    );
    for (const warning of shownWarnings) session.out.note(`warning: ${warning}`);
    // The model is in none of the collections that the server misses either, so confirm that by writing it unchanged.
    if (warnings.length > shownWarnings.length && change.etag !== undefined)
      await writeChange(session, { ...change, etag });
  }
}

/**
 * Asks for a preview, which a viewer may do too. Problems are only warnings, because someone else may make the change.
 */
async function previewAll(session: Session, changes: readonly MembershipChange[]): Promise<void> {
  const total = formatQuantity(changes.length, 'minion');
  const shownWarnings = new Set<string>();
  using progress = createProgress();
  for (let offset = 0; offset < changes.length; offset += LIMITS.previewChanges) {
    progress.update(`Checked ${offset} of ${total}`);
    const minions = changes
      .slice(offset, offset + LIMITS.previewChanges)
      .map(({ master, id, after }) => ({ master, minion_id: id, collections: after }));
    try {
      const { warnings } = await retryIfRateLimited(session, () =>
        session.api().call('POST /minions/preview', { body: { minions } }),
      );
      for (const warning of new Set(warnings).difference(shownWarnings)) {
        shownWarnings.add(warning);
        session.out.note(`warning: ${warning}`);
      }
    } catch (error) {
      if (!(error instanceof ColonnadeError) || session.signal.aborted) throw error;
      return session.out.note(`checked ${offset} of ${total}: ${error.message}`);
    }
  }
}

function writeChange(
  session: Session,
  change: MembershipChange,
): Promise<OperationResponse<'PUT /masters/:master/minions/:id'>> {
  return retryIfRateLimited(session, () =>
    session.api().call('PUT /masters/:master/minions/:id', {
      params: { master: change.master, id: change.id },
      body: { collections: change.after },
      headers: buildConditionalHeaders(change.etag),
    }),
  );
}
