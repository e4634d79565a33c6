// Compares a host with the requirements of the parts that it will run.

import { compareVersions } from '@colonnade/contracts/versions';
import { getImage, type HostFacts, type Installation, listPartsOnHost } from '../installation.ts';
import { describeUnboundedKernelCheck, UNBOUNDED_KERNEL_CHECK } from '../mongodb-kernels.ts';
import { isService, MIN_CLUSTER_NATS_VERSION, SERVER_PROGRAMS } from '../parts.ts';
import {
  getPinnedVersion,
  getProgramFolder,
  type PinnedProgram,
  SHIPPED_PROGRAMS,
  SHIPPED_PROGRAMS_ROOT,
  toArchitecture,
} from '../shipped/pins.ts';
import { isVersionAtLeast } from '../text.ts';
import { buildInstallCommands } from './install-commands.ts';
import { inspectInstalledImages } from './installed-images.ts';
import { adviseOnFirewall, findOccupiedPorts } from './ports.ts';
import { extractDottedNumber, type HostSurvey, surveyHost } from './survey.ts';

/** Without `minVersion`, any version will do. */
type Requirement = { program: string; minVersion?: string };

/** `problems` stop the command, `advice` says how to fix them, and `notes` are printed either way. */
export type HostRequirementsReport = {
  problems: string[];
  advice: string[];
  notes: string[];
  facts: HostFacts;
};

/** Some distributions' Valkey packages have no `redis-server`. */
const VALKEY: Requirement = { program: 'valkey-server', minVersion: SERVER_PROGRAMS.redis.minVersion };

/** Hosts that run containers work without these, but get no jobs. */
const JOB_REQUIREMENTS: readonly Requirement[] = [
  { program: 'systemctl', minVersion: '247' },
  { program: 'tar' },
];

/** Surveys a host, prints the notes, and records the results in `site.facts`. */
export async function inspectHost(site: Installation, host: string): Promise<HostRequirementsReport> {
  const programs = [...listRequirements(site, host), ...JOB_REQUIREMENTS].map(({ program }) => program);
  if (programs.includes(SERVER_PROGRAMS.redis.program)) programs.push(VALKEY.program);
  const report = evaluateHost(site, host, await surveyHost(site, host, programs));
  site.facts.set(host, { ...report.facts, ...(await inspectInstalledImages(site, host)) });
  for (const note of report.notes) site.print(note);
  return report;
}

export function evaluateHost(site: Installation, host: string, survey: HostSurvey): HostRequirementsReport {
  const isMet = ({ program, minVersion }: Requirement) => {
    const versionOutput = survey.programs[program];
    return (
      Boolean(versionOutput) &&
      (minVersion === undefined || isVersionAtLeast(extractDottedNumber(versionOutput) ?? '', minVersion))
    );
  };
  const redis = [SERVER_PROGRAMS.redis, VALKEY].find(isMet) ?? SERVER_PROGRAMS.redis;
  const required = listRequirements(site, host).map((requirement) =>
    requirement === SERVER_PROGRAMS.redis ? redis : requirement,
  );
  const unmet = required.filter((requirement) => !isMet(requirement));
  const shipped = chooseShippedPrograms(survey, required, unmet);
  const missing = unmet.filter(({ program }) => !shipped.some(({ name }) => name === program));
  const installsNode = shipped.some(({ name, isUnpacked }) => name === 'node' && !isUnpacked);
  if (installsNode && !survey.hasLibatomic) missing.push({ program: 'libatomic' });
  const problems = missing.map(({ program, minVersion }) =>
    minVersion === undefined
      ? `${host} needs ${program}`
      : `${host} needs ${program} ${minVersion} or later, ${describeVersion(survey.programs[program])}`,
  );
  return {
    problems: [...problems, ...findOccupiedPorts(site, host, survey)],
    advice: adviseOnPrograms(host, survey, missing),
    notes: [
      ...shipped.flatMap((pin) => listKeptProgramNotes(host, pin)),
      ...listKernelWarnings(site, host, survey),
      ...adviseOnFirewall(site, host, survey),
    ],
    facts: {
      redisProgram: redis.program,
      redisVersion: survey.programs[redis.program] ?? '',
      addresses: survey.addresses,
      canRunJobs: survey.runsSystemd && JOB_REQUIREMENTS.every(isMet),
      shipped,
    },
  };
}

function describeVersion(output = ''): string {
  if (output === '') return 'which is not installed';
  const version = extractDottedNumber(output);
  return version === undefined ? `and its version is unknown ("${output}")` : `and has ${version}`;
}

