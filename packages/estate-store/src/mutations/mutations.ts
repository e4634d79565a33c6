import { hasOutline } from '@colonnade/contracts/basics';
import type { Value } from '@colonnade/value';
import { packFields } from '../records/value-text.ts';
import { type CollectionMutation, collectionMutations } from './collections.ts';
import { type FleetMutation, fleetMutations } from './fleet.ts';
import { type PillarMutation, pillarMutations } from './pillars.ts';
import { type ProtectionMutation, protectionMutations } from './protections.ts';
import { type ReviewSetupMutation, reviewSetupMutations } from './reviews.ts';
import { type SchemaMutation, schemaMutations } from './schemas.ts';
import { type TaskMutation, taskMutations } from './tasks.ts';
import type { MutationHandlers, Packed, Tx } from './tx.ts';
import { type VetoHookMutation, vetoHookMutations } from './veto-hook.ts';

export type Mutation =
  | PillarMutation
  | CollectionMutation
  | FleetMutation
  | TaskMutation
  | SchemaMutation
  | ReviewSetupMutation
  | ProtectionMutation
  | VetoHookMutation;
export type PackedMutation = Packed<Mutation>;

/** `watch` lets the guard inspect each mutation before it is applied. */
export type TxWithMutationHook = Tx & { watch?(mutation: PackedMutation): Promise<void> };

const HANDLERS: MutationHandlers<Mutation> = {
  ...pillarMutations,
  ...collectionMutations,
  ...fleetMutations,
  ...taskMutations,
  ...schemaMutations,
  ...reviewSetupMutations,
  ...protectionMutations,
  ...vetoHookMutations,
};

/** @throws ColonnadeError as documented for each mutation. The caller must roll back any partial changes */
export async function applyMutation(tx: TxWithMutationHook, mutation: PackedMutation): Promise<void> {
  await tx.watch?.(mutation);
  await HANDLERS[mutation.kind](tx, mutation as never);
}

/** @throws ColonnadeError `value_invalid` */
export function packMutation(mutation: Mutation, packValue: (value: Value) => unknown): PackedMutation {
  const packed = packFields(mutation, packValue);
  if ('record' in mutation) packed.record = packFields(mutation.record, packValue);
  if (hasOutline(getPillarValue(mutation) ?? null)) packed.isOutline = true;
  return packed as PackedMutation;
}

/** Returns the pillar value that a mutation writes, if any. */
export function getPillarValue(mutation: Mutation): Value | undefined {
  const fields = 'record' in mutation ? mutation.record : mutation;
  return 'value' in fields ? fields.value : undefined;
}

/**
 * Identifies the record that a mutation changes. A batch may change a record only once, so that (record, tick)
 * identifies one state.
 */
export function getRecordKey(mutation: PackedMutation): string {
  const type = mutation.kind.slice(0, mutation.kind.indexOf('.'));
  const record: Record<string, unknown> = 'record' in mutation ? mutation.record : mutation;
  const { master, id, pid, pillarenv } = record;
  return [type, pid ?? id ?? pillarenv, master].join('\0');
}
