// The versions of Node.js and nats-server that `deploy` installs on hosts that lack their own.
import { NATS_MODULE } from '@colonnade/embedded/servers';
// The bootstrap owns this list, because it runs before any workspace is installed.
import { NODE_PACKAGES, type NodePackage } from '../../../../scripts/bootstrap/node-packages.mjs';

export const SHIPPED_PROGRAMS = ['node', 'nats-server'] as const;
export const ARCHITECTURES = ['x64', 'arm64'] as const;
export const SHIPPED_PROGRAMS_ROOT = '/opt/colonnade/runtime';

export type ShippedProgramName = (typeof SHIPPED_PROGRAMS)[number];
export type Architecture = (typeof ARCHITECTURES)[number];
export type PinnedProgram = {
  name: ShippedProgramName;
  arch: Architecture;
  /** Overrides the pin on a host that already has a newer version. */
  keptVersion?: string;
};

const ARCHITECTURE_BY_MACHINE: Readonly<Record<string, Architecture>> = { x86_64: 'x64', aarch64: 'arm64' };

/** @param machine the output of `uname -m` */
export const toArchitecture = (machine: string): Architecture | undefined => ARCHITECTURE_BY_MACHINE[machine];

export const getNodePackage = (arch: Architecture): NodePackage =>
  NODE_PACKAGES[`linux-${arch}`] as NodePackage;

export const getPinnedVersion = ({ name, arch }: PinnedProgram): string =>
  name === 'node' ? getNodePackage(arch).version : NATS_MODULE.version;

/** The name of a program's folder, both in an archive and in `SHIPPED_PROGRAMS_ROOT`. */
export const getProgramFolder = (pin: PinnedProgram): string =>
  `${pin.name}-${pin.keptVersion ?? getPinnedVersion(pin)}`;

export const getRuntimeArchiveName = (version: string, arch: Architecture): string =>
  `colonnade-runtime-${version}-linux-${arch}.tar.gz`;
