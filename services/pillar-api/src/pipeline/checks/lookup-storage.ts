import { ColonnadeError, getLookupName, isLookupSecret, LOOKUP_PILLAR_PREFIX } from '@colonnade/contracts';
import type { PillarDraft } from '@colonnade/estate-store';
import { valuesEqual } from '@colonnade/value';
import { describeFieldPath } from '@colonnade/value/outline';
import {
  type ChangeEntryPoint,
  filterChangesByKind,
  type PillarRecordChange,
} from '../../estate/pipeline-types.ts';
import { listNewPlainValues } from '../../secrets/lookup-secret.ts';
import { toReadableOutline } from '../../secrets/readable.ts';
import type { ChangeCheck, ChangeCheckDeps, ChangeFinding } from './check.ts';

const OTHER_NAME = `use a name that doesn't begin with ${LOOKUP_PILLAR_PREFIX}`;

export const lookupStorageCheck: ChangeCheck = {
  name: 'lookupStorage',
  finds: 'a visible or unencrypted pillar named `colonnade_secret/…`',
  reads: 'records',
  async run({ store }, { door, records }) {
    const findings: ChangeFinding[] = [];
    for (const change of filterChangesByKind(records, 'pillar')) {
      const { after, isRestored, isCopied } = change;
      if (after === undefined || getLookupName(after.name) === undefined) continue;
      const detail = describeProblem(door, change, after);
      if (detail === undefined) continue;
      const warning = { pillarenv: after.pillarenv, name: after.name, detail };
      // A restore, an export and an undo bring back what was stored.
      if (isRestored || isCopied || (await undoesRelocation(store, change, after))) findings.push(warning);
      else findings.push({ ...warning, error: new ColonnadeError('unprocessable', detail) });
    }
    return findings;
  },
};

/** Whether a rename or a move makes the pillar exactly what it was before its last change. */
export async function undoesRelocation(
  store: ChangeCheckDeps['store'],
  { before }: PillarRecordChange,
  after: PillarDraft,
): Promise<boolean> {
  const hasAddress = ({ name, pillarenv }: PillarDraft) =>
    name === after.name && pillarenv === after.pillarenv;
  if (before === undefined || hasAddress(before)) return false;
  const [, earlier] = await store.listVersions(after.pid, { after: undefined, limit: 2, newestFirst: true });
  if (earlier === undefined || earlier.purged || !hasAddress(earlier)) return false;
  return (
    isLookupSecret(earlier) === isLookupSecret(after) &&
    valuesEqual(toReadableOutline(earlier), toReadableOutline(after))
  );
}

function describeProblem(
  door: ChangeEntryPoint,
  { before, deferred }: PillarRecordChange,
  after: PillarDraft,
): string | undefined {
  const { name } = after;
  if (!isLookupSecret(after))
    return `${name} is not hidden, but its name is reserved for lookup secrets. ${adviseHiding(door, before, after)}`;
  const [plainValue] = listNewPlainValues(toReadableOutline(after), before);
  if (plainValue === undefined && deferred?.step !== 'unseal') return undefined;
  const advice =
    door === 'git'
      ? 'Write !generate, or store the value with "colonnade pillar create" or "colonnade pillar set", and then pull'
      : before !== undefined && before.name !== name
        ? `Encrypt it first, with "colonnade pillar seal --field ''"`
        : `Mark its value with !secret, or ${OTHER_NAME}`;
  return `${describeFieldPath(plainValue?.exactSteps ?? [], name)} is not encrypted, but a lookup secret must be. ${advice}`;
}

function adviseHiding(door: ChangeEntryPoint, before: PillarDraft | undefined, after: PillarDraft): string {
  if (door === 'task') return `A task can't have one, so ${OTHER_NAME}`;
  if (door === 'git') return `Move it under "hidden", or ${OTHER_NAME}`;
  if (before !== undefined && before.name !== after.name)
    return 'Create the lookup secret with "colonnade pillar create", and then delete this pillar';
  return `Make it hidden, or ${OTHER_NAME}`;
}
