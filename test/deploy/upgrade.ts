// Installs hosts with an earlier release, and checks an upgrade and the way back.
import assert from 'node:assert/strict';
import { installRelease } from '@colonnade/test-support/releases';
import type { SimulatedHost } from './hosts.ts';
import type { Site } from './site.ts';

/** An ssh wrapper that lets everything through, except for the program that copies a state folder. */
const FAILING_SSH = `#!/bin/sh
case "$*" in *'exec node -'*) echo 'no copy today' >&2; exit 1 ;; esac
PATH=\${PATH#*:} exec ssh "$@"`;

const LIST_PROCESSES =
  "for pid in $(pgrep -f 'node (--[^ ]+ )*(lib|services)/'); do readlink /proc/$pid/cwd; done";

export type DeployedRelease = Awaited<ReturnType<typeof deployRelease>>;

/** Installs a release with its own CLI, and adds a master and the secret `password`. */
export async function deployRelease(
  commit: string,
  site: Site,
  hosts: readonly SimulatedHost[],
  overrides: object = {},
  applyOptions = '',
) {
  const { operator } = site;
  const dir = await installRelease(commit);
  const addresses = hosts.map(({ address }) => address);
  const config = { hosts: addresses, url: `https://${addresses[0]}:8443`, settings: {}, ...overrides };
  /** Runs a script in which `colonnade` is that release's CLI, and `colonnade.yaml` names its archive. */
  async function attempt(script: string) {
    await site.writeSiteConfig({ ...config, release: 'old.tar.gz' });
    const result =
      await operator.attempt(`colonnade() { '${process.execPath}' '${dir}/lib/colonnade.cjs' "$@"; }
export COLONNADE_CACHE='${dir}/..' HOME='${process.env.HOME}'
${script}`);
    await site.writeSiteConfig(config);
    return result;
  }
  async function run(script: string): Promise<string> {
    const { code, stdout, stderr } = await attempt(script);
    assert.equal(code, 0, `${script}\n${stdout}${stderr}`);
    return stdout;
  }
  await run(`'${process.execPath}' '${dir}/scripts/release.ts' --archive old.tar.gz
colonnade deploy apply ${applyOptions}; . ./cli.env; colonnade deploy master salt-east
printf t0 | colonnade pillar create password --root --secret`);
  /** The versions of the running services, according to their folders. */
  async function listRunningVersions(): Promise<string[]> {
    const folders = await Promise.all(hosts.map((host) => host.sh(LIST_PROCESSES)));
    return [...new Set(folders.join('').match(/(?<=^\/opt\/colonnade\/)[\d.]+/gmu))].sort();
  }
  return { dir, config, attempt, run, listRunningVersions };
}

/** Asserts that an upgrade whose backup fails leaves the hosts' files and the operator's folder as they were. */
export async function assertFailedBackupChangesNothing({ operator, hosts }: Site): Promise<void> {
  const readFiles = () =>
    hosts.all[0].sh(
      'ls /opt/colonnade; find /etc/colonnade /etc/systemd/system -type f | sort | xargs sha256sum',
    );
  const files = await readFiles();
  await operator.run(`mkdir failing; cat >failing/ssh <<'END'\n${FAILING_SSH}\nEND\nchmod +x failing/ssh`);
  await operator.assertRefused(
    'PATH=$PWD/failing:$PATH; colonnade deploy apply',
    /nothing was changed, because the backup before the upgrade failed: .*no copy today/u,
  );
  assert.equal(await readFiles(), files);
  assert.equal(await operator.run('find . -maxdepth 1 -name "before-*"'), '');
}
