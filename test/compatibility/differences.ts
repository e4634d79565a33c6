// The last release's own tests that fail on this version. Start this list over when `LAST_RELEASE` changes.

type KnownDifference = {
  /** Why the new behavior is right, and why it breaks nothing that worked correctly. */
  reason: string;
  /** The released tests that fail because of it, each with a part of its name and the error that it must fail with. */
  tests: readonly { file: string; name: string; error: RegExp }[];
};

export const KNOWN_DIFFERENCES: readonly KnownDifference[] = [
  {
    reason: "No behavior changed. The tests expect `status` to show the release's own version number.",
    tests: [
      {
        file: 'packages/cli/test/commands-operate.long.test.ts',
        name: 'in a pipe > status',
        error: /\/audit-sink \+0\.6\.0.*audit-sink +0\.7\.0.*pillar-api +0\.7\.0.*AUDIT.*AUDIT\/file +\d+/su,
      },
      {
        file: 'test/e2e/docs-examples.long.test.ts',
        name: 'operate/upgrade.md',
        error:
          /colonnade status\nprinted, with exit code 0:\nSERVICE +VERSION +STARTED.*\n(?:\S+ +0\.7\.0 .*\n){5}/u,
      },
    ],
  },
  {
    reason:
      "No behavior changed. The test poses as a merger and throws the release's private error class, which today's bus doesn't know.",
    tests: [
      {
        file: 'services/pillar-api/test/estate.long.test.ts',
        name: 'an explanation that is too large for a message',
        error: /"code":"internal"/u,
      },
    ],
  },
  {
    reason:
      'The test registers a master in an empty store beside a keyring that is in use. That is how a lost store looks, and the master would get empty pillars. Importing an export into such a store still works.',
    tests: [
      {
        file: 'services/pillar-api/test/fields.long.test.ts',
        name: 'a pull and an apply keep every field',
        error: /already had a store/u,
      },
    ],
  },
];
