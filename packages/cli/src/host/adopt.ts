import { ADOPT_OPTIONS } from '../adopt/options.ts';
import { defineCommand, type Given } from '../command.ts';
import { usageError } from '../errors.ts';

export const adoptCommand = defineCommand({
  path: 'adopt',
  summary: 'take over the masters, minions, collections, tasks and pillars of Salt.Box 0.2.0',
  details:
    'With --from, it reads the database of Salt.Box, shows the changes, asks, and imports all or nothing. It never writes to that database. It decrypts secrets in memory, and Colonnade encrypts them with its own key. It needs the token of an admin. --store is for pillars that another program wrote in Colonnade’s own shape. It writes to the store directly, without events or audit records, so run "generation run --all" afterwards. Exit code 8 if a dry run finds documents that do not fit, or nothing to adopt.',
  options: ADOPT_OPTIONS,
  examples: [
    ['adopt --from mongodb://db-1:27017/saltbox --key-file saltbox.key --dry-run', 'the plan'],
    ['adopt --from mongodb://db-1:27017/saltbox --key-file saltbox.key', 'shows it, asks, and does it'],
    [
      'adopt --store mongodb://db-1:27017/pillars --by ann --dry-run',
      'the plan for another program’s pillars',
    ],
  ],
  // Both ways are loaded late, because they bring MongoDB's driver.
  async run(session, { options }) {
    if (options.from !== undefined) {
      refuseBeside('from', options, ['store', 'by', 'source-database', 'source-collection', 'fields']);
      const { adoptSaltBox } = await import('../adopt/from-salt-box.ts');
      return await adoptSaltBox(session, options.from, options);
    }
    if (options.store === undefined) throw usageError('name the database of Salt.Box with --from URL');
    refuseBeside('store', options, ['key-file', 'reason']);
    const { adoptIntoStore } = await import('../adopt/into-store.ts');
    return await adoptIntoStore(session, options.store, options);
  },
});

function refuseBeside(chosen: string, options: Given['options'], others: readonly string[]): void {
  const given = others.find((name) => options[name] !== undefined);
  if (given !== undefined) throw usageError(`--${given} cannot be used with --${chosen}`);
}
