// The intended differences from the last release. Empty this list when `LAST_RELEASE` changes.

type Difference = {
  /** Why the new behavior is right, and why it breaks nothing that worked correctly. */
  reason: string;
  /** The released tests that fail because of it, each with a part of its name and the error that it must fail with. */
  tests: readonly { file: string; name: string; error: RegExp }[];
};

export const DIFFERENCES: readonly Difference[] = [];
