import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, test } from 'node:test';
import { findFreePort } from '@colonnade/test-support/free-port';
import { soakTest } from '@colonnade/test-support/soak-test';
import { tempDir } from '@colonnade/test-support/temp';
import { MIRROR_TOKEN, MIRRORED_PACKAGES, PROXY_PASSWORD, startCompanyNetwork } from './company-network.ts';
import { type NpmSettings, startFixtureProject, type UserSetup } from './fixture-project.ts';
import { NPM_VERSIONS } from './npm-versions.ts';

const resources = new AsyncDisposableStack();
const network = resources.use(await startCompanyNetwork(resources.use(await tempDir('company')).path));
after(() => resources.disposeAsync());

const token = { [network.tokenKey]: MIRROR_TOKEN };
const mirror = { registry: network.privateUrl, cafile: network.caFile };
const company = { ...mirror, 'https-proxy': network.proxyUrl };
const closedUrl = `http://127.0.0.1:${await findFreePort()}/`;
const certificate = await readFile(network.caFile, 'utf8');
const WITHOUT_NPM = ['node', 'scripts/colonnade.mjs', 'start'];

async function assertStarts(setup: UserSetup, route: 'proxied' | 'direct'): Promise<void> {
  const { hasFailed, output } = await startFixtureProject(setup);
  const downloads = network.takeDownloads();
  assert.ok(!hasFailed, output);
  assert.match(output, /^started true$/mu);
  assert.doesNotMatch(output, /secret-of/u);
  assert.deepEqual(
    new Set(downloads.map(({ name, isProxied }) => `${name} ${isProxied ? 'proxied' : 'direct'}`)),
    new Set(MIRRORED_PACKAGES.map(({ name }) => `${name} ${route}`)),
  );
}

async function assertFails(setup: UserSetup, advice: RegExp): Promise<string> {
  const { hasFailed, output } = await startFixtureProject(setup);
  network.takeDownloads();
  assert.ok(hasFailed, output);
  assert.match(/to do: (.*)/u.exec(output)?.[1] ?? '', advice, output);
  assert.doesNotMatch(output, /secret-of/u);
  return output;
}

function toVariables(settings: NpmSettings, changeCase: 'toLowerCase' | 'toUpperCase'): NpmSettings {
  return Object.fromEntries(
    Object.entries(settings).map(([key, value]) => [
      `npm_config_${key.replaceAll('-', '_')}`[changeCase](),
      value,
    ]),
  );
}

test('the first start uses the mirror, token, proxy and CA that npm would use', () =>
  assertStarts(
    {
      env: { NPM_CONFIG_REGISTRY: network.privateUrl },
      command: ['npm', 'start', `--https-proxy=${network.proxyUrl}`],
      project: token,
      user: { 'allow-scripts': 'esbuild', 'fetch-timeout': '0', '//other.example/:_auth': `\${UNSET}` },
      global: { cafile: network.caFile },
    },
    'proxied',
  ));

test('a refused token is reported, but not printed', async () => {
  const user = { ...mirror, [network.tokenKey]: 'secret-of-last-year' };
  assert.match(await assertFails({ user }, /^The registry refused/u), /refused Bearer \*\*\*/u);
});

// npm passes no token from its command line to a script, and some shells drop a variable that is named after a URL.
const commandLine = ['npm', 'start', ...Object.entries(company).map(([key, value]) => `--${key}=${value}`)];
const PLACES: Record<string, UserSetup> = {
  'lowercase variables': { env: toVariables(company, 'toLowerCase'), user: token },
  'uppercase variables': { env: toVariables(company, 'toUpperCase'), user: token },
  'the command line': { command: commandLine, user: token },
  "the project's file": { project: { ...company, ...token } },
  "the user's file": { user: { ...company, ...token, 'allow-scripts': 'esbuild' } },
  'the global file': { global: { ...company, ...token } },
  'HTTPS_PROXY and NODE_EXTRA_CA_CERTS': {
    env: { HTTPS_PROXY: network.proxyUrl, NODE_EXTRA_CA_CERTS: network.caFile },
    user: { registry: network.privateUrl, ...token },
  },
};
const unusualInstalls = {
  omit: 'optional',
  save: 'false',
  'package-lock': 'false',
  'lockfile-version': '1',
  'install-strategy': 'linked',
  'ignore-scripts': 'true',
};
for (const npm of NPM_VERSIONS) {
  for (const [place, setup] of Object.entries(PLACES))
    soakTest(`npm ${npm}: settings in ${place}`, () => assertStarts({ ...setup, npm }, 'proxied'));
  soakTest(`npm ${npm}: an open mirror, and preferences for other projects`, () => {
    const env = {
      NPM_CONFIG_REGISTRY: network.openUrl,
      NPM_CONFIG_ALLOW_SCRIPTS: 'esbuild',
      NODE_ENV: 'production',
    };
    return assertStarts({ npm, env, user: unusualInstalls }, 'direct');
  });
}

