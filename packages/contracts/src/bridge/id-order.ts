/** The stores sort IDs by their bytes, which differs from JavaScript's order. */
export const compareIdsBytewise = (a: string, b: string): number =>
  Buffer.compare(Buffer.from(a), Buffer.from(b));
