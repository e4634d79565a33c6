// Fits MongoDB to its pod and node, which `deploy files` cannot see.
import { getImage, type Installation } from '../../installation.ts';
import { describeUnboundedKernelCheck, UNBOUNDED_KERNEL_CHECK } from '../../mongodb-kernels.ts';

/**
 * MongoDB sizes its cache to a memory limit. Without one, it would take half of the node's memory. In cgroup v1, a
 * 19-digit number means that there is no limit.
 */
const SIZE_CACHE_SCRIPT = `hundredths=$((\${MEMORY_REQUEST_MIB:-1024} * 50 / 1024))
[ "$hundredths" -ge 25 ] || hundredths=25
gib=$(printf %d.%02d $((hundredths / 100)) $((hundredths % 100)))
grep -qsxE '[0-9]{1,18}' /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes ||
  set -- "$@" --wiredTigerCacheSizeGB "$gib"
`;

const KERNEL_WARNING_SCRIPT = `if uname -r | grep -qE '^(6[.]19|7[.]0[.]([0-9]|1[0-3]))([^0-9]|$)'; then
  echo "MongoDB 8 does not start on kernels 6.19 to 7.0.13 unless it recognizes the distribution's fix, and this node has $(uname -r). Use other nodes or, in a new installation, set images: {mongodb: 'mongo:7.0'} in colonnade.yaml." >&2
fi
`;

/** A floating tag doesn't name the patch, so the script asks mongod. */
function buildPatchWarningScript(image: string): string {
  const versionTest = UNBOUNDED_KERNEL_CHECK.test(image)
    ? ''
    : ` && mongod --version | grep -qE '${UNBOUNDED_KERNEL_CHECK.source}'`;
  return `if uname -r | grep -qE '^(6[.]19|[7-9][.]|[1-9][0-9])'${versionTest}; then
  echo "${describeUnboundedKernelCheck('this node', '$(uname -r)')}." >&2
fi
`;
}

/** The lines of `start` that come just before mongod, whose options are in `$@`. */
export function buildTuningScript(site: Installation): string {
  const image = String(getImage(site, 'mongodb'));
  const isVersion8 = /:8\b[^/]*$/u.test(image);
  // An installation from before `size` existed may need its large cache, and would stall with a smaller one.
  return `${isVersion8 ? KERNEL_WARNING_SCRIPT + buildPatchWarningScript(image) : ''}${site.config.size ? SIZE_CACHE_SCRIPT : ''}`;
}
