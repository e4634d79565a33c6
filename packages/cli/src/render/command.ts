import { describeRemovedSetting } from '@colonnade/contracts/handover';
import { defineCommand } from '../command.ts';
import { usageError } from '../errors.ts';

export const renderCommand = defineCommand({
  path: 'render',
  summary: 'write a plain Salt pillar tree, to test states without a server or to leave Colonnade',
  details:
    'Reads the files in FOLDER, and needs no server or token. Each secret becomes a stand-in that contains STANDIN and is the same in every run. If any minion fails to merge, nothing is written and the exit code is 7. Without FOLDER, it reads the server and writes the real secrets, encrypted with --gpg, which needs secret:reveal for the whole estate. In that form, a minion that fails to merge gets a file that stops its state runs, and the exit code is 8.',
  args: {
    folder: { help: 'the folder that "colonnade pull" wrote; omit it to read the server', optional: true },
  },
  options: {
    out: { value: 'FOLDER', required: true, help: 'where to write top.sls and one SLS file for each minion' },
    master: {
      value: 'ID',
      help: 'the master whose minions to render; needed only if there are several and --minion does not identify one',
    },
    minion: { value: 'ID', repeat: true, help: 'render only this minion, which can be a new one' },
    grains: {
      value: 'FILE',
      help: `minions and their grains, from salt '*' grains.items --static --out=json; "-" for standard input`,
    },
    collection: { value: 'ID', repeat: true, help: 'add every rendered minion to this collection' },
    env: {
      value: 'NAME',
      repeat: true,
      help: 'add the pillars of this environment, as if every minion asked for it',
    },
    secrets: { value: 'FILE', help: 'test values for secrets, as a YAML or JSON mapping of paths to values' },
    gpg: {
      value: 'RECIPIENT',
      help: "read the server, and encrypt each file for this key of Salt's gpg renderer",
    },
  },
  examples: [
    ['render estate --out pillar', 'every minion that has a file'],
    ['render estate --out pillar --grains grains.json', 'also the minions that join collections by rule'],
    ['render estate --out pillar --minion test-box --collection web', "a role's pillar for a test machine"],
    ['render --out pillar --gpg salt-master', 'from the server, with the real secrets encrypted'],
  ],
  async run(session, { args: { folder }, options }) {
    const { gpg, grains, secrets, collection } = options;
    const removedSetting = describeRemovedSetting(session.env);
    if (removedSetting !== undefined) session.out.note(`warning: ${removedSetting}`);
    if (folder === undefined) {
      if (gpg === undefined)
        throw usageError(
          'specify the FOLDER with the estate, or --gpg RECIPIENT to render the real secrets from the server',
        );
      if (grains !== undefined || secrets !== undefined || collection.length > 0)
        throw usageError('--grains, --secrets and --collection work only with a FOLDER');
      const { renderFromServer } = await import('./from-server.ts');
      return await renderFromServer(session, { ...options, gpg });
    }
    if (gpg !== undefined)
      throw usageError('--gpg encrypts the real secrets, which only the server has: omit FOLDER');
    // Import lazily, because the help loads every command and doesn't need the key libraries.
    const { renderOffline } = await import('./offline/render.ts');
    return await renderOffline(session, folder, options);
  },
});
