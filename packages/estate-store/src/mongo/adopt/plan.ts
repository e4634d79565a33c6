import { createHash } from 'node:crypto';
import { stringifyCanonical } from '@colonnade/value';
import { ObjectId } from 'mongodb';
import type { PillarRecord } from '../../records/pillars.ts';
import { getKid } from '../../rules/key-use.ts';
import { type Connection, openConnection } from '../connection.ts';
import { createEstateComparer, type MissingTargets } from './compare-with-estate.ts';
import { shortHash } from './fields.ts';
import { type AdoptionSource, type AdoptOptions, openAdoptionSource } from './source.ts';
import { type AdoptionProblem, type DocumentValidation, validateDocument } from './validate-document.ts';

export type AdoptionPlan = {
  /** True if the documents themselves become pillars, false if they are copied. */
  inPlace: boolean;
  /** The number of documents in the collection. `adopted` counts those that are already pillars of the estate. */
  documents: number;
  adopted: number;
  fits: number;
  misfits: {
    count: number;
    /**
     * The number of documents that name their target by an ObjectId, as Salt.Box itself does. Use `readSaltBox` for
     * those.
     */
    ofSaltBox: number;
    /** How often each reason was found. */
    reasons: Partial<Record<AdoptionProblem, number>>;
    /** Only the first few rejected documents. The others show up once these are fixed. */
    first: readonly { id: string; misfits: readonly AdoptionProblem[] }[];
  };
  /** The targets that will be created: minions as `master/id`, and collections with their owners. */
  missing: {
    masters: readonly string[];
    minions: readonly string[];
    collections: readonly { id: string; owner: string }[];
  };
  /**
   * The number of accepted secrets per encryption key. crypto-kms must have all of these keys, or the scopes that
   * contain the secrets cannot be merged.
   */
  kids: Readonly<Record<string, number>>;
  /**
   * The number of root pillars whose `tgt_id` is not `root`. Their `tgt_id` is preserved because it is part of the AAD
   * of encrypted values.
   */
  otherRoots: number;
  /** A digest of everything that the plan read. `adopt` takes it as the confirmation of this plan. */
  confirm: string;
};

const MAX_LISTED_REJECTIONS = 100;

/**
 * Compares a Salt.Box collection with the estate, without changing anything. The estate need not exist yet.
 * @throws ColonnadeError `unavailable` | `misconfigured`
 */
export async function planAdoption(options: AdoptOptions): Promise<AdoptionPlan> {
  await using connection = openConnection(options);
  const { plan } = await connection.use(() =>
    buildAdoptionPlan(connection, openAdoptionSource(connection, options, Date.now())),
  );
  return plan;
}

/**
 * Builds the plan on an open connection.
 * @returns the plan and a hash of each accepted record, so that nothing else gets adopted
 */
export async function buildAdoptionPlan(
  connection: Connection,
  source: AdoptionSource,
): Promise<{ plan: AdoptionPlan; confirmed: Set<string> }> {
  await source.check();
  const missing: MissingTargets = { masters: new Set(), minions: new Set(), collections: new Map() };
  const compareChunk = createEstateComparer(connection, source.inPlace, missing);
  const tally = createTally(source);
  let ofSaltBox = 0;
  for await (const chunk of source.read()) {
    const unadopted = chunk.filter((document) => !source.isAdopted(document));
    tally.recordAdopted(chunk.length - unadopted.length);
    ofSaltBox += unadopted.filter((document) => document[source.fields.tgt_id] instanceof ObjectId).length;
    const validations = unadopted.map((document) => validateDocument(document, source));
    const records = validations.flatMap((validation) => ('record' in validation ? [validation.record] : []));
    const comparisons = new Map(
      (await compareChunk(records)).map((comparison, i) => [records[i], comparison]),
    );
    for (const validation of validations) {
      const comparison = 'record' in validation ? comparisons.get(validation.record) : undefined;
      if (comparison?.isAdopted === true) tally.recordAdopted(1);
      else
        tally.recordValidation(
          validation,
          'record' in validation ? (comparison?.problems ?? []) : validation.problems,
        );
    }
  }
  const { confirmed, ...totals } = tally.result();
  const missingTargets = listMissing(missing);
  const misfits = { ...totals.misfits, ofSaltBox };
  const plan = {
    inPlace: source.inPlace,
    ...totals,
    misfits,
    missing: missingTargets,
    confirm: tally.digest(missingTargets),
  };
  return { plan, confirmed };
}

function createTally({ names, atMs }: AdoptionSource) {
  const hash = createHash('sha256').update(JSON.stringify(names));
  const reasons: Partial<Record<AdoptionProblem, number>> = {};
  const first: { id: string; misfits: readonly AdoptionProblem[] }[] = [];
  const counts = { documents: 0, adopted: 0, fits: 0, otherRoots: 0 };
  const kids = new Map<string, number>();
  const confirmed = new Set<string>();
  let rejectedCount = 0;
  const recordAccepted = (record: PillarRecord) => {
    counts.fits += 1;
    confirmed.add(hashRecord(record, atMs));
    if (record.tgtType === 'root' && record.tgtId !== 'root') counts.otherRoots += 1;
    const kid = getKid(record.value);
    if (kid !== undefined) kids.set(kid, (kids.get(kid) ?? 0) + 1);
  };
  return {
    recordAdopted(count: number): void {
      counts.documents += count;
      counts.adopted += count;
    },
    recordValidation(validation: DocumentValidation, misfits: readonly AdoptionProblem[]): void {
      counts.documents += 1;
      const { id } = validation;
      hash.update(
        JSON.stringify([id, misfits, 'record' in validation ? serializeRecord(validation.record, atMs) : '']),
      );
      if (misfits.length === 0 && 'record' in validation) {
        recordAccepted(validation.record);
        return;
      }
      rejectedCount += 1;
      for (const reason of misfits) reasons[reason] = (reasons[reason] ?? 0) + 1;
      if (first.length < MAX_LISTED_REJECTIONS) first.push({ id, misfits });
    },
    result: () => ({
      ...counts,
      confirmed,
      kids: Object.fromEntries([...kids].sort()),
      misfits: { count: rejectedCount, reasons, first },
    }),
    digest: (missing: AdoptionPlan['missing']) => hash.update(JSON.stringify(missing)).digest('hex'),
  };
}

/** Serializes everything that is adopted. The fallback time (`atMs`) is left out because it differs between plans. */
export function serializeRecord(record: PillarRecord, atMs: number): string {
  const { pid, tgtType, tgtId, pillarenv, name, value, isSecret, createdBy, updatedBy } = record;
  const times = [record.createdAtMs, record.updatedAtMs].map((ms) => (ms === atMs ? null : ms));
  const identity = [pid, tgtType, tgtId, pillarenv, name];
  return JSON.stringify([...identity, stringifyCanonical(value), isSecret, createdBy, updatedBy, ...times]);
}

export function hashRecord(record: PillarRecord, atMs: number): string {
  return shortHash(serializeRecord(record, atMs));
}

function listMissing({ masters, minions, collections }: MissingTargets): AdoptionPlan['missing'] {
  return {
    masters: [...masters].sort(),
    minions: [...minions].sort(),
    collections: [...collections]
      .map(([id, owner]) => ({ id, owner }))
      .sort((a, b) => (a.id < b.id ? -1 : 1)),
  };
}
