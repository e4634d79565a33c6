import assert from 'node:assert/strict';
import { describe } from 'node:test';
import { getStackEnv } from '@colonnade/test-support/cli/harness';
import { defineTeamWeek, MEMBER_ROLES } from './team-week-suite.ts';

describe("a team's week with API tokens alone", { timeout: 600_000 }, () => {
  defineTeamWeek({
    mode: 'pipe',
    startAuthenticator: async () => ({
      async logIn(name, team, world, cli) {
        const roles = MEMBER_ROLES.flatMap((role) => ['--role', role]);
        const args = ['token', 'create', name, '--team', team, ...roles, '--json'];
        const created = await cli.pipe(args, { env: getStackEnv(world) });
        assert.equal(created.code, 0, created.stderr);
        const login = await cli.pipe(['login', '--profile', name, '--url', world.stack.api.url], {
          stdin: JSON.parse(created.stdout).token,
        });
        assert.equal(login.code, 0, login.stderr);
      },
    }),
  });
});
