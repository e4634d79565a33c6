// A Salt master that runs as `nobody`, lacks the redis package, and keeps everything under a temporary root_dir.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { chmod, lstat, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { promisify } from 'node:util';
import { findFreePort } from '@colonnade/test-support/free-port';
import { ensureVenv, readRequirements } from '@colonnade/test-support/python';
import { runProgram, type SaltVersion } from '@colonnade/test-support/salt';
import { tempDir } from '@colonnade/test-support/temp';

export type MasterRoot = Awaited<ReturnType<typeof createMasterRoot>>;

/** The tools cache is usually in a home folder that `nobody` can't enter, so the master gets its own copy of Salt. */
const COPY_SALT = `
copy() { cp -al "$1" "$2" 2>/dev/null || { rm -rf "$2"; cp -a "$1" "$2"; }; }
python=$(readlink -f "$1/bin/python")
case $python in /usr/*) ;; *) copy "\${python%/bin/*}" python; python=$PWD/python/bin/\${python##*/} ;; esac
"$python" -m venv --without-pip venv
rm -r venv/lib; copy "$1/lib" venv/lib
for name in salt salt-master salt-minion salt-run; do
  sed "1s|.*|#!$PWD/venv/bin/python|" "$1/bin/$name" >venv/bin/$name
done
printf '#!/bin/sh\\nexit 3\\n' >venv/bin/systemctl
chmod +x venv/bin/s*
mkdir -p var/cache/salt/master/proc var/log/salt var/run var/pki/minions; chown -R nobody var
"$1/bin/python" -m pip download --quiet --disable-pip-version-check --dest wheels redis==8.2.1`;

const COMPILE_PILLAR = `import json, os, sys, salt.config, salt.pillar, salt.utils.verify
opts = salt.config.master_config(os.environ["SALT_CONFIG_DIR"] + "/master")
os.chdir("/")
assert salt.utils.verify.check_user(opts["user"])
print(json.dumps(salt.pillar.Pillar(opts, json.loads(sys.argv[2]), sys.argv[1], "base").compile_pillar()))`;

/** @param commandPrefix the words with which `run` reaches the master's machine, unless that is this one */
export async function createMasterRoot(version: SaltVersion = '3008', commandPrefix: readonly string[] = []) {
  await using startup = new AsyncDisposableStack();
  const dir = startup.use(await tempDir('join')).path;
  await chmod(dir, 0o755);
  const resolvePath = (name: string) => path.join(dir, name);
  const shell = (script: string, ...args: string[]) =>
    promisify(execFile)('sh', ['-ec', script, 'sh', ...args], { cwd: dir });
  const pins = await readRequirements(path.join(import.meta.dirname, '..', `requirements-${version}.txt`));
  await shell(COPY_SALT, path.join(await ensureVenv(`salt-${version}`, pins), '..', '..'));
  const wheels = (await readdir(resolvePath('wheels'))).map((name) => `--wheel=${dir}/wheels/${name}`);
  const env = {
    PATH: `${dir}/venv/bin:/usr/sbin:/usr/bin:/sbin:/bin`,
    SALT_CONFIG_DIR: resolvePath('etc/salt'),
    PIP_NO_INDEX: '1',
    PYTHONWARNINGS: 'ignore',
    LANG: 'C.UTF-8',
  };
  const run = (program: string, ...args: string[]) =>
    runProgram('env', [...commandPrefix, program, ...args], env);
  /** Replaces ROOT with the root folder. */
  const write = async (name: string, text: string) => {
    await mkdir(path.dirname(resolvePath(name)), { recursive: true });
    await writeFile(resolvePath(name), text.replaceAll('ROOT', dir));
  };
  const ports = { publish: await findFreePort(), return: await findFreePort() };
  const baseConfig = `id: master
user: nobody
root_dir: ROOT
pki_dir: ROOT/var/pki
sock_dir: ROOT/var/s
interface: 127.0.0.1
publish_port: ${ports.publish}
ret_port: ${ports.return}
auto_accept: True
worker_threads: 3
enable_fqdns_grains: False
file_roots: {base: [ROOT/srv/salt]}
pillar_roots: {base: [ROOT/srv/pillar]}
`;
  await write('etc/salt/master', baseConfig);
  const resources = startup.move();
  return {
    env,
    ports,
    baseConfig,
    wheels,
    resolvePath,
    shell,
    run,
    write,
    read: (name: string) => readFile(resolvePath(name), 'utf8'),
    snapshot: () => readSnapshot(dir),
    /** Runs an installer that must succeed, and returns its output. */
    async install(file: string, ...args: string[]): Promise<string> {
      const hasRedis = await lstat(resolvePath('opt/colonnade_salt/vendor')).catch(() => false);
      const { code, text } = await run('sh', file, '--yes', ...(hasRedis ? [] : wheels), ...args);
      assert.equal(code, 0, text);
      return text;
    },
    /** Runs an installer that must fail with this message, and change nothing. */
    async assertRefused(message: RegExp, file: string, ...args: string[]): Promise<void> {
      const before = await readSnapshot(dir);
      const { code, text } = await run('sh', file, ...args);
      assert.match(text, message);
      assert.equal(code, 1);
      assert.deepEqual(await readSnapshot(dir), before);
    },
    /** Accepts a minion, and compiles its pillar as one of the master's workers would. */
    async compilePillar(minion: string, grains: object): Promise<unknown> {
      await write(`var/pki/minions/${minion}`, 'key');
      const allGrains = JSON.stringify({ id: minion, saltversion: version, ...grains });
      const { value, text } = await run('python', '-c', COMPILE_PILLAR, minion, allGrains);
      assert.doesNotMatch(text, /_errors|Traceback/u);
      return value;
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}

/** Lists the owner, mode and checksum of everything that an installer may touch. */
async function readSnapshot(cwd: string): Promise<string[]> {
  const script = `find etc $(ls -d opt 2>/dev/null) -printf '%p %u %m\\n' -type f -exec sha256sum {} +`;
  const { stdout } = await promisify(execFile)('sh', ['-c', script], { cwd });
  return stdout.split('\n').sort();
}
