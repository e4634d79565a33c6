import { fromPlain } from '@colonnade/value';
import { defineCommand } from '../command.ts';
import { readStoreLocation } from './store-location.ts';

export const STORE_COMMANDS = [
  defineCommand({
    path: 'store copy',
    group: 'copy all data between SQLite and MongoDB',
    summary: 'copy a whole store into an empty file or database',
    details:
      'Stop pillar-api first: this command accesses the stores directly, and detects any writes during the copy. An interrupted copy leaves an empty file, or a database that no service will open. Repeat the copy before you start a service on it.',
    options: {
      from: {
        value: 'URL',
        required: true,
        help: 'the estate: sqlite:///path or mongodb://host:port/database',
      },
      to: { value: 'URL', required: true, help: 'the empty file or database, in the same format' },
      'from-user': { value: 'NAME', help: 'MongoDB user for the source' },
      'from-password-file': { value: 'FILE', help: 'file (0600) with that user’s password' },
      'to-user': { value: 'NAME', help: 'MongoDB user for the destination' },
      'to-password-file': { value: 'FILE', help: 'file (0600) with that user’s password' },
      'auth-database': { value: 'NAME', help: 'database in which the users are defined (default: admin)' },
      'ca-file': { value: 'FILE', help: 'CA certificate for MongoDB; turns on TLS' },
      'certificate-key-file': {
        value: 'FILE',
        help: 'PEM file with a client certificate and key for MongoDB',
      },
    },
    examples: [
      [
        'store copy --from sqlite:///var/lib/colonnade/estate.sqlite --to mongodb://db-1:27017/colonnade',
        'to MongoDB',
      ],
      [
        'store copy --from mongodb://db-1:27017/colonnade --to sqlite:///var/lib/colonnade/copy.sqlite',
        'and back',
      ],
    ],
    async run({ out, json, isHumanReadable }, { options }) {
      const { 'from-user': sourceUser, 'to-user': destinationUser, ...otherOptions } = options;
      const sourceOptions = {
        ...otherOptions,
        user: sourceUser,
        'password-file': otherOptions['from-password-file'],
      };
      const destinationOptions = {
        ...otherOptions,
        user: destinationUser,
        'password-file': otherOptions['to-password-file'],
      };
      const from = await readStoreLocation('from', options.from, sourceOptions);
      const to = await readStoreLocation('to', options.to, destinationOptions);
      const { copyStore } = await import('@colonnade/estate-store');
      const report = await copyStore(from, to);
      if (json) return await out.json(fromPlain(report));
      if (isHumanReadable) await out.line('Copied the store');
      await out.fields([
        ['from', `tick ${report.from.tick}, incarnation ${report.from.incarnation}`],
        ['to', `tick ${report.to.tick}, incarnation ${report.to.incarnation}`],
        ...Object.entries(report.tables).map(
          ([name, { rows, sha256 }]) => [name, `${rows} rows, ${sha256}`] as const,
        ),
      ]);
    },
  }),
];
