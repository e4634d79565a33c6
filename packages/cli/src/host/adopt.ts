import { ADOPT_OPTIONS } from '../adopt/options.ts';
import { type CommandInput, defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';
import { REASON_OPTION } from '../reason.ts';

export const adoptCommand = defineCommand({
  path: 'adopt',
  summary: 'take over the masters, minions, collections, tasks and pillars of Salt.Box 0.2.0',
  details:
    'With --from, reads the Salt.Box database, shows the changes, asks for confirmation, and imports all or nothing. It never writes to that database. Secrets are decrypted in memory, and Colonnade encrypts them again with its own key. Requires an admin token. Use --store for pillars that another program wrote in Colonnade’s format. That writes directly to the store, without events or audit records, so run "generation run --all" afterward. Exits with 8 if a dry run finds documents that do not fit, or nothing to adopt.',
  // It has no `calls`, because an adoption cannot be proposed.
  options: { ...ADOPT_OPTIONS, ...REASON_OPTION },
  examples: [
    ['adopt --from mongodb://db-1:27017/saltbox --key-file saltbox.key --dry-run', 'show the plan'],
    ['adopt --from mongodb://db-1:27017/saltbox --key-file saltbox.key', 'show the plan, confirm, and adopt'],
    [
      'adopt --store mongodb://db-1:27017/pillars --by ann --dry-run',
      'the plan for another program’s pillars',
    ],
  ],
  // Both modules are imported lazily, because they load the MongoDB driver.
  async run(session, { options }) {
    if (options.from !== undefined) {
      assertNoConflictingOptions('from', options, [
        'store',
        'by',
        'source-database',
        'source-collection',
        'fields',
      ]);
      const { adoptSaltBox } = await import('../adopt/from-salt-box.ts');
      return await adoptSaltBox(session, options.from, options);
    }
    if (options.store === undefined) throw usageError('specify the Salt.Box database with --from URL');
    assertNoConflictingOptions('store', options, ['key-file', 'reason']);
    const { adoptIntoStore } = await import('../adopt/into-store.ts');
    return await adoptIntoStore(session, options.store, options);
  },
});

function assertNoConflictingOptions(
  option: string,
  options: CommandInput['options'],
  incompatibleOptions: readonly string[],
): void {
  const conflictingOption = incompatibleOptions.find((name) => options[name] !== undefined);
  if (conflictingOption !== undefined)
    throw usageError(`--${conflictingOption} cannot be used with --${option}`);
}
