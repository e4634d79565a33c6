import path from 'node:path';
import { ColonnadeError, int } from '@colonnade/contracts';
import { z } from 'zod';
import type { KmsStateStore } from './state/state.ts';
import { type KeyState, zKeyName } from './versions.ts';

/**
 * A decision about a key's versions. Each decision is an immutable file, and the files are numbered without gaps. The
 * first replica to create the next number wins, so replicas never undo each other's decisions. Times are in
 * milliseconds since the epoch.
 */
const zKeyChange = z.strictObject({
  format: z.literal('colonnade-key-change/1'),
  name: zKeyName,
  number: int({ min: 1 }),
  at_ms: int({ min: 0 }),
  /**
   * `min-version` stops older versions from decrypting. `destroy` schedules a version to be erased at `erase_after_ms`,
   * or postpones that time if it is repeated. `undestroy` cancels it, and `erase` records that the version is gone.
   */
  op: z.enum(['min-version', 'destroy', 'undestroy', 'erase']),
  version: int({ min: 1 }),
  erase_after_ms: int({ min: 0 }).nullable(),
});
type KeyChange = z.output<typeof zKeyChange>;
export type KeyVersionChange = Pick<KeyChange, 'op' | 'version' | 'erase_after_ms'>;

type KeyDestruction = { destroyedAtMs: number; eraseAfterMs: number; isErased: boolean };
export type KeyVersionRestrictions = {
  minVersion: number;
  destructions: ReadonlyMap<number, KeyDestruction>;
  /** The `destroyedAtMs` of each destruction that was undone. */
  undoneDestructionsMs: readonly number[];
};

/** Replays the decisions in order to get the current rules. */
function replayChanges(changes: readonly KeyChange[]): KeyVersionRestrictions {
  let minVersion = 1;
  const destructions = new Map<number, KeyDestruction>();
  const undoneDestructionsMs: number[] = [];
  for (const { op, version, at_ms, erase_after_ms } of changes) {
    const destruction = destructions.get(version);
    if (op === 'min-version') minVersion = version;
    else if (op === 'destroy')
      destructions.set(version, {
        destroyedAtMs: destruction?.destroyedAtMs ?? at_ms,
        eraseAfterMs: erase_after_ms ?? at_ms,
        isErased: false,
      });
    else if (destruction === undefined) continue;
    else if (op === 'undestroy') {
      destructions.delete(version);
      undoneDestructionsMs.push(destruction.destroyedAtMs);
    } else destructions.set(version, { ...destruction, isErased: true });
  }
  return { minVersion, destructions, undoneDestructionsMs };
}

/** The state of a version at the time of a decision about it. */
type VersionStatus = { state: KeyState | undefined; activeVersion: number; nowMs: number };

/**
 * Rejects an unsafe decision. An active or pending version can never be barred, and a version that can still decrypt
 * can never be destroyed.
 * @throws ColonnadeError `not_found`, `conflict`, `bad_request`
 */
export function assertSafeKeyVersionChange(
  { op, version }: KeyVersionChange,
  rules: KeyVersionRestrictions,
  status: VersionStatus,
): void {
  if (status.state === undefined)
    throw new ColonnadeError('not_found', 'there is no such version of the key');
  const destruction = rules.destructions.get(version);
  switch (op) {
    case 'min-version':
      if (version <= status.activeVersion) return;
      throw new ColonnadeError(
        'bad_request',
        `version ${status.activeVersion} still encrypts new values and cannot be barred: rotate the key first`,
        {
          field: 'version',
        },
      );
    case 'destroy':
      if (status.state === 'retired' && version < rules.minVersion) return;
      throw new ColonnadeError(
        'conflict',
        status.state === 'retired'
          ? `version ${version} can still decrypt: raise the minimum version above it first`
          : `version ${version} is ${status.state}`,
      );
    case 'undestroy':
      if (destruction !== undefined && !destruction.isErased) return;
      throw new ColonnadeError(
        'conflict',
        `version ${version} ${destruction === undefined ? 'is not destroyed' : 'is gone, because its undo period has ended'}`,
      );
    case 'erase':
      if (destruction !== undefined && !destruction.isErased && status.nowMs >= destruction.eraseAfterMs)
        return;
      throw new ColonnadeError('conflict', `version ${version} is not due to be erased`);
  }
}

/** The log of decisions about one key, shared by all replicas. */
type ChangeLog = {
  rules(): KeyVersionRestrictions;
  /** Reads other replicas' decisions, and returns whether there were any new ones. */
  refresh(): Promise<boolean>;
  /**
   * Appends a decision.
   * @returns false if another replica got there first, in which case the caller must recheck the rules
   */
  append(decision: KeyVersionChange, atMs: number): Promise<boolean>;
};

/** @throws ColonnadeError `misconfigured` if a file is corrupt or missing */
export async function openChangeLog(state: KmsStateStore, dir: string, name: string): Promise<ChangeLog> {
  state.open(dir);
  let changes: readonly KeyChange[] = [];
  let rules = replayChanges(changes);
  const read = async (number: number): Promise<KeyChange> => {
    const file = path.join(dir, getChangeFileName(number));
    const change = await state.read(file, zKeyChange);
    if (change?.number === number && change.name === name) return change;
    throw new ColonnadeError(
      'misconfigured',
      `${state.locate(file)} is missing, or its content does not match its name`,
    );
  };
  const log: ChangeLog = {
    rules: () => rules,
    async refresh() {
      const count = state.list(dir).length;
      const added: KeyChange[] = [];
      for (let number = changes.length + 1; number <= count; number += 1) added.push(await read(number));
      // A concurrent refresh may have read them already.
      if (added[0]?.number !== changes.length + 1) return false;
      changes = [...changes, ...added];
      rules = replayChanges(changes);
      return true;
    },
    async append(decision, atMs) {
      const number = changes.length + 1;
      const change = { format: 'colonnade-key-change/1', name, number, at_ms: atMs, ...decision } as const;
      const isFirst = await state.create(path.join(dir, getChangeFileName(number)), zKeyChange, change);
      await log.refresh();
      return isFirst;
    },
  };
  await log.refresh();
  return log;
}

function getChangeFileName(number: number): string {
  return `c${String(number).padStart(6, '0')}.json`;
}
