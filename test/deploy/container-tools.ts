import { existsSync } from 'node:fs';
import path from 'node:path';
import { getToolsCacheDir, installOnce, unpackDebianPackages } from '@colonnade/embedded/servers';

const PACKAGES = ['debootstrap', 'podman', 'conmon', 'runc', 'docker.io', 'containerd', 'tini'];

/** Returns the reason that the container tools cannot be installed here, or false if they can. */
export function skipWithoutContainerTools(): false | string {
  const isDebian = existsSync('/usr/share/keyrings/debian-archive-keyring.gpg');
  return (
    !isDebian && 'the container tools and base images come from Debian, so this test needs a Debian machine'
  );
}

/**
 * Unpacks debootstrap, Podman and Docker into the tools cache, once. They are not installed, because that would start
 * their daemons on this machine.
 * @returns the folder, with the packages' files in `root` and a wrapper for Podman in `bin`
 */
export async function unpackContainerTools(): Promise<string> {
  const dir = path.join(getToolsCacheDir(process.env), `container-tools-debian-${process.arch}`);
  await installOnce(dir, async (partialDir) => {
    console.error(`colonnade: ${PACKAGES.join(', ')} from Debian ...`);
    await unpackDebianPackages('podman', PACKAGES, partialDir, process.env);
  });
  return dir;
}
