import { existsSync, readFileSync } from 'node:fs';
import { mkdir, readFile, rmdir, writeFile } from 'node:fs/promises';
import path from 'node:path';

const ROOT = '/sys/fs/cgroup';
const PERIOD_US = 10_000;
const IS_V2 = existsSync(path.join(ROOT, 'cgroup.controllers'));
const HIERARCHY = IS_V2 ? ROOT : path.join(ROOT, 'cpu');

/** A cgroup for one process. Disposing of it moves the process back and removes the cgroup. */
export type CpuQuota = AsyncDisposable & {
  /** @param cores for example, 0.1 allows 1 ms in every 10 ms */
  limitTo(cores: number): Promise<void>;
  /** Counts the periods in which the process has run, and those in which it used up its quota. */
  readPeriods(): { all: number; throttled: number };
};

/** @throws Error if not run as root, or if the `cpu` cgroup controller is missing */
export async function createCpuQuota(pid: number): Promise<CpuQuota> {
  await using setup = new AsyncDisposableStack();
  const membership = await readFile(`/proc/${pid}/cgroup`, 'utf8');
  const [, cgroupPath = '/'] =
    (IS_V2 ? /^0::(.*)$/mu : /^\d+:(?:\w+,)*cpu(?:,\w+)*:(.*)$/mu).exec(membership) ?? [];
  const originalCgroup = path.join(HIERARCHY, cgroupPath);
  // In cgroup v2, a cgroup that contains processes cannot delegate a controller to its children.
  const dir = path.join(IS_V2 ? ROOT : originalCgroup, `colonnade-bench-${pid}`);
  const moveTo = (cgroup: string) => writeFile(path.join(cgroup, 'cgroup.procs'), String(pid));
  await mkdir(dir).catch((cause: unknown) => {
    throw new Error(`cannot create the cgroup ${dir}; run this figure as root`, { cause });
  });
  setup.defer(() => rmdir(dir));
  await moveTo(dir);
  // If the process has exited, it has already left the cgroup.
  setup.defer(() => moveTo(originalCgroup).catch(() => {}));
  const resources = setup.move();
  return {
    async limitTo(cores) {
      const quotaUs = Math.round(cores * PERIOD_US);
      if (IS_V2) return writeFile(path.join(dir, 'cpu.max'), `${quotaUs} ${PERIOD_US}`);
      await writeFile(path.join(dir, 'cpu.cfs_period_us'), String(PERIOD_US));
      await writeFile(path.join(dir, 'cpu.cfs_quota_us'), String(quotaUs));
    },
    readPeriods() {
      const stat = readFileSync(path.join(dir, 'cpu.stat'), 'utf8');
      const count = (name: string) => Number(new RegExp(`^${name} (\\d+)$`, 'mu').exec(stat)?.[1]);
      return { all: count('nr_periods'), throttled: count('nr_throttled') };
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  };
}
