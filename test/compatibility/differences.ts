// The intended differences from the last release. Empty this list when `LAST_RELEASE` changes.

type Difference = {
  /** Why the new behavior is right, and why it breaks nothing that worked correctly. */
  reason: string;
  /** The released tests that fail because of it, each with a part of its name and the error that it must fail with. */
  tests: readonly { file: string; name: string; error: RegExp }[];
};

const PIPELINE = 'services/pillar-api/test/pipeline.test.ts';
const NO_BROKEN_REFERENCE = /\+ undefined\s+- 'breaks_references'/u;

export const DIFFERENCES: readonly Difference[] = [
  {
    reason: 'The problem of a failed hook ends with the command that clears it. Its title is the same.',
    tests: [
      { file: 'test/e2e/docs-examples.long.test.ts', name: 'monitoring.md', error: /Once it is fixed/u },
    ],
  },
  {
    reason:
      'The advice for a service that does not answer also covers a frozen process. Its title is the same.',
    tests: [
      { file: 'test/e2e/docs-examples.long.test.ts', name: 'outages.md', error: /Otherwise it is frozen/u },
    ],
  },
  {
    reason:
      'As in 0.3.0, the dry run of a scope restore succeeds even if the restore would be refused, so that a script can preview and then force it. The restore itself is still refused.',
    tests: [
      {
        file: PIPELINE,
        name: 'by restoring a scope from before the secret was renamed',
        error: /"dry_run":true.*"refusal":"this needs the permission secret:reveal/u,
      },
      { file: PIPELINE, name: 'is refused if any batch would be', error: NO_BROKEN_REFERENCE },
      {
        file: PIPELINE,
        name: 'is refused if a reference would break between two batches',
        error: NO_BROKEN_REFERENCE,
      },
    ],
  },
  {
    reason: 'A minion may have 1,000 recipes, because the limit of 100 refused estates that had worked.',
    tests: [
      { file: PIPELINE, name: 'a minion gets at most 100 recipes', error: /\+ +201,.*- +422,/su },
      {
        file: PIPELINE,
        name: 'cannot give a minion more than 100 recipes',
        error: /did not match .* would have 103 recipes\/u\. Input:\s+'undefined'/u,
      },
    ],
  },
  {
    reason: '`minion add` no longer requires --collection, because --like can replace it.',
    tests: [
      {
        file: 'packages/cli/test/behaviour.long.test.ts',
        name: 'help marks required options',
        error: /: minion add\n/u,
      },
    ],
  },
  {
    reason:
      'A proposal shows a moved pillar as a move, as a plan does, instead of a deletion and a creation.',
    tests: [
      {
        file: 'test/review/protections.long.test.ts',
        name: 'a proposed rule shows its new members',
        error: /store \(moved from collection prod shop\)/u,
      },
    ],
  },
  {
    reason: "The worst news comes first, so an emergency's skipped checks are listed above its changes.",
    tests: [
      {
        file: 'test/review/protections.long.test.ts',
        name: 'an emergency shows its values and skipped checks',
        error: /Skipped checks.*must be <= 64.*Changes/su,
      },
    ],
  },
  {
    reason: 'Effects have more rows, for the collections that minions join and leave.',
    tests: [
      {
        file: 'test/review/plans.long.test.ts',
        name: 'plans predict what changes',
        error: /colonnade:collections/u,
      },
      { file: PIPELINE, name: 'random changes by random roles', error: /\+ +'colonnade:collections':/u },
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
    reason: 'No behavior changed. The released test and page spell out the version that `status` prints.',
    tests: [
      {
        file: 'packages/cli/test/commands-operate.long.test.ts',
        name: 'in a pipe > status',
        error: /audit-sink +0\.5\.0.*pillar-api +0\.5\.0.*AUDIT.*AUDIT\/file +\d+/su,
      },
      {
        file: 'test/e2e/docs-examples.long.test.ts',
        name: 'upgrade.md',
        error: /exit code 0:\nSERVICE +VERSION +STARTED .*\n(?:[a-z-]+ +0\.5\.0 .*\n){5}/u,
      },
    ],
  },
  {
    reason:
      '`key rotate` says when the new version takes effect instead of naming its state. Its JSON is the same.',
    tests: [
      {
        file: 'test/e2e/docs-examples.long.test.ts',
        name: 'security/keys.md',
        error: /exit code 0:\nCreated key version pillars-v2, which takes effect at \d{4}-/u,
      },
    ],
  },
];
