import { after, before, describe } from 'node:test';
import {
  createBundledCli,
  getStackEnv,
  type TestCli,
  testSteps,
  writePrivateFile,
} from '@colonnade/test-support/cli/harness';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { ESTATE_STEPS } from './steps/estate.ts';

describe('estate commands', () => {
  const resources = new AsyncDisposableStack();
  let cli: TestCli;
  before(async () => {
    const dir = resources.use(await tempDir('roles'));
    const roles = await writePrivateFile(dir.path, 'roles.json', '[{"group":"operators","role":"viewer"}]');
    // Revocations need an issuer.
    const { url } = resources.use(await startOidcIssuer('colonnade'));
    const issuer = { OIDC_ISSUER: url, OIDC_AUDIENCE: 'colonnade', OIDC_ROLES_FILE: roles };
    const stack = resources.use(await startTestStack({ env: { ...issuer, KMS_KEY_PREPUBLISH_S: '0' } }));
    cli = resources.use(await createBundledCli(getStackEnv(stack)));
    await writePrivateFile(cli.dir, 'inventory.yaml', '{os: {name: Debian}}\n');
    await writePrivateFile(cli.dir, 'order.yaml', '{type: object, required: [total]}\n');
    await writePrivateFile(cli.dir, 'rule.yaml', '{field: os.name, op: eq, value: Debian}\n');
  });
  after(() => resources.disposeAsync());

  testSteps(() => cli, ESTATE_STEPS);
});
