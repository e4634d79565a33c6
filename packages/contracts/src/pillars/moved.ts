import { ValueError } from '@colonnade/value';
import { type PillarReference, parseReference } from '@colonnade/value/outline';
import { z } from 'zod';

/** One side of a `moved` entry. `scope` is as `formatFileScope` writes it, and `target` is missing for a collection. */
export type MovedAddress = { scope: string; target: PillarReference | undefined };

const ADDRESS_PATTERN = /^(base|(?:env|collection) \S+|minion \S+\/\S+)(?: (.+))?$/u;
const MAX_ENTRIES = 1000;

/** Parses text such as `collection db postgres:password`, or returns undefined if it is malformed. */
export function parseMovedAddress(text: string): MovedAddress | undefined {
  const [, scope, path] = ADDRESS_PATTERN.exec(text) ?? [];
  if (scope === undefined) return undefined;
  if (path === undefined) return scope.startsWith('collection ') ? { scope, target: undefined } : undefined;
  try {
    return { scope, target: parseReference(path) };
  } catch (error) {
    if (error instanceof ValueError) return undefined;
    throw error;
  }
}

const zMovedAddress = z
  .string()
  .refine(
    (text) => parseMovedAddress(text) !== undefined,
    'must be "collection ID", or a scope and a path, such as "base motd" or "collection db postgres:password"',
  );

/** The renames and moves that a repository's files declare. */
export const zMovedEntries = z
  .array(
    z
      .strictObject({ from: zMovedAddress, to: zMovedAddress })
      .refine(
        ({ from, to }) => !parseMovedAddress(from)?.target === !parseMovedAddress(to)?.target,
        'from and to must both be collections, or both have a path',
      ),
  )
  .max(MAX_ENTRIES);
