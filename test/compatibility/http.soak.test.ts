// The last release's tests of routes, fields, status codes and permissions.
import { testReleasedFiles } from './released-tests.ts';

testReleasedFiles(
  [
    'services/pillar-api/test/access.long.test.ts',
    'services/pillar-api/test/audit-every-request.test.ts',
    'services/pillar-api/test/bad-input.long.test.ts',
    'services/pillar-api/test/bulk.long.test.ts',
    'services/pillar-api/test/changes.long.test.ts',
    'services/pillar-api/test/collection-rules.long.test.ts',
    'services/pillar-api/test/estate.long.test.ts',
    'services/pillar-api/test/fields.long.test.ts',
    'services/pillar-api/test/history.long.test.ts',
    'services/pillar-api/test/identity.long.test.ts',
    'services/pillar-api/test/lifecycle.long.test.ts',
    'services/pillar-api/test/minion-reports.long.test.ts',
    'services/pillar-api/test/overview.long.test.ts',
    'services/pillar-api/test/reach.long.test.ts',
    'services/pillar-api/test/scopes.long.test.ts',
    'services/pillar-api/test/secrecy.long.test.ts',
    'services/pillar-api/test/secrets.test.ts',
    'services/pillar-api/test/tasks.long.test.ts',
  ],
  435,
);
