// Compares a host with the requirements of the parts that it will run.
import { type HostFacts, type Installation, imageOf, partsOn } from '../installation.ts';
import { isService, LEAST_CLUSTER_NATS, PROGRAMS } from '../parts.ts';
import { architectureOf, folderOf, SHIPPED } from '../shipped/pins.ts';
import { isAtLeast } from '../text.ts';
import { installCommandsOf } from './install-commands.ts';
import { adviseOnFirewall, findOccupiedPorts } from './ports.ts';
import { numberIn, type Survey, surveyHost } from './survey.ts';

/** Without `least`, any version will do. */
type Requirement = { program: string; least?: string };

/** `faults` stop the command, `advice` says how to fix them, and `notes` are printed either way. */
export type HostReport = { faults: string[]; advice: string[]; notes: string[]; facts: HostFacts };

/** Some distributions' Valkey packages have no `redis-server`. */
const VALKEY: Requirement = { program: 'valkey-server', least: PROGRAMS.redis.least };

/** Surveys a host, prints the notes, and records the results in `site.facts`. */
export async function inspectHost(site: Installation, host: string): Promise<HostReport> {
  const programs = listRequirements(site, host).map(({ program }) => program);
  if (programs.includes(PROGRAMS.redis.program)) programs.push(VALKEY.program);
  const report = judgeHost(site, host, await surveyHost(site, host, programs));
  site.facts.set(host, report.facts);
  for (const note of report.notes) site.say(note);
  return report;
}

export function judgeHost(site: Installation, host: string, survey: Survey): HostReport {
  const isMet = ({ program, least }: Requirement) => {
    const versionOutput = survey.programs[program];
    return Boolean(versionOutput) && (least === undefined || isAtLeast(numberIn(versionOutput) ?? '', least));
  };
  const redis = [PROGRAMS.redis, VALKEY].find(isMet) ?? PROGRAMS.redis;
  const required = listRequirements(site, host).map((requirement) =>
    requirement === PROGRAMS.redis ? redis : requirement,
  );
  const unmet = required.filter((requirement) => !isMet(requirement));
  const shipped = chooseShippedPrograms(survey, required, unmet);
  const missing = unmet.filter(({ program }) => !shipped.some(({ name }) => name === program));
  const shipsNode = shipped.some(({ name }) => name === 'node');
  const problems = missing.map(({ program, least }) =>
    least === undefined
      ? `${host} needs ${program}`
      : `${host} needs ${program} ${least} or later, ${describeVersion(survey.programs[program])}`,
  );
  return {
    faults: [...problems, ...findOccupiedPorts(site, host, survey)],
    advice: adviseOnPrograms(host, survey, missing),
    notes: [
      ...listKernelWarnings(site, host, survey),
      ...(shipsNode ? [] : listNodeWarnings(site, host, survey)),
      ...adviseOnFirewall(site, host, survey),
    ],
    facts: {
      redisProgram: redis.program,
      redisVersion: survey.programs[redis.program] ?? '',
      addresses: survey.addresses,
      shipped,
    },
  };
}

function describeVersion(output = ''): string {
  if (output === '') return 'which is not installed';
  const version = numberIn(output);
  return version === undefined ? `and its version is unknown ("${output}")` : `and has ${version}`;
}

function listRequirements(site: Installation, host: string): Requirement[] {
  if (site.description.image) return [{ program: 'docker compose', least: '2' }];
  const parts = partsOn(site, host);
  const servers = parts.flatMap((part) => {
    if (isService(part) || part === 'sentinel' || part === 'exchange') return [];
    return part === 'nats' && site.isCluster
      ? { ...PROGRAMS.nats, least: LEAST_CLUSTER_NATS }
      : PROGRAMS[part];
  });
  const hasTpm = site.description.root_key?.tpm && parts.includes('crypto-kms');
  return [
    { program: 'systemctl', least: hasTpm ? '250' : '247' },
    { program: 'node', least: '24' },
    ...servers,
    ...['tar', 'gzip', 'flock'].map((program) => ({ program })),
  ];
}

/**
 * A host keeps its own program if that is new enough. Once it has one of ours, it stays with ours, so that a program
 * installed later never restarts or downgrades a part.
 */
function chooseShippedPrograms(
  { system, runtimes }: Survey,
  required: readonly Requirement[],
  unmet: readonly Requirement[],
): NonNullable<HostFacts['shipped']> {
  const arch = architectureOf(system.machine);
  if (arch === undefined) return [];
  return SHIPPED.flatMap((name) => {
    const hasShippedCopy = runtimes.some((folder) => folder.startsWith(`${name}-`));
    if (!(hasShippedCopy ? required : unmet).some(({ program }) => program === name)) return [];
    return { name, arch, isUnpacked: runtimes.includes(folderOf({ name, arch })) };
  });
}

function adviseOnPrograms(
  host: string,
  { system, kernel }: Survey,
  missing: readonly Requirement[],
): string[] {
  const programs = missing.map(({ program }) => program);
  // The commands install MongoDB 8.
  const incompatible = programs.filter((program) => program === 'mongod' && refusesKernel('v8', kernel));
  const { commands, unknown } = installCommandsOf(
    system,
    programs.filter((program) => !incompatible.includes(program)),
  );
  const name = [system.id, system.version, system.machine].filter(Boolean).join(' ');
  const manualInstalls = [...unknown, ...incompatible.map(() => 'MongoDB 7.0')];
  return [
    ...(commands.length > 0 ? [`On ${host} (${name}), run as root:\n  ${commands.join('\n  ')}`] : []),
    ...(manualInstalls.length > 0
      ? [
          `On ${host} (${name}), install ${manualInstalls.join(', ')} by hand: see docs/operate/install.md#requirements`,
        ]
      : []),
    ...(programs.includes('mongod')
      ? [
          'To use a replica set that you already have, set "mongodb" in colonnade.yaml instead of installing mongod.',
        ]
      : []),
  ];
}

/** Everything else works on these versions, so this is only a warning. */
function listNodeWarnings(site: Installation, host: string, { programs }: Survey): string[] {
  const version = numberIn(programs.node) ?? '';
  if (!/^24\.[0-4]\./u.test(version) || !partsOn(site, host).includes('audit-sink')) return [];
  return [
    `warning: ${host} has Node.js ${version}, which ignores the proxy-url of an audit webhook. If you use one, install Node.js 24.5 or later`,
  ];
}

/** Distributions patch kernels without changing the version number, so this is only a warning. */
function listKernelWarnings(site: Installation, host: string, { programs, kernel }: Survey): string[] {
  const mongodb = site.description.image ? imageOf(site, 'mongodb') : programs.mongod;
  if (!partsOn(site, host).includes('mongodb') || !refusesKernel(String(mongodb), kernel)) return [];
  const fix = site.description.image
    ? 'add "images: {mongodb: mongo:7.0}" to a new installation'
    : 'give a new installation MongoDB 7.0';
  return [
    `warning: MongoDB 8 does not start on kernels 6.19 to 7.0.13 unless it recognizes the distribution's fix, and ${host} has ${kernel}. Use another kernel, or ${fix}`,
  ];
}

/** @param mongodb what `mongod --version` prints, or the name of an image */
export function refusesKernel(mongodb: string, kernel: string): boolean {
  const version = numberIn(kernel) ?? '';
  return /[v:]8(?:\.|$)/u.test(mongodb) && isAtLeast(version, '6.19') && !isAtLeast(version, '7.0.14');
}
