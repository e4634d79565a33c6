// Tests retiring the bootstrap token, with services that run from the Secrets that `deploy files` writes. Each test
// builds on the previous one. root-key.soak.test.ts covers installations on hosts.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { pipeline } from 'node:stream';
import { after, before, describe, test } from 'node:test';
import { createServer } from 'node:tls';
import {
  AUDIT_STREAM,
  type AuditEvent,
  BOOTSTRAP_SUB,
  decodeAuditMessage,
  kmsDeleteGrantKey,
  parseApiTokenId,
  startCall,
} from '@colonnade/contracts';
import { createApiClient, startService } from '@colonnade/embedded';
import { findFreePort } from '@colonnade/test-support/free-port';
import { type OidcIssuer, startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { readStream, sendPlain, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { skipWithoutPrograms } from '@colonnade/test-support/programs';
import { createRecoveryKey, runShellIn } from '@colonnade/test-support/protectors';
import { type RealBus, startRealBus } from '@colonnade/test-support/real-bus';
import { waitFor } from '@colonnade/test-support/wait-for';
import { parseAllDocuments } from 'yaml';
import { ensureCertificate } from '../../packages/deploy/src/certificates.ts';
import { openInstallation } from '../../packages/deploy/src/index.ts';
import { signInAsDoctor } from '../../packages/deploy/src/key-sign-ins.ts';
import { checkIssuers } from '../../packages/deploy/src/sign-in-issuers.ts';
import { getProgramPath } from '../../packages/service-kit/src/programs.ts';
import { createGrantSigner } from '../../services/pillar-api/src/auth/authenticate.ts';
import { buildPeopleConfig, signInAs } from './oidc-sign-in.ts';
import { createOperator, type Operator } from './operator.ts';

const CIPHER = 'openssl enc -aes-256-cbc -pbkdf2 -iter 1 -k secret';
const FILES = 'colonnade deploy files out';
const REVEAL = 'colonnade pillar reveal password --root';

describe('a retired bootstrap token', { skip: skipWithoutPrograms('age') }, () => {
  const resources = new AsyncDisposableStack();
  let running = new AsyncDisposableStack();
  let operator: Operator;
  let issuer: OidcIssuer;
  let bus: RealBus;
  let url = '';
  let apiUrl = '';
  let recovery = '';
  let bootstrap = '';

  const writeConfigWithSignIn = (sign_in: object, unwrap = `${CIPHER} -d`) =>
    operator.writeConfig({
      kubernetes: 'colonnade',
      image: 'colonnade',
      url,
      root_key: { recovery: [recovery], wrap: CIPHER, unwrap },
      sign_in: { people: buildPeopleConfig(issuer), ...sign_in },
    });
  const openSite = () =>
    openInstallation(operator.resolvePath('colonnade.yaml'), {
      version: '',
      signal: new AbortController().signal,
      print() {},
      createSecrets: true,
    });

  /** Returns the files of each Secret in an output folder, keyed by its name without the root key's ID. */
  async function readSecrets(outDir: string): Promise<Record<string, Record<string, string>>> {
    const documents = parseAllDocuments(
      await readFile(operator.resolvePath(`${outDir}/secrets.yaml`), 'utf8'),
    );
    const decode = ([name, text]: [string, unknown]) => [name, atob(String(text))];
    return Object.fromEntries(
      documents
        .map((document) => document.toJS())
        .map(({ metadata, data }) => [
          metadata.name.replace(/-[0-9a-f]{12}$/u, ''),
          Object.fromEntries(Object.entries(data).map(decode)),
        ]),
    );
  }

  /** Starts a service with the files and settings of its first pod, but with the test's servers and folders. */
  async function start(name: 'crypto-kms' | 'pillar-api', outDir: string, extraEnv: object = {}) {
    const dir = operator.resolvePath(name);
    await mkdir(dir, { recursive: true });
    const files = (await readSecrets(outDir))[name] ?? {};
    for (const [key, text] of Object.entries(files).filter(([fileName]) => fileName.startsWith('0.')))
      await writeFile(`${dir}/${key.slice(2)}`, text, { mode: 0o600 });
    const lines = String(files['0.start']).replaceAll(`/etc/colonnade/${name}`, dir).split('\n');
    const exports = lines.filter((line) => /^export (?!NATS_|STORE_|KMS_STATE|\w+_HOST)/u.test(line));
    const variables = (await runShellIn(dir, `${exports.join('\n')}\nenv`)).matchAll(
      /^((?:KMS|SIGN_IN|BOOTSTRAP)_\w+)=(.*)/gmu,
    );
    const serviceEnv =
      name === 'crypto-kms'
        ? { KMS_STATE_DIR: operator.resolvePath('data/kms') }
        : { STORE_PATH: operator.resolvePath('data/estate.db'), HTTP_PORT: new URL(apiUrl).port };
    const env = {
      ...Object.fromEntries(Array.from(variables, ([, key, value]) => [key, value])),
      ...serviceEnv,
      NATS_URL: bus.nats.url,
      NATS_NKEY_SEED: bus.getNkeySeed(name),
      ...extraEnv,
    };
    const portVariable = name === 'crypto-kms' ? 'OPS_PORT' : 'HTTP_PORT';
    running.use(
      await startService({ name, portVariable, env, logFile: operator.resolvePath(`${name}.log`) }),
    );
  }

  async function restartWith(outDir: string, whileStopped = 'true'): Promise<void> {
    await running.disposeAsync();
    running = new AsyncDisposableStack();
    await operator.run(whileStopped);
    await start('crypto-kms', outDir);
    await start('pillar-api', outDir);
  }

  const fetchWhoamiStatus = async (token: string) =>
    (await createApiClient(apiUrl, token).send('GET', '/whoami')).status;

  /** Calls crypto-kms directly, as a compromised pillar-api would. */
  async function callKmsWithBootstrap(): Promise<unknown> {
    const grant = createGrantSigner({
      token: bootstrap,
      tokenId: String(parseApiTokenId(bootstrap)),
      sub: BOOTSTRAP_SUB,
    });
    const message = await grant(kmsDeleteGrantKey, { token_id: 'unknown0' });
    return await (await bus.connectAs('pillar-api')).request(kmsDeleteGrantKey, message, startCall(15_000));
  }

  async function assertTokenRetired(): Promise<void> {
    assert.equal(await fetchWhoamiStatus(bootstrap), 401);
    await assert.rejects(callKmsWithBootstrap(), /not signed by a known API token/u);
  }

  const waitForAuditRecord = (description: string, predicate: (record: AuditEvent) => boolean) =>
    waitFor(description, async () =>
      (await readStream(bus, AUDIT_STREAM))
        .flatMap(({ data }) => [...decodeAuditMessage(data)])
        .some(predicate),
    );

  before(async () => {
    operator = resources.use(await createOperator());
    issuer = resources.use(await startOidcIssuer('colonnade'));
    bus = resources.use(await startRealBus());
    resources.defer(() => running.disposeAsync());
    const port = await findFreePort();
    const apiPort = await findFreePort();
    url = `https://127.0.0.1:${port}`;
    apiUrl = `http://127.0.0.1:${apiPort}`;
    recovery = await createRecoveryKey(operator.resolvePath('recovery'));
    await writeConfigWithSignIn({});
    await operator.run(`mkdir -m 700 data; ${FILES} --recovery-key recovery`);
    const { secrets } = openSite();
    bootstrap = secrets.adminToken();
    const { 'tls.crt': cert, 'tls.key': key } = ensureCertificate(openSite(), 'ingress', ['127.0.0.1']);
    const ingress = createServer({ cert, key }, (client) =>
      pipeline(client, connect(apiPort, '127.0.0.1'), client, () => {}),
    );
    await once(ingress.listen(port, '127.0.0.1'), 'listening');
    resources.defer(() => void ingress.close());
    const variables = { URL: url, CA_FILE: secrets.path('ca.crt'), TOKEN_FILE: secrets.path('admin-token') };
    const lines = Object.entries(variables).map(([name, value]) => `export COLONNADE_${name}=${value}\n`);
    await writeFile(operator.resolvePath('cli.env'), lines.join(''));
    await restartWith('out');
    await operator.run('printf first | colonnade pillar create password --root --secret');
    await callKmsWithBootstrap();
    await cp(operator.resolvePath('out'), operator.resolvePath('earlier'), { recursive: true });
  });
  after(() => resources.disposeAsync());

  test('only a signed-in admin with the root key retires it', async () => {
    await writeConfigWithSignIn({ retire_bootstrap_token: true });
    await operator.assertRefused(FILES, /nothing was changed: only a signed-in admin.*colonnade login/u);
    await operator.assertRefused(
      `COLONNADE_TOKEN_FILE= COLONNADE_TOKEN=${bootstrap} ${FILES}`,
      /is not a person/u,
    );
    await signInAs(operator, issuer, 'viewer');
    await operator.assertRefused(FILES, /ann is not an admin/u);
    await signInAs(operator, issuer, 'admin');
    await operator.assertRefused(FILES, /add --recovery-key FILE once/u);
    await operator.run(`diff -r earlier out; ${FILES} --recovery-key recovery; [ ! -e secrets/admin-token ]`);
    await operator.run('sed -i /TOKEN_FILE/d cli.env');
    const secretFiles = await readSecrets('out');
    assert.doesNotMatch(JSON.stringify(secretFiles), /col_|BOOTSTRAP_TOKEN/u);
    assert.deepEqual(
      Object.keys(secretFiles).filter((name) =>
        JSON.stringify(secretFiles[name]).includes(openSite().secrets.get('doctor-key')),
      ),
      ['operator'],
    );
    await restartWith('out', 'cp -a data backup');
    await assertTokenRetired();
    await waitForAuditRecord(
      'the retirement',
      ({ verb, objectRef }) => verb === 'delete' && objectRef?.subresource === 'bootstrap',
    );
    assert.match(await operator.run(REVEAL), /first/u);
    assert.doesNotMatch(await operator.run('colonnade token list'), /bootstrap/u);
  });

  test('deploy uses the sign-in, which can delete the last admin token, and doctor only reads', async () => {
    await operator.run('colonnade deploy master salt-east; [ -s secrets/masters/salt-east/token ]');
    await operator.run('colonnade deploy master salt-east --installer join-east');
    assert.match(await operator.run('colonnade token list'), /token\/salt-east-inventories/u);
    const { id } = JSON.parse(await operator.run('colonnade token create token/last --role admin --json'));
    await operator.run(`colonnade token delete ${id} --yes; colonnade logout`);
    await operator.assertRefused('colonnade deploy master salt-west', /colonnade login/u);
    const doctor = createApiClient(apiUrl, String((await signInAsDoctor(openSite(), apiUrl)).apiToken));
    assert.deepEqual(toPlainBody(await doctor.send('GET', '/whoami')).roles, ['auditor']);
  });

  test('stays retired after a start with the old files or a restore of the old data', async () => {
    await restartWith('earlier');
    await assertTokenRetired();
    await restartWith('out', 'rm -r data; mv backup data');
    await assertTokenRetired();
    const bootstrapEnv = { BOOTSTRAP_TOKEN_FILE: operator.resolvePath('crypto-kms/bootstrap-token') };
    await assert.rejects(start('crypto-kms', 'out', bootstrapEnv), /remove BOOTSTRAP_TOKEN_FILE/u);
  });

  test('only the root key can sign in while the issuer is down', async () => {
    await issuer.stop();
    const site = openSite();
    const doctor = signInAsDoctor(site, apiUrl);
    const isReported = async () =>
      (await checkIssuers(site, apiUrl, doctor)).some(
        ({ ok, detail }) => !ok && detail.includes('ECONNREFUSED'),
      );
    await waitFor('doctor to name the cause', isReported, { limitMs: 90_000, everyMs: 500 });
    await writeConfigWithSignIn({ retire_bootstrap_token: true }, 'false');
    await operator.assertRefused('colonnade deploy login', /add --recovery-key FILE/u);
    assert.match(
      await operator.run(`colonnade deploy login --recovery-key recovery; ${REVEAL}`),
      /^Signed in as ci\/root-key \(admin\) for 1 hour\.\n.*first/su,
    );
    await waitForAuditRecord(
      'the sign-in',
      ({ verb, user }) => verb === 'sign-in' && user.username === 'ci/root-key',
    );

    const provision = (key: string, args: string) =>
      operator.run(`${key} | "${process.execPath}" "${getProgramPath('provision')}" ${args}`);
    const rootKey = 'age -d -i recovery secrets/root-key.age';
    assert.equal(await provision(rootKey, 'root-public-key'), await operator.run('cat secrets/root-key.pub'));
    const signIn = (token: string) =>
      sendPlain(createApiClient(apiUrl, ''), 'POST', '/sign-in', { ci: 'root-key', token: token.trim() });
    assert.equal((await signIn(await provision('openssl rand 32', `root-key-proof ${url}`))).status, 401);
    const proof = await provision(rootKey, `root-key-proof ${url}`);
    const admin = createApiClient(apiUrl, String(toPlainBody(await signIn(proof)).token));
    await admin.call('DELETE', '/sign-in');
    assert.match(String(toPlainBody(await signIn(proof)).detail), /used already/u);
  });

  test('once the setting is removed, only --renew creates a bootstrap token, which is new and audited', async () => {
    await writeConfigWithSignIn({});
    await operator.assertRefused(FILES, /the bootstrap token is retired/u);
    await restartWith('out', `${FILES} --renew admin-token`);
    const renewed = openSite().secrets.adminToken();
    await waitForAuditRecord(
      'the new token',
      ({ objectRef }) => objectRef?.name === parseApiTokenId(renewed),
    );
    await waitFor('the new token', async () => (await fetchWhoamiStatus(renewed)) === 200, { everyMs: 1000 });
    await assertTokenRetired();
  });
});
