// The last release's tests of commands, flags, output and exit codes.
import { testReleasedFiles } from './released-tests.ts';

testReleasedFiles(
  [
    'packages/cli/test/audit.test.ts',
    'packages/cli/test/behaviour.long.test.ts',
    'packages/cli/test/commands-bulk.long.test.ts',
    'packages/cli/test/commands-estate.long.test.ts',
    'packages/cli/test/commands-history.long.test.ts',
    'packages/cli/test/commands-hooks.long.test.ts',
    'packages/cli/test/commands-operate.long.test.ts',
    'packages/cli/test/commands-pillar.long.test.ts',
    'packages/cli/test/commands-policies.long.test.ts',
    'packages/cli/test/commands-tasks.long.test.ts',
    'packages/cli/test/daily-work.long.test.ts',
    'packages/cli/test/key-leak.long.test.ts',
  ],
  272,
);
