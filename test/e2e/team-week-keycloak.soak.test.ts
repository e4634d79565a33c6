import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { describe } from 'node:test';
import { KEYCLOAK_CLAIMS, skipWithoutKeycloak, startKeycloak } from '@colonnade/test-support/oidc/keycloak';
import { waitFor } from '@colonnade/test-support/wait-for';
import { browserSkipReason, launchBrowser } from '../console/browser.ts';
import { type Authenticator, defineTeamWeek, MEMBER_ROLES, MEMBERS } from './team-week-suite.ts';

const DEVICE_PROMPT = /Open (\S+) and enter the code (\S+)\n/u;

async function startAuthenticator(resources: AsyncDisposableStack, dir: string): Promise<Authenticator> {
  const userGroups = Object.fromEntries(Object.entries(MEMBERS).map(([name, team]) => [name, [team]]));
  const issuer = await startKeycloak(dir, [], resources, userGroups);
  const browser = resources.use(await launchBrowser());
  const roles = [...new Set(Object.values(MEMBERS))].flatMap((team) =>
    MEMBER_ROLES.map((role) => ({ group: team, role, team })),
  );
  return {
    people: { issuer, client_id: 'colonnade', ...KEYCLOAK_CLAIMS, device: true, roles },
    async logIn(name, team, world, cli) {
      const args = ['login', '--device', '--profile', name, '--url', world.stack.api.url];
      const child = spawn(process.execPath, [path.join(cli.dir, 'colonnade.cjs'), ...args], { env: cli.env });
      resources.defer(() => void child.kill());
      const closed = once(child, 'close');
      let output = '';
      for (const stream of [child.stdout, child.stderr])
        stream.on('data', (chunk) => {
          output += chunk;
        });
      await waitFor('the code', () => DEVICE_PROMPT.test(output) || child.exitCode !== null, {
        limitMs: 90_000,
      });
      const [, address = '', code = ''] = DEVICE_PROMPT.exec(output) ?? assert.fail(output);

      await using page = await browser.newPage();
      page.setDefaultTimeout(90_000);
      await page.goto(address);
      await page.locator('[name$=user_code]').fill(code);
      await page.keyboard.press('Enter');
      await page.locator('[name=username]').fill(name);
      await page.locator('[name=password]').fill('any');
      await page.locator('[name=password]').press('Enter');
      await page.getByRole('button', { name: 'Yes', exact: true }).click();
      await closed;
      assert.match(output, new RegExp(`^Signed in as ${name} \\(.*${team}.*\\)`, 'mu'));
    },
  };
}

const skip = browserSkipReason || skipWithoutKeycloak;

describe("a team's week, signed in through Keycloak", { skip, timeout: 900_000 }, () => {
  defineTeamWeek({ mode: 'spawn', startAuthenticator });
});
