// The examples in the last release's manual that fail on this version. Start this list over when `LAST_RELEASE` changes.

type KnownDifference = {
  /** Why the new behavior is right, and why it breaks nothing that worked correctly. */
  reason: string;
  /** The released tests that fail because of it, each with a part of its name and the error that it must fail with. */
  tests: readonly { file: string; name: string; error: RegExp }[];
};

export const KNOWN_DIFFERENCES: readonly KnownDifference[] = [
  {
    reason: "No behavior changed. The page expects `status` to show the release's own version number.",
    tests: [
      {
        file: 'test/e2e/docs-examples.long.test.ts',
        name: 'operate/upgrade.md',
        error:
          /colonnade status\nprinted, with exit code 0:\nSERVICE +VERSION +STARTED.*\n(?:\S+ +0\.8\.0 .*\n){5}/u,
      },
    ],
  },
  {
    reason: 'The page stores an API key readable in order to seal it, which now takes `--not-secret`.',
    tests: [
      {
        file: 'test/e2e/docs-examples.long.test.ts',
        name: 'pillars/secrets.md',
        error: /api_key looks like a secret/u,
      },
    ],
  },
  {
    reason: 'Reviews are always on, and the changelog says to remove `review disable` from scripts.',
    tests: [
      {
        file: 'test/examples/stack.long.test.ts',
        name: 'review disable',
        error: /"colonnade review" has no command "disable"/u,
      },
    ],
  },
  {
    reason: 'On a terminal, `health` begins with whether Salt gets pillars. That line stays out of a pipe.',
    tests: [
      {
        file: 'test/e2e/docs-examples.long.test.ts',
        name: 'operate/monitoring.md',
        error: /exit code 0:\nSalt gets pillars: .*\nproblems +1\nnow +The hook 20-cmdb failed\./u,
      },
      {
        file: 'test/e2e/docs-examples.long.test.ts',
        name: 'outages.md',
        error: /exit code 0:\nSalt gets pillars: .*\nproblems +1\nnow +crypto-kms does not answer\./u,
      },
    ],
  },
];
