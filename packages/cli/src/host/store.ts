import { readFile } from 'node:fs/promises';
import { decode } from '@colonnade/contracts';
import type { EstatePlace } from '@colonnade/estate-store';
import type { AdoptFields, AdoptionPlan, AdoptOptions } from '@colonnade/estate-store/adopt';
import { fromPlain } from '@colonnade/value';
import { z } from 'zod';
import { defineCommand } from '../command.ts';
import { EXIT, refuseFile, usageError } from '../errors.ts';
import type { Session } from '../session.ts';
import { createProgress } from '../terminal/output.ts';
import { confirm, YES_OPTION } from '../terminal/prompt.ts';
import { readPrivate } from './profiles.ts';

const OPTIONS = {
  store: { value: 'URL', required: true, help: 'the estate: mongodb://host:port/database' },
  user: { value: 'NAME', help: 'user of MongoDB' },
  'password-file': { value: 'FILE', help: 'file (0600) with its password' },
  'auth-database': { value: 'NAME', help: 'database that knows the user (default: admin)' },
  'ca-file': { value: 'FILE', help: 'CA of MongoDB; turns on TLS' },
  by: { value: 'USER', required: true, help: 'the user to record for documents that name no creator' },
  'source-database': {
    value: 'NAME',
    help: 'database of the collection to adopt (default: the estate’s own)',
  },
  'source-collection': { value: 'NAME', help: 'the collection to adopt (default: pillars)' },
  fields: { value: 'FILE', help: 'JSON object that maps Colonnade’s field names to those of the source' },
  'leave-out': {
    help: 'skip documents that do not fit; needs a source other than the estate’s own collection',
  },
  'dry-run': { help: 'show the plan and change nothing' },
  confirm: { value: 'WORD', help: 'confirm exactly this plan, as --dry-run printed it' },
  ...YES_OPTION,
} as const;
/** What works on the stores themselves. */
export const STORES = [
  defineCommand({
    path: 'adopt',
    summary: 'take over the pillars of Salt.Box 0.2.0',
    details:
      'It first shows which documents fit, and which masters, minions and collections it will create. It changes nothing until you confirm, or if the source has changed since. It writes to the store directly, without events or audit records. Afterwards, run "generation run --all". Exit code 8 if a dry run finds documents that do not fit.',
    options: OPTIONS,
    examples: [
      ['adopt --store mongodb://db-1:27017/saltbox --by ann --dry-run', 'the plan'],
      ['adopt --store mongodb://db-1:27017/saltbox --by ann --yes', 'show the plan, and apply it'],
    ],
    async run(session, { options }) {
      const place = await readPlace('store', options.store, options);
      if (place.kind !== 'mongodb')
        throw usageError('--store must be mongodb://…: the collection to adopt is there');
      const source = {
        ...(options['source-database'] === undefined ? {} : { database: options['source-database'] }),
        ...(options['source-collection'] === undefined ? {} : { collection: options['source-collection'] }),
      };
      const fields = options.fields === undefined ? {} : { fields: await readFields(options.fields) };
      const settings: AdoptOptions = { ...place, by: options.by, source, ...fields };
      const { adopt, planAdoption } = await import('@colonnade/estate-store/adopt');
      const plan = await planAdoption(settings);
      const dryRun = options['dry-run'];
      if (!session.json || dryRun) await showPlan(session, plan);
      if (dryRun) return plan.misfits.count === 0 ? EXIT.ok : EXIT.differs;
      const word = options.confirm ?? plan.confirm;
      if (options.confirm === undefined) await confirm(`adopt ${plan.fits} pillars as planned`, options.yes);
      const report = await adopt({ ...settings, confirm: word, leaveOut: options['leave-out'] });
      if (session.json) await session.out.json(fromPlain(report));
      else
        await session.out.fields([
          ['adopted', String(report.adopted)],
          ['left out', String(report.leftOut)],
        ]);
      return EXIT.ok;
    },
  }),
  defineCommand({
    path: 'store copy',
    group: 'the database or file of the estate',
    summary: 'copy a whole store into an empty file or database',
    details:
      'Stop pillar-api first: the command works on the stores directly, and detects writes during the copy. An interrupted copy leaves an empty file, or a database that no service opens. Repeat the copy before you start a service on it.',
    options: {
      from: {
        value: 'URL',
        required: true,
        help: 'the estate: sqlite:///path or mongodb://host:port/database',
      },
      to: { value: 'URL', required: true, help: 'the empty file or database, in the same notation' },
      'from-user': { value: 'NAME', help: 'user of MongoDB there' },
      'from-password-file': { value: 'FILE', help: 'file (0600) with its password' },
      'to-user': { value: 'NAME', help: 'user of MongoDB there' },
      'to-password-file': { value: 'FILE', help: 'file (0600) with its password' },
      'auth-database': { value: 'NAME', help: 'database that knows the users (default: admin)' },
      'ca-file': { value: 'FILE', help: 'CA of MongoDB; turns on TLS' },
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
    async run({ out, json }, { options }) {
      const { 'from-user': reader, 'to-user': writer, ...more } = options;
      const reading = { ...more, user: reader, 'password-file': more['from-password-file'] };
      const writing = { ...more, user: writer, 'password-file': more['to-password-file'] };
      const from = await readPlace('from', options.from, reading);
      const to = await readPlace('to', options.to, writing);
      using progress = createProgress();
      const { copyStore } = await import('@colonnade/estate-store');
      const report = await copyStore(from, to, {
        onProgress: (table, rows) => progress.say(`${table}: ${rows} rows`),
      });
      progress[Symbol.dispose]();
      if (json) return await out.json(fromPlain(report));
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

async function showPlan({ out, json }: Session, plan: AdoptionPlan): Promise<void> {
  if (json) return await out.json(fromPlain(plan));
  const { missing, misfits } = plan;
  const list = (names: readonly string[]) => (names.length === 0 ? '-' : names.join(', '));
  await out.fields([
    ['in place', plan.inPlace ? 'yes' : 'no, copies'],
    ['documents', String(plan.documents)],
    ['adopted already', String(plan.adopted)],
    ['fit', String(plan.fits)],
    ['do not fit', String(misfits.count)],
    ...Object.entries(misfits.reasons).map(([reason, count]) => [`  ${reason}`, String(count)] as const),
    ...misfits.first.map(({ id, misfits: why }) => [`  ${id}`, why.join(', ')] as const),
    ['masters to make', list(missing.masters)],
    ['minions to make', list(missing.minions)],
    ['collections to make', list(missing.collections.map(({ id, owner }) => `${id} (of ${owner})`))],
    ['sealed under', list(Object.entries(plan.kids).map(([kid, count]) => `${kid} (${count})`))],
    ['other root ids', String(plan.otherRoots)],
    ['confirm', plan.confirm],
  ]);
}

/** @throws ColonnadeError `misconfigured` | `bad_request` naming the field */
async function readFields(file: string): Promise<Partial<AdoptFields>> {
  const text = await readFile(file).catch(refuseFile(file));
  const { SALT_BOX_FIELDS } = await import('@colonnade/estate-store/adopt');
  const names = Object.keys(SALT_BOX_FIELDS).map((name) => [name, z.string().optional()]);
  return decode(z.strictObject(Object.fromEntries(names)), text) as Partial<AdoptFields>;
}

/**
 * Where an estate is; a password comes from a file, never from the command line.
 * @throws ColonnadeError `misconfigured` naming the option
 */
async function readPlace(
  option: string,
  url: string,
  options: Record<'user' | 'password-file' | 'auth-database' | 'ca-file', string | undefined>,
): Promise<EstatePlace> {
  const { user, 'password-file': passwordFile, 'auth-database': authDatabase, 'ca-file': caFile } = options;
  const place = await tryParse(option, url);
  if (place.kind === 'sqlite') return place;
  const password =
    passwordFile === undefined ? undefined : readPrivate(passwordFile, 'the password file')?.trimEnd();
  if (passwordFile !== undefined && password === undefined)
    throw usageError(`${passwordFile} does not exist`);
  return { ...place, user, password, authDatabase, ...(caFile === undefined ? {} : { tls: { caFile } }) };
}

async function tryParse(option: string, url: string): Promise<EstatePlace> {
  // Loaded late: it brings the drivers of both stores, which no other command needs.
  const { parsePlace } = await import('@colonnade/estate-store');
  try {
    return parsePlace(url);
  } catch (thrown) {
    throw usageError(`--${option} ${thrown instanceof Error ? thrown.message : String(thrown)}`);
  }
}
