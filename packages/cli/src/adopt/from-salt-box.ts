import { createSecretKey, type KeyObject } from 'node:crypto';
import type { OperationQuery, OperationResponse, TypedApiClient } from '@colonnade/api-client';
import { ColonnadeError, formatQuantity, LIMITS } from '@colonnade/contracts';
import { readSaltBox, type SaltBoxData } from '@colonnade/estate-store/salt-box';
import { decodeBase64, KEY_BYTES } from '@colonnade/keyring';
import { EXIT, usageError, usageErrorWithoutHelp } from '../errors.ts';
import { readPrivateFile } from '../host/profiles.ts';
import { readStoreLocation } from '../host/store-location.ts';
import { uploadImport } from '../resources/import.ts';
import { searchPillars } from '../search-pillars.ts';
import type { Session } from '../session.ts';
import { confirm } from '../terminal/prompt.ts';
import type { ExistingMemberships } from './fleet.ts';
import type { ImportEntry } from './ledger.ts';
import type { AdoptCommandOptions } from './options.ts';
import { getPillarKey } from './pillars.ts';
import {
  assertWithinImportLimits,
  findAdoptionObstacle,
  planSaltBoxAdoption,
  type SaltBoxAdoptionInputs,
  type SaltBoxAdoptionPlan,
  SPLIT_DATABASE_ADVICE,
} from './plan.ts';
import { printAdoption, toImportSource } from './print.ts';

type ImportReport = OperationResponse<'POST /import'>;

/**
 * Implements `adopt --from`: reads a Salt.Box database and imports it through pillar-api.
 * @returns the exit code
 */
export async function adoptSaltBox(
  session: Session,
  url: string,
  options: AdoptCommandOptions,
): Promise<number> {
  const { 'dry-run': dryRun, 'leave-out': leaveOut, 'key-file': keyFile } = options;
  const key = keyFile === undefined ? undefined : readKey(keyFile);
  const source = await readSource(url, options);
  const inputs = { key, ...(await readEstate(session.api(), source)) };
  const { plan, report } = await planWithDryRun(session, source, inputs);
  const obstacle = findAdoptionObstacle(plan, leaveOut);
  if (dryRun || obstacle !== undefined || !session.json) await printAdoption(session, plan, report);
  if (obstacle !== undefined) {
    if (!session.json) session.out.note(`nothing was adopted: ${obstacle}`);
    return dryRun ? EXIT.differs : EXIT.refused;
  }
  if (dryRun) {
    if (!session.json) session.out.note(`dry run: nothing was adopted; --confirm ${report.confirm}`);
    return EXIT.ok;
  }
  if (options.confirm === undefined) await confirm('make these changes', options.yes);
  const finalReport = await sendImport(session, plan.entries, {
    confirm: options.confirm ?? report.confirm,
  }).catch((error) => {
    if (session.signal.aborted) session.out.note('interrupted: all or nothing was adopted; see --dry-run');
    throw error;
  });
  if (session.json) await printAdoption(session, plan, finalReport);
  else session.out.note(`done, clock ${finalReport.clock}`);
  return EXIT.ok;
}

function readKey(file: string): KeyObject {
  const text = readPrivateFile(file, 'the key file');
  if (text === undefined) throw usageErrorWithoutHelp(`${file} does not exist`);
  const bytes = decodeBase64(text.trim());
  if (bytes?.length === KEY_BYTES) return createSecretKey(bytes);
  throw usageErrorWithoutHelp(
    `${file} must contain only Salt.Box's pillars_kek_b64: ${KEY_BYTES} bytes in base64`,
  );
}

async function readSource(url: string, options: AdoptCommandOptions): Promise<SaltBoxData> {
  const location = url.startsWith('mongodb') ? await readStoreLocation('from', url, options) : undefined;
  if (location?.kind !== 'mongodb') throw usageError('--from must be mongodb://host:port/database');
  return await readSaltBox(location).catch((error) => {
    if (!(error instanceof ColonnadeError)) throw error;
    const advice =
      error.code === 'unavailable'
        ? '. Check the address and --ca-file. If the replica set members cannot be reached by their own names, add ?directConnection=true'
        : '';
    // Drop the cause, because it may contain the URL.
    throw new ColonnadeError(error.code, `--from: ${error.message}${advice}`);
  });
}

