// Signs in at a real issuer, from Chromium and from the CLI, through two pillar-api instances that take turns.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, type RequestListener, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { after, before, describe, test } from 'node:test';
import type { HealthReport } from '@colonnade/contracts';
import { getCliPath } from '@colonnade/test-support/bundles';
import { findFreePort } from '@colonnade/test-support/free-port';
import { isSoakTest } from '@colonnade/test-support/generated-cases';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { KEYCLOAK_CLAIMS, skipWithoutKeycloak, startKeycloak } from '@colonnade/test-support/oidc/keycloak';
import { PROVIDER_CLAIMS, startOidcProvider } from '@colonnade/test-support/oidc/provider';
import {
  type ApiWorld,
  sendPlain,
  startApiWorld,
  toPlainBody,
} from '@colonnade/test-support/pillar-api/harness';
import { tempDir } from '@colonnade/test-support/temp';
import { runInPipe } from '@colonnade/test-support/terminal';
import { waitFor } from '@colonnade/test-support/wait-for';
import type { BrowserContext, Page } from 'playwright-core';
import { findIssuerProblem } from '../../packages/identity/src/index.ts';
import { browserSkipReason, launchBrowser } from './browser.ts';

const SECRET = 'only-after-sign-in';

const skip = browserSkipReason || (isSoakTest && skipWithoutKeycloak);

