import { valuesEqualWithKeyOrder } from '../key-order.ts';
import { stripGeneratedState } from '../outline/generated.ts';
import type { Value } from '../value.ts';

type Version = { op: string; name: string; pillarenv: string; outline?: Value | undefined };

const VERBS: Readonly<Record<string, string>> = { create: 'created', delete: 'deleted', restore: 'restored' };

/**
 * Describes a pillar's version in one word. The history itself records a rename as a move, and a rotation as an update.
 */
export function getVersionVerb(version: Version, previous: Version | undefined): string {
  const { op, pillarenv, outline } = version;
  if (op === 'move') return previous?.pillarenv === pillarenv ? 'renamed' : 'moved';
  return VERBS[op] ?? (isGeneratedValueRotation(previous?.outline, outline) ? 'rotated' : 'changed');
}

/** Whether two outlines differ only in their generated values. */
export function isGeneratedValueRotation(before: Value | undefined, after: Value | undefined): boolean {
  if (before === undefined || after === undefined) return false;
  return (
    !valuesEqualWithKeyOrder(before, after) &&
    valuesEqualWithKeyOrder(stripGeneratedState(before), stripGeneratedState(after))
  );
}
