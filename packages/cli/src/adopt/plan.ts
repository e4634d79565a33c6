import type { KeyObject } from 'node:crypto';
import { ColonnadeError, formatQuantity, LIMITS } from '@colonnade/contracts';
import type { SaltBoxData } from '@colonnade/estate-store/salt-box';
import {
  type ExistingMemberships,
  planCollectionTree,
  planMinions,
  warnAboutOrderConflicts,
} from './fleet.ts';
import {
  createAdoptionLedger,
  type ImportEntry,
  type OmissionVerdict,
  type OmittedDocument,
  type SaltBoxDocumentRef,
} from './ledger.ts';
import { findMainAuthor, planPillars, type SecretChangeTimes } from './pillars.ts';
import { planTasks, planTemplates } from './tasks.ts';

export type SaltBoxAdoptionPlan = {
  /** The records to import, each listed after the records that it refers to. */
  entries: readonly ImportEntry[];
  findings: readonly OmittedDocument[];
  warnings: readonly string[];
  /** The owner of the collection tree, or undefined for the caller. */
  owner: string | undefined;
  /** The number of secrets that the key decrypted. */
  decrypted: number;
};

export type SaltBoxAdoptionInputs = {
  key?: KeyObject | undefined;
  /** The owner of the tree, if an earlier run created it. */
  owner?: string | undefined;
  secretTimes?: SecretChangeTimes;
  /** Needed only if a collection's query is skipped. */
  fleet?: ExistingMemberships | undefined;
  /** The records that pillar-api refused in a dry run. Anything that depends on them is left out too. */
  refused?: readonly (SaltBoxDocumentRef & { why: string })[];
};

export const SPLIT_DATABASE_ADVICE =
  'adopt a copy of the database that contains some of the pillars, then a copy with the rest';

/** Converts a Salt.Box database into import records, and reports what is left out. */
export function planSaltBoxAdoption(
  source: SaltBoxData,
  inputs: SaltBoxAdoptionInputs = {},
): SaltBoxAdoptionPlan {
  const { key, owner = findMainAuthor(source), secretTimes = new Map(), refused = [] } = inputs;
  const ledger = createAdoptionLedger(refused);
  const tree = planCollectionTree(ledger, source, owner);
  const minions = planMinions(ledger, source, tree, inputs.fleet);
  const templates = planTemplates(ledger, source);
  const tasks = planTasks(ledger, source, templates, minions);
  const targets = { tree, owner, minions, templates, tasks };
  const { decrypted, names } = planPillars(ledger, source, targets, { key, secretTimes });
  warnAboutOrderConflicts(ledger, tree, minions.values(), names);
  const { entries, findings, warnings } = ledger;
  return { entries, findings, warnings: [...warnings], owner, decrypted };
}

/** @throws ColonnadeError `too_large` if the entries don't fit in one import */
export function assertWithinImportLimits(entries: readonly ImportEntry[]): void {
  const bytes = entries.reduce((sum, { line }) => sum + Buffer.byteLength(line) + 1, 0);
  if (entries.length <= LIMITS.importRecords && bytes <= LIMITS.importBytes) return;
  const sizeText = `the database has ${entries.length} records totaling ${bytes} bytes`;
  const limitText = `an import is limited to ${LIMITS.importRecords} records and ${LIMITS.importBytes} bytes`;
  throw new ColonnadeError('too_large', `${sizeText}, and ${limitText}: ${SPLIT_DATABASE_ADVICE}`);
}

/** Explains why the plan can't be applied and what to do, or returns undefined if it can be applied. */
export function findAdoptionObstacle(
  { entries, findings }: SaltBoxAdoptionPlan,
  leaveOut: boolean,
): string | undefined {
  const count = (expected: OmissionVerdict) => findings.filter(({ verdict }) => verdict === expected).length;
  if (count('unreadable') > 0) {
    const subject = formatQuantity(count('unreadable'), 'secret does', 'secrets do');
    return `${subject} not decrypt; delete each in Salt.Box, or create it again`;
  }
  if (count('kept') === 0 && !entries.some(({ kind }) => kind === 'pillar'))
    return 'the database has no pillar that can be adopted';
  if (count('misfit') === 0 || leaveOut) return undefined;
  const subject = formatQuantity(count('misfit'), 'document does', 'documents do');
  return `${subject} not fit; correct each in Salt.Box, or add --leave-out`;
}
