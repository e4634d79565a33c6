import { execFile } from 'node:child_process';
import { chmod, cp, mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { tempDir } from './temp.ts';

const run = promisify(execFile);
const checkout = path.join(import.meta.dirname, '..', '..');

export type ContainerOptions = {
  /** Defaults to the image's CMD. */
  command?: readonly string[];
  /** `UID:GID`. Defaults to the image's USER. */
  user?: string;
  env?: Readonly<Record<string, string>>;
  /** Maps paths in the container to host folders, which the container's user must be able to access. */
  mounts?: Readonly<Record<string, string>>;
};

export type ContainerImage = AsyncDisposable & {
  root: string;
  /** The image's WORKDIR. */
  workdir: string;
  /**
   * Returns a command for `startChild` or `execFile` that runs a container with a read-only root, an empty temporary
   * folder and the host's network.
   */
  container(container?: ContainerOptions): { command: string; args: string[] };
};

/** Returns the reason to skip tests that run containers, or false if they can run. */
export function skipWithoutImage(): false | string {
  return process.platform === 'linux' && process.getuid?.() === 0 ? false : 'containers need Linux and root';
}

const CHROOT_SCRIPT = `root=$1 user=$2 workdir=$3; shift 3
mount --bind "$root" "$root"
for base in usr/bin usr/sbin usr/lib usr/lib64 usr/share etc/ssl etc/alternatives; do
  [ ! -d "/$base" ] || { mkdir -p "$root/$base"; mount --bind -o ro "/$base" "$root/$base"; }
done
mount --rbind /dev "$root/dev"
mount --rbind /proc "$root/proc"
mount -t tmpfs tmpfs "$root/tmp"
while [ "$1" != -- ]; do mkdir -p "$root$1"; mount --bind "$2" "$root$1"; shift 2; done
shift
mount -o remount,bind,ro "$root"
exec chroot --userspec="$user" --groups= "$root" env -i -C "$workdir" PATH=/usr/local/bin:/usr/bin "$@"`;

/**
 * Builds the image's root file system by following the Dockerfile, without a container engine. The host's programs and
 * libraries stand in for the Debian base, and its Node.js for the one from the first stage.
 * @throws Error if a step fails or uses an unsupported instruction
 */
export async function buildImage(): Promise<ContainerImage> {
  await using startup = new AsyncDisposableStack();
  const dir = startup.use(await tempDir('image')).path;
  const root = path.join(dir, 'root');
  await writeBase(root);
  const settings = new Map<string, string>();
  const dockerfile = await readFile(path.join(checkout, 'Dockerfile'), 'utf8');
  for (const [line, name = '', rest = ''] of dockerfile.matchAll(/^([A-Z]+) (.*)$/gmu)) {
    if (['FROM', 'WORKDIR', 'USER', 'CMD'].includes(name)) settings.set(name, rest);
    else await runStep(line, path.join(dir, 'stage'), root);
  }
  const resources = startup.move();
  const workdir = settings.get('WORKDIR') ?? '/';
  return {
    root,
    workdir,
    container({ command = JSON.parse(settings.get('CMD') ?? ''), user, env = {}, mounts = {} } = {}) {
      const chrootArgs = [root, user ?? settings.get('USER') ?? '0:0', workdir];
      const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
      const unshareArgs = [
        '--mount',
        'sh',
        '-ec',
        CHROOT_SCRIPT,
        'sh',
        ...chrootArgs,
        ...Object.entries(mounts).flat(),
      ];
      return { command: 'unshare', args: [...unshareArgs, '--', ...variables, ...command] };
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

async function writeBase(root: string): Promise<void> {
  for (const name of ['etc', 'dev', 'proc', 'tmp', 'opt'])
    await mkdir(path.join(root, name), { recursive: true });
  await chmod(root, 0o755);
  for (const name of ['bin', 'sbin', 'lib', 'lib64']) await symlink(`usr/${name}`, path.join(root, name));
  const etc = { passwd: 'root:x:0:0::/:/bin/sh\n', group: 'root:x:0:\n', hosts: '127.0.0.1 localhost\n' };
  for (const [name, text] of Object.entries(etc)) await writeFile(path.join(root, 'etc', name), text);
}

async function runStep(line: string, stage: string, root: string): Promise<unknown> {
  const args = line.split(' ').slice(2);
  const toStagePath = (arg: string) =>
    arg.startsWith('/checkout') ? arg.replace('/checkout', checkout) : arg.replace(/^\//u, `${stage}/`);
  if (line === 'COPY . /checkout' || line.startsWith('RUN apt-get ') || line.endsWith('/kubectl')) return;
  if (line.startsWith('RUN node ')) return await run(process.execPath, args.map(toStagePath));
  if (line.startsWith('RUN useradd ')) return await run('useradd', ['--prefix', root, ...args]);
  if (!line.startsWith('COPY --from=')) throw new Error(`the tests cannot run this step: ${line}`);
  const [from = '', to = ''] = args;
  if (from === '/usr/local/bin/node') return await cp(process.execPath, root + to);
  return await run('mv', [toStagePath(from), root + to]);
}
