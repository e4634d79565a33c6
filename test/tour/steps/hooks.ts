import type { TourInstallation } from '../installation.ts';
import type { TourStep } from '../run-steps.ts';

export const hooksStep: TourStep<TourInstallation> = {
  title: 'Hooks that warn and veto (hook-runner)',
  async run({ narrator, shell }) {
    narrator.say('Hooks are your own scripts. These two run before a minion is deleted.');
    await shell.run('tail -n +2 hooks/*');
    await shell.run('install -m 755 hooks/* data/hooks.d/node-pre-deletion/');

    narrator.say('A warning lets the deletion continue, but an error stops it.');
    await shell.run('colonnade minion delete salt-west bare.example --yes', 'Deleted minion bare.example');
    await shell.expectFailure(
      'colonnade minion delete salt-east db-1.example --yes',
      'db-1.example holds data',
    );
    await shell.run('colonnade minion get salt-east db-1.example', 'db-1.example');
    await shell.run(
      'colonnade hooks history --event node-pre-deletion',
      /deletion +warning +10-remind-dns.*bare\.example/u,
      /deletion +error .*db-1\.example/u,
    );
  },
};
