// A minimal Debian or Ubuntu, made by debootstrap from this machine's mirror, with only Node.js, its libatomic and npm added.
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { realpathSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { getCACertificates } from 'node:tls';
import {
  findAptMirror,
  findOnPath,
  getToolsCacheDir,
  installOnce,
  runCommand,
  unpackDebianPackages,
  withProgress,
} from '@colonnade/embedded/servers';
import { tempDir } from '@colonnade/test-support/temp';
import { resolveMirrorUrl } from './mirror-url.ts';

export type StockSystem = AsyncDisposable & {
  /** The folder in which commands start, as this machine sees it. */
  project: string;
  /** Runs shell lines as a user without root. @returns their stdout and stderr, followed by "exit CODE" */
  run(lines: string): Promise<string>;
};

/** No mount or process outlives a script in these namespaces. */
const NAMESPACES = ['--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];

const BUILD_SCRIPT = `umask 022
export DEBOOTSTRAP_DIR="$TOOLS/root/usr/share/debootstrap" PATH="$PATH:/usr/sbin:$TOOLS/root/usr/bin"
"$TOOLS/bin/debootstrap" --variant=minbase --include=libatomic1 --components="$COMPONENTS" "$RELEASE" "$ROOT" "$MIRROR"
chmod 755 "$ROOT"
rm -r "$ROOT"/var/cache/apt/archives/*.deb "$ROOT"/var/lib/apt/lists/*`;

const CHROOT_SCRIPT = `umask 022
mkdir -p root tmp local/bin local/npm
touch local/bin/node
ln -sf ../npm/bin/npm-cli.js local/bin/npm
apt-config dump Acquire | sed -nE '/^Acquire::(http|Check)/p' >user/apt.conf
chown -R 65534:65534 user tmp
mount --bind -o ro "$ROOT" root
mount --bind user root/home
mount --bind tmp root/tmp
mount --bind local root/usr/local
mount --bind -o ro "$NODE" root/usr/local/bin/node
mount --bind -o ro "$NPM" root/usr/local/npm
mount --bind -o ro /etc/resolv.conf root/etc/resolv.conf
mount --rbind /dev root/dev
mount -t proc proc root/proc
chroot --userspec=65534:65534 root env -i "$@" 2>&1 && echo "exit 0" || echo "exit $?"`;

const LOGIN_SCRIPT = `export APT_CONFIG=~/apt.conf NODE_EXTRA_CA_CERTS=~/trusted.pem
cd ~/"My Project"`;

/** Builds the root file system once, in the tools cache. */
async function buildRoot(release: string): Promise<string> {
  const key = hash('sha256', BUILD_SCRIPT).slice(0, 8);
  const root = path.join(getToolsCacheDir(process.env), `stock-${release}-${key}-${process.arch}`);
  const build = async (partial: string) => {
    const mirror = await findAptMirror(process.env);
    assert.ok(mirror, "apt's sources include no mirror of Debian or Ubuntu");
    await using tools = await tempDir('debootstrap');
    await unpackDebianPackages('debootstrap', ['debootstrap'], tools.path, process.env);
    const source = {
      MIRROR: await resolveMirrorUrl(mirror.url),
      COMPONENTS: mirror.components.join(),
      RELEASE: release,
    };
    const env = { ...process.env, ...source, TOOLS: tools.path, ROOT: partial };
    await runCommand('unshare', [...NAMESPACES, 'sh', '-ec', BUILD_SCRIPT], { env });
  };
  await installOnce(root, (partial) =>
    withProgress(`a minimal ${release}`, console.error, () => build(partial)),
  );
  return root;
}

/** The system gets an empty home, and this machine's proxies and trusted certificates. Needs root. */
export async function openStockSystem(release: string): Promise<StockSystem> {
  const [npm = 'npm'] = findOnPath('npm', process.env);
  const programs = { NODE: process.execPath, NPM: path.join(realpathSync(npm), '../..') };
  const env = { ...process.env, ...programs, ROOT: await buildRoot(release) };
  const network = Object.entries(process.env)
    .filter(([name]) => /^(?:(?:https?|no)_proxy|npm_config_registry|pip_index_url)$/iu.test(name))
    .map((entry) => entry.join('='));
  const shell = ['HOME=/home', 'PATH=/usr/local/bin:/usr/bin:/bin', ...network, 'bash', '-ec'];
  const dir = await tempDir('stock');
  const project = path.join(dir.path, 'user', 'My Project');
  await mkdir(project, { recursive: true });
  await writeFile(path.join(dir.path, 'user', 'trusted.pem'), getCACertificates().join('\n'));
  const unshareArgs = [...NAMESPACES, 'sh', '-ec', CHROOT_SCRIPT, 'sh', ...shell];
  return {
    project,
    run: (lines) =>
      runCommand('unshare', [...unshareArgs, `${LOGIN_SCRIPT}\n${lines}`], { cwd: dir.path, env }),
    [Symbol.asyncDispose]: dir[Symbol.asyncDispose],
  };
}
