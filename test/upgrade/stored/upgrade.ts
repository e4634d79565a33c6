// A release fills a data folder and stops, and this version opens it.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { TestContext } from 'node:test';
import { createFaultyHost } from '@colonnade/test-support/faulty-host';
import { findFreePort } from '@colonnade/test-support/free-port';
import { buildStoreEnv, startTestMongo } from '@colonnade/test-support/mongo';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { LAST_RELEASE, RELEASES } from '@colonnade/test-support/releases';
import { tempDir } from '@colonnade/test-support/temp';
import { buildPeopleConfig, signInAs } from '../../deploy/oidc-sign-in.ts';
import type { AfterWrite, StoredFormat } from './format.ts';
import { isSince, type Release, type SiteOptions, startSite } from './site.ts';
import { TEAM_SETTINGS } from './teams.ts';

export type Store = 'SQLite' | 'MongoDB';
type Upgrade = {
  release: Release;
  store: Store;
  /** In the order of writing. They are checked in reverse, so each finds what it built on unchanged. */
  formats: readonly StoredFormat[];
  settings?: Record<string, string>;
  /** Revocations and `as_ann` need one. */
  hasIssuer?: boolean;
  hoursStopped?: number;
};

/** These fields follow the traffic, so they can change without a write. */
const LIVE_FIELD = /^(?:last_\w+_at|\w+_generation|\w+_since|state)$/u;

const omitLiveFields = (answer: object): object =>
  JSON.parse(JSON.stringify(answer), (key, value) => (LIVE_FIELD.test(key) ? undefined : value));

async function prepareSite({ release, store, ...upgrade }: Upgrade, resources: AsyncDisposableStack) {
  const dir = resources.use(await tempDir('stored')).path;
  const mongo = store === 'MongoDB' ? resources.use(await startTestMongo()) : undefined;
  const settings = {
    GENERATION_DEBOUNCE_MS: '100',
    REQUEST_BUDGET_MS: '30000',
    // Later versions of `start` name their own port as the issuer, which would void the tokens of 0.1.
    ...(release === '0.1' && { KMS_IDENTITY_ISSUER: 'http://127.0.0.1' }),
    ...(mongo && buildStoreEnv(mongo, mongo.freshDatabase())),
    ...upgrade.settings,
  };
  return { dir, release, settings, exchangePort: await findFreePort() } satisfies SiteOptions;
}

/** Lets the services accept bearer tokens, and returns the issuer if the release has sign-ins too. */
async function startIssuer({ dir, release, settings }: SiteOptions, resources: AsyncDisposableStack) {
  const issuer = resources.use(await startOidcIssuer('colonnade'));
  const rolesFile = path.join(dir, 'roles.json');
  await writeFile(rolesFile, JSON.stringify([{ group: 'viewer', role: 'viewer' }]));
  Object.assign(settings, { OIDC_ISSUER: issuer.url, OIDC_AUDIENCE: 'api', OIDC_ROLES_FILE: rolesFile });
  if (!isSince(release, '0.3')) return undefined;
  const teams = isSince(release, '0.7') ? TEAM_SETTINGS : undefined;
  settings.SIGN_IN_FILE = path.join(dir, 'sign-in.json');
  const config = { url: 'http://127.0.0.1', people: buildPeopleConfig(issuer), teams };
  await writeFile(settings.SIGN_IN_FILE, JSON.stringify(config));
  return issuer;
}

/** Runs one subtest for each format that the release has. */
export async function runUpgrade(t: TestContext, upgrade: Upgrade): Promise<void> {
  await using resources = new AsyncDisposableStack();
  const { release, hoursStopped = 0 } = upgrade;
  const formats = upgrade.formats.filter(({ since }) => isSince(release, since));
  const options = await prepareSite(upgrade, resources);
  const issuer = upgrade.hasIssuer && (await startIssuer(options, resources));
  const written = new Map<string, AfterWrite>();
  const answers = new Map<string, object>();
  {
    const settings = { ...options.settings, DELIVERY_ATTEMPTS_S: '2,2' };
    await using site = await startSite('release', { ...options, settings });
    const run = (line: string) => site.shell(`export XDG_CONFIG_HOME="$PWD/ann"; ${line}`);
    if (issuer) await signInAs({ resolvePath: site.resolvePath, run }, issuer, 'admin');
    for (const { name, write } of formats)
      await t.test(
        `${release} stores ${name}`,
        async () => void written.set(name, await write(site, resources)),
      );
    for (const route of formats.flatMap(({ routes = [] }) => routes))
      answers.set(route, omitLiveFields(await site.send(`GET ${route}`)));
    assert.equal(
      existsSync(site.resolvePath('.colonnade/data/estate/estate.sqlite')),
      upgrade.store === 'SQLite',
    );
  }
  for (const steps of written.values()) if ('whileStopped' in steps) await steps.whileStopped();

  const clock = resources.use(await createFaultyHost(options.dir, {}));
  await clock.setClockAhead(hoursStopped * 3_600_000);
  const { HOST_NAME: _, ...laterDate } = clock.env;
  const settings = { ...options.settings, ...(hoursStopped > 0 && laterDate) };
  {
    await using site = await startSite('checkout', { ...options, settings });
    for (const [route, answer] of answers)
      await t.test(`GET ${route}`, async () =>
        assert.partialDeepStrictEqual(await site.send(`GET ${route}`), answer),
      );
    for (const [name, steps] of [...written].reverse())
      await t.test(name, () => ('check' in steps ? steps.check(site) : steps(site)));
  }

  if (RELEASES[release] === LAST_RELEASE)
    await t.test(`${release} refuses the migrated store`, () =>
      assert.rejects(async () => {
        await using _site = await startSite('release', options);
      }, /the estate has schema \d+, but this release supports only up to/u),
    );
}
