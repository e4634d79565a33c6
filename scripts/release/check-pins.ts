import { globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { DAY_MS } from '../../packages/contracts/src/time.ts';
import { SERVER_PROGRAMS } from '../../packages/deploy/src/parts.ts';
import { NATS_MODULE } from '../../packages/embedded/src/servers/find-nats.ts';

type PinCheck = { date: string; source: string };

const MAX_AGE_DAYS = 60;
const PUBLIC_USE = "other projects' tags, not the official list";

/** When each pin was last compared with newer releases, and where. For Node.js, the release check asks npm. */
const PIN_CHECKS: Readonly<Record<string, PinCheck>> = {
  'mongo:8.0.38': { date: '2027-01-02', source: PUBLIC_USE },
  'redis:7.4.12': { date: '2027-01-02', source: PUBLIC_USE },
  'haproxy:3.2.26': { date: '2027-01-02', source: PUBLIC_USE },
  'registry.k8s.io/kubectl:v1.34.13': { date: '2027-01-04', source: PUBLIC_USE },
  // The image follows the version that we compile and test.
  'nats-server 2.15.4': { date: '2027-01-08', source: "the Go module's versions" },
  'nats:2.15.4-alpine': { date: '2027-01-08', source: "the Go module's versions" },
  // The export and the pillar cache depend on Salt's internals, which change even in patch releases.
  'salt==3006.30': { date: '2027-01-05', source: 'PyPI' },
  'salt==3007.17': { date: '2027-01-05', source: 'PyPI' },
  'salt==3008.7': { date: '2027-01-05', source: 'PyPI' },
};

const DOCKERFILE = readFileSync(new URL('../../Dockerfile', import.meta.url), 'utf8');
const SALT_REQUIREMENTS = globSync(path.join(import.meta.dirname, '../../test/salt/requirements-*.txt'));

const PINS = [
  ...(DOCKERFILE.match(/(?<=--from=)\S+:\S+/gu) ?? []),
  ...new Set(Object.values(SERVER_PROGRAMS).map(({ image }) => image)),
  `nats-server ${NATS_MODULE.version}`,
  ...SALT_REQUIREMENTS.flatMap((file) => readFileSync(file, 'utf8').match(/^salt==\S+/gmu) ?? []),
];

/** Returns a warning for each pinned program that nobody has checked lately. */
export function checkPinDates(nowMs: number, pins: readonly string[] = PINS, checks = PIN_CHECKS): string[] {
  const advice = 'Look for a newer patch, and record the date in scripts/release/check-pins.ts';
  return pins.flatMap((pin) => {
    const check = checks[pin];
    const days = Math.floor((nowMs - Date.parse(check?.date ?? '')) / DAY_MS);
    // A local date can be one day ahead of UTC.
    if (check === undefined || Number.isNaN(days) || days < -1)
      return `${pin} has no valid date for its last check. ${advice}`;
    return days < MAX_AGE_DAYS
      ? []
      : `${pin} was last checked ${days} days ago, against ${check.source}. ${advice}`;
  });
}
