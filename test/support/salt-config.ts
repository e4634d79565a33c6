import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { SaltOptions } from './salt.ts';

const guardDir = path.join(import.meta.dirname, '..', '..', 'infra', 'salt', 'colonnade_salt', 'file_roots');

export type SaltConfig = {
  options: SaltOptions;
  /** The folder that contains all files of the master and the minion. */
  dir: string;
  config: string;
  /** The master's publish and return ports. */
  ports: readonly [number, number];
};

/** Writes the configuration, secret files, states and pillars for one master and its minion. */
export async function writeSaltConfig({ options, dir, config, ports }: SaltConfig): Promise<void> {
  const [publishPort, returnPort] = ports;
  const secretFile = (name: string) => path.join(dir, 'secrets', name);
  for (const [name, text] of Object.entries(options.secrets))
    await writePrivate(secretFile(name), `${text}\n`);
  const common = {
    user: 'root',
    enable_gpu_grains: false,
    enable_fqdns_grains: false,
    log_level_logfile: 'info',
    ipc_mode: 'ipc',
  };
  await writeJson(path.join(config, 'master'), {
    ...common,
    ...buildPathSettings(dir, 'master'),
    interface: '127.0.0.1',
    publish_port: publishPort,
    ret_port: returnPort,
    auto_accept: true,
    worker_threads: 3,
    file_roots: { base: [path.join(dir, 'states'), guardDir, ...(options.fileRoots ?? [])] },
    pillar_roots: { base: [path.join(dir, 'pillars')] },
    extension_modules: path.join(dir, 'extmods'),
    ...(options.install === 'folder' ? { module_dirs: [path.join(dir, 'colonnade_salt')] } : {}),
    // A busy machine can take longer than the default budget.
    ext_pillar: [{ colonnade: { budget_ms: 10_000, ...options.colonnade(secretFile) } }],
    ...options.masterOptions,
  });
  const writeMinion = (id: string, role: string, file: string) =>
    writeJson(file, {
      ...common,
      ...buildPathSettings(dir, role),
      id,
      master: '127.0.0.1',
      master_port: returnPort,
      publish_port: publishPort,
      mine_enabled: false,
      acceptance_wait_time: 1,
      random_reauth_delay: 1,
      recon_default: 200,
      recon_max: 1000,
    });
  await writeMinion(options.minion, 'minion', path.join(config, 'minion'));
  if (options.otherMinion !== undefined) {
    await writeMinion(options.otherMinion, 'other', path.join(config, 'other', 'minion'));
  }
  for (const [kind, files] of Object.entries({ states: options.states, pillars: options.pillars ?? {} })) {
    await mkdir(path.join(dir, kind), { recursive: true });
    for (const [name, text] of Object.entries(files)) {
      const file = path.join(dir, kind, name);
      await mkdir(path.dirname(file), { recursive: true });
      await writeFile(file, text);
    }
  }
}

/** Keep these paths short, because they contain Unix sockets. */
function buildPathSettings(dir: string, role: string) {
  return {
    // Salt prepends `root_dir` to every path that does not already start with it.
    root_dir: dir,
    pki_dir: path.join(dir, role, 'pki'),
    cachedir: path.join(dir, role, 'cache'),
    sock_dir: path.join(dir, role, 's'),
    pidfile: path.join(dir, role, 'pid'),
    log_file: path.join(dir, role, 'log'),
  };
}

/** JSON is valid YAML, so Salt can read it. */
async function writeJson(file: string, value: unknown): Promise<void> {
  await writePrivate(file, JSON.stringify(value, undefined, 2));
}

async function writePrivate(file: string, text: string): Promise<void> {
  await mkdir(path.dirname(file), { recursive: true });
  await writeFile(file, text, { mode: 0o600 });
}
