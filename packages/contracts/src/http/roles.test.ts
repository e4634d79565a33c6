import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isInScope } from './roles.ts';

test("a role's name prefix covers only the names that start with it", () => {
  const scope = { name_prefixes: ['shop_', 'web/'] };
  const names = ['shop_', 'shop_db', 'web/port', 'workshop_db', 'old/web/port', 'shop', 'Shop_db'];
  for (const permission of ['estate:read', 'pillar:write', 'secret:reveal'] as const)
    assert.deepEqual(
      names.filter((name) => isInScope(scope, permission, { tgtType: 'root', tgtId: 'root', name }, [])),
      ['shop_', 'shop_db', 'web/port'],
      permission,
    );
});
