// The commands that install the servers on each supported distribution. `deploy` prints them, but never runs them.

/** `id` and `version` are ID and VERSION_ID in os-release, and `machine` is the output of `uname -m`. */
export type HostSystem = { id: string; version: string; machine: string };

type Distribution = {
  matches(system: HostSystem): boolean;
  install(packages: readonly string[]): string;
  /** Maps each program to a package that is new enough. */
  packages: Readonly<Record<string, string>>;
  /** Commands that must run before a program's package can be installed. Undefined if there is no such package. */
  prepare(program: string, system: HostSystem): string[] | undefined;
};

const MONGODB_KEY = 'https://pgp.mongodb.com/server-8.0.asc';
const MONGODB_REPOSITORIES = 'https://repo.mongodb.org';
const COMMON_PACKAGES = {
  haproxy: 'haproxy',
  mongod: 'mongodb-org-server',
  tar: 'tar',
  gzip: 'gzip',
  flock: 'util-linux',
};
const APT_PACKAGES = { ...COMMON_PACKAGES, 'redis-server': 'redis-server', libatomic: 'libatomic1' };

const buildAptInstallCommand = (packages: readonly string[]) =>
  `apt-get update && apt-get install -y ${packages.join(' ')}`;

function buildAptMongodbSetup(source: string): string[] {
  const keyring = '/usr/share/keyrings/mongodb-8.0.asc';
  return [
    buildAptInstallCommand(['ca-certificates', 'curl']),
    `curl -fsSL -o ${keyring} ${MONGODB_KEY}`,
    `echo 'deb [signed-by=${keyring}] ${MONGODB_REPOSITORIES}/apt/${source}' >/etc/apt/sources.list.d/mongodb-8.0.list`,
  ];
}

const RHEL_9: Distribution = {
  matches: ({ id, version }) =>
    ['rhel', 'rocky', 'almalinux', 'centos', 'ol'].includes(id) && version.split('.')[0] === '9',
  install: (packages) => `dnf install -y ${packages.join(' ')}`,
  packages: { ...COMMON_PACKAGES, 'redis-server': 'valkey', libatomic: 'libatomic' },
  prepare(program, { machine }) {
    if (program !== 'mongod') return [];
    const url = `${MONGODB_REPOSITORIES}/yum/redhat/9/mongodb-org/8.0/${machine}/`;
    return [
      `printf '%s\\n' '[mongodb-8.0]' name=MongoDB baseurl=${url} gpgcheck=1 gpgkey=${MONGODB_KEY} >/etc/yum.repos.d/mongodb-8.0.repo`,
    ];
  },
};

const DISTRIBUTIONS: readonly Distribution[] = [
  {
    matches: ({ id, version }) => id === 'debian' && Number(version) >= 12,
    install: buildAptInstallCommand,
    packages: APT_PACKAGES,
    prepare(program, { version, machine }) {
      if (program !== 'mongod') return [];
      const isPublished = version === '12' && machine === 'x86_64';
      return isPublished ? buildAptMongodbSetup('debian bookworm/mongodb-org/8.0 main') : undefined;
    },
  },
  {
    matches: ({ id, version }) => id === 'ubuntu' && Number(version) >= 24,
    install: buildAptInstallCommand,
    packages: APT_PACKAGES,
    prepare(program, { version }) {
      if (program !== 'mongod') return [];
      return version === '24.04'
        ? buildAptMongodbSetup('ubuntu noble/mongodb-org/8.0 multiverse')
        : undefined;
    },
  },
  {
    ...RHEL_9,
    // Valkey came with 9.7. Before that, the default stream has Redis 6.
    matches: (system) => RHEL_9.matches(system) && /^9\.[0-6]$/u.test(system.version),
    packages: { ...RHEL_9.packages, 'redis-server': 'redis' },
    prepare: (program, system) =>
      program === 'redis-server' ? ['dnf module enable -y redis:7'] : RHEL_9.prepare(program, system),
  },
  RHEL_9,
];

/** Returns the commands that install these programs, and the programs for which no command is known. */
export function buildInstallCommands(
  system: HostSystem,
  programs: readonly string[],
): { commands: string[]; unknown: string[] } {
  const distribution = DISTRIBUTIONS.find((candidate) => candidate.matches(system));
  const installable = programs.flatMap((program) => {
    const name = distribution?.packages[program];
    const steps = distribution?.prepare(program, system);
    return name === undefined || steps === undefined ? [] : { program, name, steps };
  });
  const unknown = programs.filter((program) => !installable.some((entry) => entry.program === program));
  if (distribution === undefined || installable.length === 0) return { commands: [], unknown };
  const install = distribution.install(installable.map(({ name }) => name));
  return { commands: [...installable.flatMap(({ steps }) => steps), install], unknown };
}
