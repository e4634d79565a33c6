import { readFile } from 'node:fs/promises';
import { ColonnadeError, decode, formatQuantity } from '@colonnade/contracts';
import { decodeTextFile } from '@colonnade/contracts/text-file';
import {
  type AdoptionPlan,
  type AdoptOptions,
  adoptPillarDocuments,
  planAdoption,
  SALT_BOX_FIELDS,
  type SourceFieldNames,
} from '@colonnade/estate-store/adopt';
import { fromPlain } from '@colonnade/value';
import { z } from 'zod';
import { createFileErrorHandler, EXIT, usageError } from '../errors.ts';
import { readStoreLocation } from '../host/store-location.ts';
import type { Session } from '../session.ts';
import { confirm } from '../terminal/prompt.ts';
import type { AdoptCommandOptions } from './options.ts';

/**
 * Implements `adopt --store`: turns the documents of a MongoDB collection into pillars of an estate on the same server.
 * @returns the exit code
 */
export async function adoptIntoStore(
  session: Session,
  url: string,
  options: AdoptCommandOptions,
): Promise<number> {
  if (options.by === undefined) throw usageError('--store needs --by USER');
  const location = await readStoreLocation('store', url, options);
  if (location.kind !== 'mongodb')
    throw usageError('--store must be mongodb://…, the server that holds the collection to adopt');
  const source = {
    ...(options['source-database'] === undefined ? {} : { database: options['source-database'] }),
    ...(options['source-collection'] === undefined ? {} : { collection: options['source-collection'] }),
  };
  const fields = options.fields === undefined ? {} : { fields: await readFields(options.fields) };
  const settings: AdoptOptions = { ...location, by: options.by, source, ...fields };
  const plan = await planAdoption(settings);
  const dryRun = options['dry-run'];
  if (!session.json || dryRun) await printPlan(session, plan);
  const isEmpty = plan.fits + plan.adopted === 0;
  const hint = plan.misfits.ofSaltBox > 0 ? describeSaltBoxHint(plan.misfits.ofSaltBox) : undefined;
  if (isEmpty && !dryRun)
    throw new ColonnadeError('conflict', `nothing was adopted: ${hint ?? 'no document fits'}`);
  if (hint !== undefined) session.out.note(hint);
  if (dryRun) return plan.misfits.count === 0 && !isEmpty ? EXIT.ok : EXIT.differs;
  const digest = options.confirm ?? plan.confirm;
  if (options.confirm === undefined) await confirm(`adopt ${plan.fits} pillars as planned`, options.yes);
  const report = await adoptPillarDocuments({ ...settings, confirm: digest, leaveOut: options['leave-out'] });
  if (session.json) await session.out.json(fromPlain(report));
  else
    await session.out.fields([
      ['adopted', String(report.adopted)],
      ['left out', String(report.leftOut)],
    ]);
  return EXIT.ok;
}

function describeSaltBoxHint(count: number): string {
  const summary = `${formatQuantity(count, 'document is', 'documents are')} in Salt.Box's format, which --store cannot read`;
  return `${summary}; use "colonnade adopt --from URL --key-file FILE"`;
}

async function printPlan({ out, json }: Session, plan: AdoptionPlan): Promise<void> {
  if (json) return await out.json(fromPlain(plan));
  const { missing, misfits } = plan;
  const formatList = (names: readonly string[]) => (names.length === 0 ? '-' : names.join(', '));
  await out.fields([
    ['in place', plan.inPlace ? 'yes' : 'no, copies'],
    ['documents', String(plan.documents)],
    ['adopted already', String(plan.adopted)],
    ['fit', String(plan.fits)],
    ['do not fit', String(misfits.count)],
    ...Object.entries(misfits.reasons).map(([reason, count]) => [`  ${reason}`, String(count)] as const),
    ...misfits.first.map(({ id, misfits: reasons }) => [`  ${id}`, reasons.join(', ')] as const),
    ['masters to make', formatList(missing.masters)],
    ['minions to make', formatList(missing.minions)],
    ['collections to make', formatList(missing.collections.map(({ id, owner }) => `${id} (of ${owner})`))],
    ['sealed under', formatList(Object.entries(plan.kids).map(([kid, count]) => `${kid} (${count})`))],
    ['other root ids', String(plan.otherRoots)],
    ['confirm', plan.confirm],
  ]);
}

/** @throws ColonnadeError `misconfigured` | `bad_request` naming the field */
async function readFields(file: string): Promise<Partial<SourceFieldNames>> {
  const text = decodeTextFile(await readFile(file).catch(createFileErrorHandler(file)), file);
  const names = Object.keys(SALT_BOX_FIELDS).map((name) => [name, z.string().optional()]);
  return decode(z.strictObject(Object.fromEntries(names)), text) as Partial<SourceFieldNames>;
}