const outdated = { registry: closedUrl, 'https-proxy': closedUrl, cafile: '/dev/null' };
const PROXIED: Record<string, UserSetup> = {
  'the command line overrides variables and files': {
    command: commandLine,
    env: toVariables(outdated, 'toUpperCase'),
    project: { ...outdated, ...token },
    user: { [network.tokenKey]: 'secret-of-last-year' },
  },
  'a start without npm reads the same settings': {
    command: WITHOUT_NPM,
    env: { [`npm_config_${network.tokenKey}`]: MIRROR_TOKEN },
    project: { proxy: network.proxyUrl },
    global: mirror,
  },
  'a file may have a BOM, CRLF, comments, quotes and a list of certificates': {
    command: WITHOUT_NPM,
    env: { https_proxy: network.proxyUrl },
    files: {
      'etc/npmrc': [
        `\uFEFFregistry = ${network.privateUrl} ; ours`,
        `# registry=${closedUrl}`,
        `${network.tokenKey}="${MIRROR_TOKEN}"`,
        `ca[]=${JSON.stringify(certificate)}`,
        `ca[]=${JSON.stringify(certificate)}`,
      ].join('\r\n'),
    },
  },
  "the project's file may take its token from a variable": {
    env: { TOKEN: MIRROR_TOKEN },
    project: { ...company, [network.tokenKey]: `\${TOKEN}` },
  },
  "the user's file may take its registry from a variable": {
    env: { MIRROR: network.privateUrl },
    user: { ...company, ...token, registry: `\${MIRROR}` },
  },
  'a scope may have its own registry': {
    project: { '@pnpm:registry': network.privateUrl },
    user: { ...company, ...token, '@pnpm:registry': closedUrl },
  },
  'the path of a CA may be relative': {
    env: { NPM_CONFIG_CAFILE: 'ca.pem' },
    files: { 'project/ca.pem': certificate },
    user: { ...company, ...token },
  },
};
const DIRECT: Record<string, UserSetup> = {
  'noproxy bypasses the proxy': { global: { ...company, ...token, noproxy: '127.0.0.1' } },
  'NO_PROXY bypasses the proxy': { env: { NO_PROXY: '127.0.0.1' }, global: { ...company, ...token } },
  'strict-ssl may be off': { global: { registry: network.privateUrl, ...token, 'strict-ssl': 'false' } },
};
for (const [name, setup] of Object.entries(PROXIED)) soakTest(name, () => assertStarts(setup, 'proxied'));
for (const [name, setup] of Object.entries(DIRECT)) soakTest(name, () => assertStarts(setup, 'direct'));

soakTest("pnpm's own settings still override npm's", async () => {
  for (const setup of [
    { env: { PNPM_CONFIG_REGISTRY: network.openUrl } },
    {
      user: {
        ...mirror,
        [network.tokenKey.replace('_authToken', 'tokenHelper')]: `/bin/echo ${MIRROR_TOKEN}`,
      },
    },
    { files: { 'home/.config/pnpm/config.yaml': `registry: ${network.openUrl}\n` } },
  ]) {
    const { output } = await startFixtureProject({ hasPnpm: true, user: { registry: closedUrl }, ...setup });
    assert.deepEqual(network.takeDownloads(), [{ name: 'is-number', isProxied: false }], output);
  }
});

const wrongProxy = network.proxyUrl.replace(PROXY_PASSWORD, 'secret-of-last-year');
const FAILURES: [string, NpmSettings, RegExp][] = [
  ['a closed port', { registry: closedUrl.replace('//', '//me:secret-of-mine@') }, /Check your network/u],
  ['an unknown CA', { registry: network.privateUrl, ...token }, /^The registry's certificate/u],
  ['a missing cafile', { ...mirror, cafile: `${network.caFile}.old` }, /\.old, which does not exist/u],
  ['the wrong cafile', { ...mirror, cafile: '/dev/null' }, /^The registry's certificate/u],
  ['a wrong token', { ...mirror, [network.tokenKey]: 'secret-of-last-year' }, /^The registry refused/u],
  ['a wrong proxy password', { ...company, ...token, 'https-proxy': wrongProxy }, /^The proxy refused/u],
  ['a missing package', { registry: `${network.openUrl}empty/` }, /^The registry does not offer/u],
];
for (const [name, user, advice] of FAILURES)
  soakTest(`the advice fits ${name}`, async () => {
    for (const npm of NPM_VERSIONS) await assertFails({ npm, user }, advice);
    await assertFails({ user, hasPnpm: true }, advice);
  });

soakTest('the advice for a broken lockfile or build does not blame the network', async () => {
  for (const file of ['project/pnpm-lock.yaml', 'project/scripts/bundle/main.ts']) {
    const setup = { hasPnpm: true, user: { registry: network.openUrl }, files: { [file]: '{' } };
    assert.doesNotMatch(await assertFails(setup, /^Fix the error above/u), /network/u);
  }
});
