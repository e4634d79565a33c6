import { DOTTED_VERSION, type RuleValue } from '@colonnade/contracts';
import type { Value } from '@colonnade/value';

/**
 * Compares a fact with a rule's value. Returns a negative number if the fact is lower, 0 if they are equal, and NaN if
 * they cannot be compared. The rule's value decides how "3.10" is read: it is above the version "3.9", but below the
 * number 3.9.
 */
export function compareFact(fact: Value, bound: RuleValue): number {
  const isVersion = typeof bound === 'string' && bound.includes('.');
  const number = toNumber(fact);
  const limit = toNumber(bound);
  if (!isVersion && number !== undefined && limit !== undefined) return compareNumbers(number, limit);
  const factVersion = parseVersion(fact);
  const boundVersion = parseVersion(bound);
  if (factVersion === undefined || boundVersion === undefined) return Number.NaN;
  for (let i = 0; i < Math.max(factVersion.length, boundVersion.length); i += 1) {
    const sign = compareNumbers(factVersion[i] ?? 0n, boundVersion[i] ?? 0n);
    if (sign !== 0) return sign;
  }
  return 0;
}

function compareNumbers(a: number | bigint, b: number | bigint): number {
  return Number(a > b) - Number(a < b);
}

function toNumber(value: Value): number | bigint | undefined {
  if (typeof value === 'number' || typeof value === 'bigint') return value;
  if (typeof value !== 'string' || !/^-?\d{1,20}(?:\.\d{1,20})?$/u.test(value)) return undefined;
  return value.includes('.') ? Number(value) : BigInt(value);
}

function parseVersion(value: Value): bigint[] | undefined {
  if (typeof value === 'bigint') return [value];
  return typeof value === 'string' && DOTTED_VERSION.test(value) ? value.split('.').map(BigInt) : undefined;
}
