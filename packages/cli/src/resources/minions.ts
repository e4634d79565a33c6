import type { OperationResponse } from '@colonnade/api-client';
import { INVENTORY_STATES, MINION_STATES } from '@colonnade/contracts';
import { stringifyOrdered, type Value } from '@colonnade/value';
import { defineApiCommand } from '../api-command.ts';
import { defineCommand } from '../command.ts';
import { describeInventory, describeMinion } from '../descriptions/estate.ts';
import { usageError } from '../errors.ts';
import { readDocument } from '../terminal/input.ts';
import { describeListChange } from '../terminal/losses.ts';
import { parseSpanSeconds } from '../terminal/option-values.ts';
import {
  formatValue,
  LIMIT_OPTION,
  printWarnings,
  showPages,
  showResult,
  showResultWithWarnings,
} from '../terminal/results.ts';
import { checkEmptyMinionList, fetchMinionPage } from './minion-selection.ts';

const args = { master: { help: 'logical master' }, id: { help: 'minion' } } as const;

const COLUMNS = {
  MASTER: 'master',
  ID: 'id',
  COLLECTIONS: 'collections',
  'REGISTERED BY': 'registered_by',
  'BY RULE': 'rule_collections',
} as const;

type Minion = OperationResponse<'GET /minions'>['items'][number];

const COLUMNS_WITH_STATE = {
  ...COLUMNS,
  STATE: 'state',
  'LAST REQUEST': 'last_request_at',
  CAUSE: (minion: Minion) => minion.error?.message ?? describeGenerationProblem(minion),
} as const;

function describeGenerationProblem({ rejected_by_generation, lacks_generation }: Minion): string {
  if (rejected_by_generation) return `rejected by generation ${rejected_by_generation}`;
  if (lacks_generation) return `lacks generation ${lacks_generation}`;
  return formatValue(undefined);
}

/** Scripts compare the state, so only a terminal adds what became of the minion's key. */
const TERMINAL_COLUMNS = {
  ...COLUMNS_WITH_STATE,
  STATE: ({ state, key_gone_since: gone, key_unlisted: isUnlisted, key_changed_at: changed }: Minion) =>
    formatValue(state) + (gone ? ' (gone)' : isUnlisted ? ' (no key)' : changed ? ' (re-keyed)' : ''),
} as const;

const COLUMNS_WITH_KEY = {
  MASTER: 'master',
  ID: 'id',
  STATE: 'state',
  'UNSEEN SINCE': 'unseen_since',
  'KEY GONE': 'key_gone_since',
  'KEY CHANGED': 'key_changed_at',
} as const;