describe(`sign-in with ${isSoakTest ? 'Keycloak' : 'oidc-provider'}`, { skip, timeout: 600_000 }, () => {
  const resources = new AsyncDisposableStack();
  const issuerResources = new AsyncDisposableStack();
  let world: ApiWorld;
  let context: BrowserContext;
  let url = '';
  let issuer = '';
  let pid = '';
  let dir = '';
  let port = '';
  let jobToken: string;

  async function serve(listener: RequestListener): Promise<string> {
    const server = createServer(listener).listen(0, '127.0.0.1');
    resources.defer(() => server.close().closeAllConnections());
    await once(server, 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  before(async () => {
    dir = resources.use(await tempDir('sign-in')).path;
    port = String(await findFreePort());
    const apis: string[] = [];
    let requestCount = 0;
    url = await serve((incoming, response) => {
      const { method, headers } = incoming;
      const upstreamRequest = request(`${apis[requestCount++ % apis.length]}${incoming.url}`, {
        method,
        headers,
        agent: false,
      });
      upstreamRequest.on('response', (upstreamResponse) =>
        upstreamResponse.pipe(
          response.writeHead(upstreamResponse.statusCode ?? 502, upstreamResponse.headers),
        ),
      );
      response.on('close', () => upstreamRequest.destroy());
      incoming.pipe(upstreamRequest.on('error', () => response.destroy()));
    });
    const platform = resources.use(await startOidcIssuer(url));
    jobToken = await platform.sign({ sub: 'pipeline', project_id: '42' });
    const roles = [{ group: 'admins', role: 'admin' }];
    const redirects = [`${url}/console/`, `http://127.0.0.1:${port}/callback`];
    resources.use(issuerResources);
    issuer = await (isSoakTest
      ? startKeycloak(dir, redirects, issuerResources)
      : startOidcProvider(redirects, issuerResources));
    const claims = isSoakTest ? KEYCLOAK_CLAIMS : PROVIDER_CLAIMS;
    const people = { issuer, client_id: 'colonnade', ...claims, device: true, roles };
    const rule = {
      name: 'estate',
      issuer: platform.url,
      claims: { project_id: '42' },
      roles: [{ role: 'secret-reader' }],
    };
    const SIGN_IN_FILE = path.join(dir, 'sign-in');
    const OIDC_CLIENT_SECRET_FILE = path.join(dir, 'secret');
    await writeFile(SIGN_IN_FILE, JSON.stringify({ url, people, ci: [rule] }));
    await writeFile(OIDC_CLIENT_SECRET_FILE, 'client-secret\n', { mode: 0o600 });
    world = resources.use(
      await startApiWorld({ env: { SIGN_IN_FILE, OIDC_CLIENT_SECRET_FILE }, kmsEnv: { SIGN_IN_FILE } }),
    );
    apis.push(world.api.url, (await world.startApi()).url);
    const pillar = { tgt_type: 'root', name: 'key', value: SECRET, is_secret: true };
    pid = String(toPlainBody(await sendPlain(world.admin, 'POST', '/pillars', pillar)).pid);
    context = await resources.use(await launchBrowser()).newContext();
    context.setDefaultTimeout(45_000);
  });
  after(() => resources.disposeAsync());

  const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
  const open = async (address: string) => {
    const page = await context.newPage();
    await page.goto(address);
    return page;
  };
  const signInAtIssuer = async (page: Page) => {
    await page.locator('input[name=login], input[name=username]').fill('ann');
    await page.locator('[name=password]').fill('any');
    await page.locator('[name=password]').press('Enter');
    if (!isSoakTest) await click(page, 'Continue');
  };
  const revealOnPage = async (page: Page) => {
    await click(page, 'Reveal for 30 s');
    await page.getByText(SECRET).waitFor();
  };
  const options = () => ({ env: { XDG_CONFIG_HOME: dir, BROWSER: '/bin/true' }, cwd: dir });
  const colonnade = (args: string[], stdin = '') =>
    runInPipe([process.execPath, getCliPath(), ...args], { ...options(), stdin });
  const revealByCommand = async () =>
    assert.match((await colonnade(['pillar', 'reveal', pid])).stdout, new RegExp(SECRET, 'u'));

  /** Runs `login` and follows its instructions in the browser. */
  async function logIn(
    args: string[],
    prompt: RegExp,
    followPrompt: (match: RegExpExecArray) => Promise<void>,
  ) {
    await context.clearCookies();
    const child = spawn(process.execPath, [getCliPath(), 'login', '--url', url, ...args], options());
    resources.defer(() => void child.kill());
    const closed = once(child, 'close');
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => {
        output += chunk;
      });
    await waitFor('the command to ask', () => prompt.test(output) || child.exitCode !== null, {
      limitMs: 45_000,
    });
    await followPrompt(prompt.exec(output) ?? assert.fail(output));
    await closed;
    assert.match(output, /^Signed in as ann \(admin\) for 8 hours\.$/mu);
    await revealByCommand();
  }

  test('the console signs in at the issuer, stays signed in after a reload and in a new tab, and signs out in both', async () => {
    const screen = `${url}/console/#/pillars/${pid}`;
    const page = await open(screen);
    await page.getByRole('button', { name: 'Use the token' }).waitFor();
    await click(page, 'Sign in');
    await signInAtIssuer(page);
    await revealOnPage(page);
    assert.equal(page.url(), screen);
    await page.reload();
    await revealOnPage(page);
    const second = await open(screen);
    await click(second, 'Account of ann');
    await click(second, 'Sign out');
    for (const signedOutPage of [page, second]) await signedOutPage.getByLabel('API token').waitFor();
    assert.ok(!JSON.stringify(toPlainBody(await world.admin.send('GET', '/tokens'))).includes('"ann"'));
    // Until the page learns of the issuer, the token's button is the one called "Sign in".
    await second.getByRole('button', { name: 'Use the token' }).waitFor();
    await click(second, 'Sign in');
    await second.locator('[name=password]').waitFor();
    await second.close();

    await page.getByLabel('API token').fill(world.adminToken);
    await click(page, 'Use the token');
    await page.getByRole('button', { name: 'Account of bootstrap-admin' }).waitFor();
    assert.equal(page.url(), `${url}/console/#/overview`, "a new user doesn't start on the last one's page");
    await page.goto(screen);
    await page.reload();
    await revealOnPage(page);
    await page.close();
  });

  test('the CLI signs in with the browser', async () => {
    await logIn(['--port', port], /Sign in at (\S+)\n/u, async ([, address = '']) =>
      signInAtIssuer(await open(address)),
    );
  });

  test('the CLI signs in with a device code, and logout ends the session', async () => {
    await logIn(
      ['--device'],
      /Open (\S+) and enter the code (\S+)\n/u,
      async ([, address = '', code = '']) => {
        const page = await open(address);
        await page.locator('[name$=user_code]').fill(code);
        await page.keyboard.press('Enter');
        // Keycloak asks for the confirmation after the password, and oidc-provider before it.
        if (!isSoakTest) {
          await page.getByText('Confirm Device').waitFor();
          await click(page, 'Continue');
        }
        await signInAtIssuer(page);
        if (isSoakTest) await click(page, 'Yes');
      },
    );
    const countTokens = async () =>
      (toPlainBody(await world.admin.send('GET', '/tokens')).items as unknown[]).length;
    const tokenCount = await countTokens();
    await colonnade(['logout']);
    assert.equal(await countTokens(), tokenCount - 1);
  });

  test("a job signs in with its platform's token", async () => {
    const { stdout, stderr } = await colonnade(['login', '--url', url, '--ci', 'estate'], jobToken);
    assert.equal(stdout, 'Signed in as ci/estate (secret-reader) for 15 minutes.\n', stderr);
    await revealByCommand();
  });

  test("a refusal includes the issuer's explanation", async () => {
    const verifier = randomBytes(32).toString('base64url');
    const query = new URLSearchParams({
      redirect_uri: `${url}/console/`,
      state: 's',
      code_challenge: verifier,
    });
    const address = new URL(
      String(toPlainBody(await world.admin.send('GET', `/sign-in?${query}`)).authorization_url),
    );
    // Keycloak refuses an unknown scope, but oidc-provider ignores it.
    if (isSoakTest) address.searchParams.set('scope', 'openid groups');
    else address.searchParams.set('prompt', 'none');
    const callback_url = (await fetch(address, { redirect: 'manual' })).headers.get('location');
    const { detail } = toPlainBody(
      await sendPlain(world.admin, 'POST', '/sign-in', { callback_url, verifier }),
    );
    assert.match(
      String(detail),
      isSoakTest ? /check "scopes".*says: Invalid scopes/u : /says: End-User authentication is required/u,
    );
  });

  test('an address with an extra slash is reported along with the right one', async () => {
    const problem = String(await findIssuerProblem(`${issuer}/`));
    assert.ok(problem.includes(`configured as "${issuer}/" but calls itself "${issuer}"`), problem);
  });

  test('once the issuer stops, health, the metric and new sign-ins name it, and existing ones keep working', async () => {
    const fetchHealth = async () => toPlainBody(await world.admin.send('GET', '/health')) as HealthReport;
    const longWait = { limitMs: 90_000, everyMs: 500 };
    const isIssuerHealthy = async () =>
      (await fetchHealth()).issuers?.some(
        (candidate) => candidate.issuer === issuer && candidate.fault === null,
      );
    await waitFor('a working issuer', isIssuerHealthy, longWait);
    await issuerResources.disposeAsync();
    const problemPattern = /^crypto-kms on \S+, pillar-api on \S+: cannot fetch \S+ \(ECONNREFUSED\)/u;
    const findProblem = async () =>
      (await fetchHealth()).problems.find(({ detail }) => problemPattern.test(detail));
    const { urgency, title } = await waitFor('the problem', findProblem, longWait);
    assert.deepEqual([urgency, title], ['now', `Sign-in through ${issuer} fails`]);
    const headers = { authorization: `Bearer ${world.adminToken}` };
    const metrics = await (await fetch(`${world.api.url}/metrics`, { headers })).text();
    assert.match(metrics, /^colonnade_health_problem\{.*check="issuer".*\} 2$/mu);
    const query = new URLSearchParams({
      redirect_uri: `${url}/console/`,
      state: 's',
      code_challenge: randomBytes(32).toString('base64url'),
    });
    // The problem may have come from the other instance's check.
    const findRefusal = async () => {
      await fetchHealth();
      const response = await world.admin.send('GET', `/sign-in?${query}`);
      return response.status === 200 ? undefined : response;
    };
    const refusal = await waitFor('a refused sign-in', findRefusal, longWait);
    assert.equal(refusal.status, 503);
    assert.match(
      String(toPlainBody(refusal).detail),
      /cannot read the OpenID configuration .*\(ECONNREFUSED\)/u,
    );
    await revealByCommand();
  });
});