function listRequirements(site: Installation, host: string): Requirement[] {
  if (site.config.image) return [{ program: 'docker compose', minVersion: '2' }];
  const parts = listPartsOnHost(site, host);
  const servers = parts.flatMap((part) => {
    if (isService(part) || part === 'sentinel' || part === 'exchange') return [];
    if (part !== 'nats') return SERVER_PROGRAMS[part];
    const usual = site.isCluster ? MIN_CLUSTER_NATS_VERSION : SERVER_PROGRAMS.nats.minVersion;
    const { minNatsVersion = usual } = site;
    return {
      ...SERVER_PROGRAMS.nats,
      minVersion: isVersionAtLeast(usual, minNatsVersion) ? usual : minNatsVersion,
    };
  });
  // The backup's drill starts a server of its own.
  if (parts.includes('audit-sink') && !parts.includes('nats')) servers.push(SERVER_PROGRAMS.nats);
  const hasTpm = site.config.root_key?.tpm && parts.includes('crypto-kms');
  return [
    { program: 'systemctl', minVersion: hasTpm ? '250' : '247' },
    { program: 'node', minVersion: '26' },
    ...servers,
    ...['tar', 'gzip', 'flock'].map((program) => ({ program })),
  ];
}

/**
 * A host keeps its own program if that is new enough. Once it has one of ours, it stays with ours, so that a program
 * installed later never restarts or downgrades a part.
 */
function chooseShippedPrograms(
  { system, runtimes }: HostSurvey,
  required: readonly Requirement[],
  unmet: readonly Requirement[],
): NonNullable<HostFacts['shipped']> {
  const arch = toArchitecture(system.machine);
  if (arch === undefined) return [];
  return SHIPPED_PROGRAMS.flatMap((name) => {
    const hasShippedCopy = runtimes.some((folder) => folder.startsWith(`${name}-`));
    if (!(hasShippedCopy ? required : unmet).some(({ program }) => program === name)) return [];
    // Node.js stores no data, so it always follows the release.
    const keptVersion = name === 'node' ? undefined : findNewerCopy(runtimes, { name, arch });
    if (keptVersion !== undefined) return { name, arch, keptVersion, isUnpacked: true };
    return { name, arch, isUnpacked: runtimes.includes(getProgramFolder({ name, arch })) };
  });
}

function findNewerCopy(folders: readonly string[], pin: PinnedProgram): string | undefined {
  return folders
    .flatMap((folder) => new RegExp(`^${pin.name}-([\\d.]+)$`, 'u').exec(folder)?.[1] ?? [])
    .sort(compareVersions)
    .findLast((version) => !isVersionAtLeast(getPinnedVersion(pin), version));
}

function listKeptProgramNotes(host: string, pin: PinnedProgram): string[] {
  if (pin.keptVersion === undefined) return [];
  return [
    `${host}: ${pin.name} stays at ${pin.keptVersion}, which is newer than this release's ${getPinnedVersion(pin)}. To downgrade it, delete ${SHIPPED_PROGRAMS_ROOT}/${getProgramFolder(pin)} and apply right away`,
  ];
}

function adviseOnPrograms(
  host: string,
  { system, kernel }: HostSurvey,
  missing: readonly Requirement[],
): string[] {
  const programs = missing.map(({ program }) => program);
  // The commands install MongoDB 8.
  const incompatible = programs.filter(
    (program) => program === 'mongod' && isKernelIncompatibleWithMongodb('v8', kernel),
  );
  const { commands, unknown } = buildInstallCommands(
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

/** Distributions patch kernels without changing the version number, so this is only a warning. */
function listKernelWarnings(site: Installation, host: string, { programs, kernel }: HostSurvey): string[] {
  if (!listPartsOnHost(site, host).includes('mongodb')) return [];
  const mongodb = String(site.config.image ? getImage(site, 'mongodb') : programs.mongod);
  const patchWarnings =
    UNBOUNDED_KERNEL_CHECK.test(mongodb) && isVersionAtLeast(extractDottedNumber(kernel) ?? '', '6.19')
      ? [`warning: ${describeUnboundedKernelCheck(host, kernel)}`]
      : [];
  if (!isKernelIncompatibleWithMongodb(mongodb, kernel)) return patchWarnings;
  const fix = site.config.image
    ? 'add "images: {mongodb: mongo:7.0}" to a new installation'
    : 'give a new installation MongoDB 7.0';
  return [
    `warning: MongoDB 8 does not start on kernels 6.19 to 7.0.13 unless it recognizes the distribution's fix, and ${host} has ${kernel}. Use another kernel, or ${fix}`,
    ...patchWarnings,
  ];
}

/** @param mongodb what `mongod --version` prints, or the name of an image */
export function isKernelIncompatibleWithMongodb(mongodb: string, kernel: string): boolean {
  const version = extractDottedNumber(kernel) ?? '';
  return (
    /[v:]8(?:\.|$)/u.test(mongodb) &&
    isVersionAtLeast(version, '6.19') &&
    !isVersionAtLeast(version, '7.0.14')
  );
}