export const MINION_COMMANDS = [
  defineApiCommand('inventory delete', {
    group: 'see what minions report about themselves, and which are pending',
    summary: 'delete a minion’s inventory, which rejects the minion if it is pending',
    details: 'The minion becomes pending again the next time its inventory is sent.',
    args,
    examples: [['inventory delete salt-east shop-1.example --yes', 'without asking']],
    confirmation: ({ id }) => `delete the inventory of ${id}`,
    calls: 'DELETE /masters/:master/minions/:id/inventory',
    idField: 'minion_id',
  }),
  defineApiCommand('inventory get', {
    summary: 'show the inventory of a minion',
    args,
    examples: [['inventory get salt-east shop-1.example', 'the facts that the minion reported']],
    calls: 'GET /masters/:master/minions/:id/inventory',
    describe: describeInventory,
  }),
  defineApiCommand('inventory list', {
    summary: 'list inventories, and which minions are pending',
    details:
      'A minion is pending if it has an inventory but is not registered. Accept it with "minion set", or reject it with "inventory delete".',
    options: {
      master: { value: 'ID', orArgument: true, help: 'only minions of this master' },
      state: { value: 'STATE', choices: INVENTORY_STATES, help: INVENTORY_STATES.join(' or ') },
    },
    examples: [['inventory list --state pending', 'the minions waiting to be accepted']],
    calls: 'GET /inventories',
    columns: {
      MASTER: 'master',
      MINION: 'minion_id',
      STATE: 'state',
      RECEIVED: 'received_at',
      FACTS: 'facts',
    },
    terminalColumns: {
      MASTER: 'master',
      MINION: 'minion_id',
      STATE: 'state',
      RECEIVED: 'received_at',
      OS: ({ facts: { os } }) => formatValue([os?.name, os?.version].join(' ').trim()),
      ADDRESSES: ({ facts }) => formatValue(facts.ips),
    },
  }),
  defineApiCommand('inventory send', {
    summary: 'store the inventory of a minion; an unknown minion becomes pending',
    details:
      'The inventory is YAML or JSON with any of hostname, os (name, version, service_pack, string), ips, agent_type, roles, properties and absent_grains. It replaces the previous inventory and updates the minion’s rule-based memberships.',
    args,
    options: { file: { value: 'FILE', required: true, help: 'the inventory; use "-" for stdin' } },
    examples: [['inventory send salt-east shop-1.example --file inventory.yaml', 'from a file']],
    calls: 'POST /inventories',
    async body({ args: { master, id }, options: { file } }, out) {
      const facts = await readDocument(file, out);
      if (typeof facts !== 'object' || facts === null || Array.isArray(facts))
        throw usageError(`${file} is not an inventory: it must contain a mapping`);
      return { ...facts, master, minion_id: id };
    },
  }),
  defineApiCommand('minion diff', {
    summary: "compare a minion's last two compiled pillars",
    details:
      'For a secret, this shows only whether it changed. Pillars are compiled by generations; see "generation list".',
    args,
    examples: [['minion diff salt-east shop-1.example', 'what the last change did to a minion']],
    calls: 'GET /masters/:master/minions/:id/policies/diff',
    fields: getDiffFields,
  }),
  defineApiCommand('minion get', {
    summary: 'show one minion, and whether it has its current pillar',
    args,
    examples: [['minion get salt-east shop-1.example', 'one minion']],
    calls: 'GET /masters/:master/minions/:id',
    print: (session, minion) => {
      const { key_unlisted: _, ...pipedFields } = minion;
      return showResult(session, minion, printWarnings(session, pipedFields), describeMinion);
    },
  }),
  defineApiCommand('minion history', {
    summary: 'list a minion’s membership history, oldest first',
    details:
      'Also works for deleted minions. "first recorded" ("known" in a pipe) marks the oldest state, usually the registration. "gap" means that changes before that row are missing.',
    args,
    examples: [['minion history salt-east shop-1.example', 'who changed its collections, when and why']],
    calls: 'GET /masters/:master/minions/:id/history',
    columns: {
      CLOCK: { right: 'clock' },
      AT: 'at',
      BY: 'by',
      WHAT: {
        format: ({ op }) => (op === 'known' ? 'first recorded' : op),
        piped: ({ op }) => op,
        csv: ({ op }) => op,
      },
      COLLECTIONS: 'collections',
      'BY RULE': 'rule_collections',
      REASON: 'reason',
    },
  }),
  defineCommand({
    path: 'minion list',
    summary: 'list minions, and whether each has its current pillar',
    details:
      'A minion is failed if its last request failed, rejected if its latest policies were vetoed, did not compile or timed out, behind if its pillar has changed since it last got it, and otherwise current. It is unknown if it has never asked, or if reports are missing. In a pipe or as CSV, the state is shown only with --state, --gone, --rekeyed or --unseen. A change counts only once its generation has ended, so run "generation run --wait" before you poll. With --state, the command fails if there is no minion to judge.',
    args: { master: { help: 'logical master (default: all masters)', optional: true } },
    options: {
      collection: { value: 'ID', orArgument: true, help: 'only direct members of this collection' },
      search: { value: 'TEXT', help: 'only minions whose ID contains this string' },
      state: {
        value: 'STATES',
        help: `only minions in these states, separated by commas: ${MINION_STATES.join(', ')}`,
      },
      gone: { help: 'only minions whose Salt key is gone' },
      'not-gone': { help: 'leave out minions whose Salt key is gone' },
      rekeyed: { help: 'only minions whose Salt key has changed' },
      unseen: { value: 'SPAN', help: 'only minions that have made no request for this long, such as 30d' },
      ...LIMIT_OPTION,
    },
    examples: [
      ['minion list', 'the minions of all masters'],
      ['minion list --search shop', 'by part of the ID'],
      [
        'minion list --state behind,failed,rejected,unknown --not-gone',
        'those that may lack their current pillar',
      ],
      ['minion list --unseen 30d', 'those that may have been retired'],
      ['minion list salt-east --collection shop', 'the members of a collection on one master'],
    ],
    run(session, { args: { master }, options }) {
      const { collection, search, state, gone, 'not-gone': notGone, rekeyed, unseen, limit } = options;
      if (gone && notGone) throw usageError('use either --gone or --not-gone, not both');
      // Scripts read piped columns by position, so only an option adds one.
      const pipedColumns = state === undefined ? COLUMNS : COLUMNS_WITH_STATE;
      const columns =
        gone || rekeyed || unseen
          ? COLUMNS_WITH_KEY
          : session.isHumanReadable
            ? TERMINAL_COLUMNS
            : pipedColumns;
      const selection = {
        master,
        collection,
        search,
        state,
        gone: gone ? 'true' : notGone ? 'false' : undefined,
        rekeyed: rekeyed ? 'true' : undefined,
        unseen_s: unseen === undefined ? undefined : parseSpanSeconds('unseen', unseen),
      } as const;
      let isEmpty = true;
      const read = async (pageRequest: { limit: number; cursor: string | undefined }) => {
        const page = await fetchMinionPage(session.api(), selection, pageRequest);
        isEmpty &&= page.items.length === 0;
        if (isEmpty && page.next_cursor === null) await checkEmptyMinionList(session, selection);
        return page;
      };
      return showPages(session, limit, read, columns);
    },
  }),
  defineApiCommand('minion move', {
    summary: 'move a minion and its pillars to another master',
    args: { ...args, to: { help: 'destination master' } },
    examples: [['minion move salt-east shop-1.example salt-west', 'to another master']],
    calls: 'POST /masters/:master/minions/:id/move',
    body: ({ args: { to } }) => ({ master: to }),
  }),
  defineApiCommand('minion rename', {
    summary: 'change a minion’s ID, keeping its collections and pillars',
    details:
      'Hooks and subscribers see the old ID deleted and the new one registered, unless the new one has already registered itself. Certificates for the old name are reissued. Tasks and history stay with the old ID. You must change the host’s ID in Salt yourself.',
    args: { ...args, to: { help: 'the new ID' } },
    examples: [['minion rename salt-east shop-1.example shop-9.example --yes', 'without asking']],
    confirmation: ({ id, to }) => `rename ${id} to ${to}, and run the deletion hooks for ${id}`,
    calls: 'POST /masters/:master/minions/:id/move',
    body: ({ args: { to } }) => ({ id: to }),
  }),
  defineApiCommand('minion set', {
    summary: 'register a minion, or set its collections',
    details:
      '--collection replaces all of the minion’s collections, and later collections win. If the minion would lose a collection, the command asks first, and a script needs --yes. Use "minion add" or "minion remove" to leave its other collections unchanged.',
    args,
    options: {
      collection: {
        value: 'ID',
        repeat: true,
        orArgument: true,
        help: 'a collection that it belongs to; repeatable, in order',
      },
    },
    examples: [
      ['minion set salt-east shop-1.example --collection linux --collection shop', 'in two collections'],
      ['minion set salt-east shop-1.example --yes', 'in no collection, without asking'],
    ],
    calls: 'PUT /masters/:master/minions/:id',
    allowMissing: true,
    print: showResultWithWarnings,
    body: ({ options: { collection } }) => ({ collections: [...collection] }),
    effect: (before, { args: { id }, options: { collection } }) =>
      describeListChange([id, 'collections'], before.collections ?? [], collection),
  }),
];

function getDiffFields({
  at,
  before_at,
  changes,
  values_left_out,
}: OperationResponse<'GET /masters/:master/minions/:id/policies/diff'>) {
  const rows = changes.map(({ name, kind, is_secret, before, after }) => {
    const description = is_secret ? `${kind} (secret)` : `${kind} ${formatTransition(before, after)}`;
    return [name, description.trimEnd()] as const;
  });
  return [
    ['in force since', formatValue(at)] as const,
    ['before since', formatValue(before_at)] as const,
    ...(values_left_out ? [['values', 'omitted because they are too large'] as const] : []),
    ...(rows.length === 0 ? [['changes', 'none'] as const] : rows),
  ];
}

function formatTransition(before: Value | undefined, after: Value | undefined): string {
  return [before, after]
    .flatMap((value) => (value === undefined ? [] : [stringifyOrdered(value)]))
    .join(' -> ');
}
