// The last release's tests of checks, proposals, protections and estates in git.
import { testReleasedFiles } from './released-tests.ts';

testReleasedFiles(
  [
    'services/pillar-api/test/moves.long.test.ts',
    'services/pillar-api/test/pipeline.long.test.ts',
    'services/pillar-api/test/proposals.long.test.ts',
    'services/pillar-api/test/rebuilt-hosts.long.test.ts',
    'services/pillar-api/test/warnings.long.test.ts',
    'test/review/files.long.test.ts',
    'test/review/plans.long.test.ts',
    'test/review/protections.long.test.ts',
  ],
  152,
);
