import type { KeyObject } from 'node:crypto';
import { ColonnadeError, LIMITS, quantity } from '@colonnade/contracts';
import type { SaltBox } from '@colonnade/estate-store/salt-box';
import { planMinions, planTree, warnOfRivals } from './fleet.ts';
import { createLedger, type Entry, type Finding, type Origin, type Verdict } from './ledger.ts';
import { findMainAuthor, planPillars, type SecretTimes } from './pillars.ts';
import { planTasks, planTemplates } from './tasks.ts';

export type Plan = {
  /** The records of the import, each after those that it names. */
  entries: readonly Entry[];
  findings: readonly Finding[];
  warnings: readonly string[];
  /** The owner of the tree of collections. If undefined, the caller owns it. */
  owner: string | undefined;
  /** How many secrets the key has opened. */
  decrypted: number;
};

export type Circumstances = {
  /** Salt.Box's key. */
  key?: KeyObject | undefined;
  /** The owner of the tree, if an earlier run has created it. */
  owner?: string | undefined;
  secretTimes?: SecretTimes;
  /** What pillar-api has refused in a dry run. What depends on it is left out too. */
  refused?: readonly (Origin & { why: string })[];
};

export const IN_PARTS =
  'adopt a copy of the database that has only some of the pillars, then a copy with the others';

/** Turns a database of Salt.Box into the records of an import, and says what it leaves out. */
export function planSaltBox(source: SaltBox, circumstances: Circumstances = {}): Plan {
  const { key, owner = findMainAuthor(source), secretTimes = new Map(), refused = [] } = circumstances;
  const ledger = createLedger(refused);
  const tree = planTree(ledger, source, owner);
  const members = planMinions(ledger, source, tree);
  const templates = planTemplates(ledger, source);
  const tasks = planTasks(ledger, source, templates, members);
  const targets = { tree, owner, members, templates, tasks };
  const { decrypted, names } = planPillars(ledger, source, targets, { key, secretTimes });
  warnOfRivals(ledger, tree, members.values(), names);
  const { entries, findings, warnings } = ledger;
  return { entries, findings, warnings: [...warnings], owner, decrypted };
}

/** @throws ColonnadeError `too_large` for more than one import takes */
export function checkSize(entries: readonly Entry[]): void {
  const bytes = entries.reduce((sum, { line }) => sum + Buffer.byteLength(line) + 1, 0);
  if (entries.length <= LIMITS.importRecords && bytes <= LIMITS.importBytes) return;
  const has = `the database gives ${entries.length} records of ${bytes} bytes`;
  const takes = `an import takes ${LIMITS.importRecords} records of ${LIMITS.importBytes} bytes`;
  throw new ColonnadeError('too_large', `${has}, and ${takes}: ${IN_PARTS}`);
}

/** Why the plan must not be applied, and what to do. Undefined: it may. */
export function findObstacle({ entries, findings }: Plan, leaveOut: boolean): string | undefined {
  const count = (wanted: Verdict) => findings.filter(({ verdict }) => verdict === wanted).length;
  if (count('unreadable') > 0) {
    const what = quantity(count('unreadable'), 'secret does', 'secrets do');
    return `${what} not decrypt; delete each in Salt.Box, or create it again`;
  }
  if (count('kept') === 0 && !entries.some(({ kind }) => kind === 'pillar'))
    return 'the database has no pillar that can be adopted';
  if (count('misfit') === 0 || leaveOut) return undefined;
  const what = quantity(count('misfit'), 'document does', 'documents do');
  return `${what} not fit; correct each in Salt.Box, or add --leave-out`;
}
