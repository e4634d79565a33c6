/** Compares loaded data deeply, including the order of keys, but skipping the fields in `ignored`. */
export function isSameData(a: unknown, b: unknown, ignored: readonly string[] = []): boolean {
  if (Object.is(a, b)) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (Object.getPrototypeOf(a) !== Object.getPrototypeOf(b)) return false;
  if (a instanceof Error) return a.message === (b as Error).message;
  if (a instanceof Date) return a.getTime() === (b as Date).getTime();
  if (a instanceof Map || a instanceof Set) return isSameData([...a], [...(b as Set<unknown>)], ignored);
  const entries = Object.entries(a);
  const others = Object.entries(b);
  return (
    entries.length === others.length &&
    entries.every(
      ([key, value], index) =>
        key === others[index]?.[0] && (ignored.includes(key) || isSameData(value, others[index][1], ignored)),
    )
  );
}
