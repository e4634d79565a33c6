import { isOnPath, runCommand } from './tools.ts';

/** One release of a distribution, and the address at which apt finds it. */
export type AptMirror = {
  distribution: keyof typeof DISTRIBUTIONS;
  /** A name such as `bookworm`. */
  release: string;
  components: readonly string[];
  url: string;
};

const DISTRIBUTIONS = {
  debian: {
    releases: ['bullseye', 'bookworm', 'trixie', 'forky', 'sid', 'stable', 'testing', 'unstable'],
    components: ['main'],
  },
  ubuntu: { releases: ['focal', 'jammy', 'noble', 'resolute'], components: ['main', 'universe'] },
};

/** Finds the distribution's mirror in apt's sources, which also works on derivatives such as Linux Mint. */
export async function findAptMirror(env: NodeJS.ProcessEnv): Promise<AptMirror | undefined> {
  if (!isOnPath('apt-get', env)) return undefined;
  const query = ['indextargets', '--no-release-info', '--format', '$(RELEASE) $(COMPONENT) $(REPO_URI)'];
  const [result] = await Promise.allSettled([runCommand('apt-get', query, { env })]);
  // Broken sources must not rule out the other installers. An install with apt reports them.
  return result.status === 'fulfilled' ? pickAptMirror(result.value.split('\n')) : undefined;
}

/** @param sources lines of the form "RELEASE COMPONENT URL" */
export function pickAptMirror(sources: readonly string[]): AptMirror | undefined {
  const mirrors = sources.flatMap((line): AptMirror[] => {
    const [release = '', component, url = ''] = line.split(' ');
    const distribution = DISTRIBUTIONS.ubuntu.releases.includes(release) ? 'ubuntu' : 'debian';
    const { releases, components } = DISTRIBUTIONS[distribution];
    return component === 'main' && releases.includes(release)
      ? [{ distribution, release, components, url }]
      : [];
  });
  // Vendors' repositories use the same release names, but have no separate updates.
  return (
    mirrors.find(({ release, url }) => sources.includes(`${release}-updates main ${url}`)) ??
    mirrors.find(({ release }) => release !== 'stable')
  );
}

/** Returns the lines of a sources.list that trusts only the distribution's own keys. */
export function formatAptSourcesList({ distribution, release, components, url }: AptMirror): string {
  const keyring = `/usr/share/keyrings/${distribution}-archive-keyring.gpg`;
  // Debian folds its fixes into the release itself, while Ubuntu never changes one.
  const suites = distribution === 'ubuntu' ? [release, `${release}-updates`] : [release];
  return suites
    .map((suite) => `deb [signed-by=${keyring}] ${url} ${suite} ${components.join(' ')}\n`)
    .join('');
}

export function formatDistributionRelease({ distribution, release }: AptMirror): string {
  return `${distribution === 'debian' ? 'Debian' : 'Ubuntu'} ${release}`;
}