/** Reads the tree's owner and the secrets that are already in the estate, from an earlier run or from later edits. */
async function readEstate(api: TypedApiClient, { collections }: SaltBoxData): Promise<SaltBoxAdoptionInputs> {
  const id = collections.find(({ parentId }) => parentId === '')?.id;
  const root = id ? await api.tryCall('GET /collections/:id', { params: { id } }) : undefined;
  const secretTimes = new Map<string, number>();
  for await (const pillar of searchPillars(api, { limit: BigInt(LIMITS.pageRows) }))
    if (pillar.is_secret) secretTimes.set(getPillarKey(pillar), Date.parse(pillar.updated_at));
  const hasSkipped = collections.some(({ matches }) => 'skipped' in matches);
  return { owner: root?.owner, secretTimes, fleet: hasSkipped ? await readFleet(api) : undefined };
}

async function readFleet(api: TypedApiClient): Promise<ExistingMemberships> {
  const minions = await api.readAll('GET /minions', {});
  const collections = await api.readAll('GET /collections', {});
  return {
    memberships: new Map(minions.map((minion) => [`${minion.master}/${minion.id}`, minion.collections])),
    parents: new Map(collections.map((collection) => [collection.id, collection.parent_id])),
  };
}

/** Builds a plan and checks it with a dry run. If pillar-api refuses any records, plans again with those as misfits. */
async function planWithDryRun(
  session: Session,
  source: SaltBoxData,
  inputs: SaltBoxAdoptionInputs,
): Promise<{ plan: SaltBoxAdoptionPlan; report: ImportReport }> {
  const plan = planSaltBoxAdoption(source, inputs);
  checkKey(plan, inputs.key);
  assertWithinImportLimits(plan.entries);
  const report = await sendImport(session, plan.entries, { dry_run: 'true' });
  if (report.acceptable) return { plan, report };
  const refused = report.problems.map(({ line, code, detail }) => {
    const { kind, id, name } = plan.entries[Number(line) - 1] as ImportEntry;
    // A token with more permissions could adopt this record, so fail instead of leaving it out.
    if (code === 'forbidden') throw new ColonnadeError(code, `${kind} ${name}: ${detail}; adopt as an admin`);
    return { kind, id, name, why: detail };
  });
  // Blame only the first kind of record that was refused, because the others may have been refused just for referring
  // to those. A task, for example, can still be adopted without its template.
  const causes = refused.filter(({ kind }) => kind === refused[0]?.kind);
  const nextInputs = { ...inputs, refused: [...(inputs.refused ?? []), ...causes] };
  return await planWithDryRun(session, source, nextInputs);
}

/** If no secret decrypts, the key is wrong. Say so instead of listing every secret. */
function checkKey({ decrypted, findings }: SaltBoxAdoptionPlan, key: KeyObject | undefined): void {
  const count = findings.filter(({ verdict }) => verdict === 'unreadable').length;
  if (count === 0 || decrypted > 0) return;
  const summary = `the database has ${formatQuantity(count, 'secret')}`;
  throw usageErrorWithoutHelp(
    key === undefined
      ? `${summary}: pass Salt.Box's pillars_kek_b64 with --key-file`
      : `${summary}, and none decrypts: --key-file must hold the pillars_kek_b64 of this Salt.Box`,
  );
}

async function sendImport(
  session: Session,
  entries: readonly ImportEntry[],
  query: Pick<OperationQuery<'POST /import'>, 'dry_run' | 'confirm'>,
): Promise<ImportReport> {
  session.signal.throwIfAborted();
  try {
    // Replacing is safe: the plan includes an existing secret only if Salt.Box's version is newer.
    return await uploadImport(session, toImportSource(entries), { ...query, replace_secrets: 'true' });
  } catch (error) {
    if (!(error instanceof ColonnadeError) || error.code !== 'too_large') throw error;
    throw new ColonnadeError('too_large', `${error.message}. To split a database, ${SPLIT_DATABASE_ADVICE}`);
  }
}
