// The last release's own tests that fail on this version. Start this list over when `LAST_RELEASE` changes.

type KnownDifference = {
  /** Why the new behavior is right, and why it breaks nothing that worked correctly. */
  reason: string;
  /** The released tests that fail because of it, each with a part of its name and the error that it must fail with. */
  tests: readonly { file: string; name: string; error: RegExp }[];
};

export const KNOWN_DIFFERENCES: readonly KnownDifference[] = [
  {
    reason: "The test expects the release's own version number.",
    tests: [
      {
        file: 'packages/cli/test/commands-operate.long.test.ts',
        name: 'in a pipe > status',
        error: /Input:.*audit-sink +\d+\.\d.*pillar-api +\d+\.\d.*AUDIT\/file +\d/su,
      },
    ],
  },
  {
    reason:
      "No behavior changed. The test poses as a merger and throws the release's private error class, which today's bus doesn't know.",
    tests: [
      {
        file: 'services/pillar-api/test/estate.test.ts',
        name: 'an explanation that is too large for a message',
        error: /"code":"internal"/u,
      },
    ],
  },
  {
    reason:
      'These pages show terminal output, which now has sentences, ages and wrapped lines. Piped output is unchanged.',
    tests: Object.entries({
      'effects.md': 'import',
      'upgrade.md': 'status',
      'access.md': 'token create',
      'salt-master.md': 'master create',
      'keys.md': 'key rotate',
      'minions.md': 'collection create',
      'import-export.md': 'import',
      'monitoring.md': 'health',
      'salt-box.md': 'adopt',
      'outages.md': 'health',
    }).map(([name, command]) => ({
      file: 'test/e2e/docs-examples.long.test.ts',
      name,
      error: new RegExp(`\\$ colonnade ${command}.*\\nprinted, with exit code 0:`, 'u'),
    })),
  },
  {
    reason: 'On a terminal, an empty list is a sentence, which has no bold headings.',
    tests: [
      {
        file: 'packages/cli/test/behaviour.long.test.ts',
        name: 'NO_COLOR turns off bold text',
        error: /Nothing found/u,
      },
    ],
  },
];
