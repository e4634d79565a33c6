// The last release's tests of routes, fields, status codes and permissions.
import { testReleasedFiles } from './released-tests.ts';

testReleasedFiles(
  [
    'services/pillar-api/test/access.test.ts',
    'services/pillar-api/test/audit-every-request.test.ts',
    'services/pillar-api/test/bad-input.test.ts',
    'services/pillar-api/test/bulk.test.ts',
    'services/pillar-api/test/changes.test.ts',
    'services/pillar-api/test/collection-rules.test.ts',
    'services/pillar-api/test/estate.test.ts',
    'services/pillar-api/test/fields.test.ts',
    'services/pillar-api/test/history.long.test.ts',
    'services/pillar-api/test/identity.long.test.ts',
    'services/pillar-api/test/lifecycle.long.test.ts',
    'services/pillar-api/test/minion-reports.test.ts',
    'services/pillar-api/test/overview.long.test.ts',
    'services/pillar-api/test/reach.test.ts',
    'services/pillar-api/test/scopes.test.ts',
    'services/pillar-api/test/secrecy.test.ts',
    'services/pillar-api/test/secrets.test.ts',
    'services/pillar-api/test/tasks.test.ts',
  ],
  435,
);
