// Copies the programs that the jobs need out of the images, because a host that runs containers has no others.
import { shellQuote } from '@colonnade/contracts/shell-quote';
import { listBackupHosts } from '../backup/hosts.ts';
import { buildInstallCliLauncherScript, CODE_ROOT } from '../hosts/release.ts';
import { runOnHost } from '../hosts/shell.ts';
import { filterReachable, getImageOnHost, hasHostJobs, type Installation } from '../installation.ts';
import { IMAGE_PROGRAMS_DIR, IMAGE_RELEASE_DIR } from '../shipped/path-export.ts';

/** @throws ColonnadeError `unavailable` */
export async function copyProgramsFromImages(site: Installation): Promise<void> {
  if (site.config.image === undefined || !hasHostJobs(site)) return;
  await Promise.all(
    filterReachable(site, site.hosts).map((host) => runOnHost(site, host, buildCopyScript(site, host))),
  );
}

function buildCopyScript(site: Installation, host: string): string {
  const ours = shellQuote(String(site.config.image));
  // The backup's drill starts a server of its own.
  const nats = listBackupHosts(site).includes(host)
    ? shellQuote(String(getImageOnHost(site, 'nats', host)))
    : '';
  const partial = `${IMAGE_PROGRAMS_DIR}.partial`;
  return `umask 022
run() { docker run --rm --network none --read-only --cap-drop ALL --log-driver none --entrypoint sh "$1" -c "$2"; }
list_images() { docker image inspect --format '{{.Id}}' ${ours} ${nats}; }
if [ ! -e ${IMAGE_PROGRAMS_DIR}/images ] || [ "$(cat ${IMAGE_PROGRAMS_DIR}/images)" != "$(list_images)" ]; then
rm -rf ${partial}; mkdir -p ${partial}/bin ${partial}/lib ${partial}/release; cd ${partial}
run ${ours} 'tar -cf - -C ${CODE_ROOT} .' | tar -xf - --no-same-owner -C release
run ${ours} 'cat "$(command -v node)"' >bin/node
PATH=$PATH:/usr/sbin:/sbin ldconfig -p | grep -qF libatomic.so.1 || run ${ours} 'cat /usr/lib/*/libatomic.so.1' >lib/libatomic.so.1
${nats && `run ${nats} 'cat "$(command -v nats-server)"' >bin/nats-server`}
chmod 755 bin/*; LD_LIBRARY_PATH=$PWD/lib bin/node --version; list_images >images
sync -f .; cd /; rm -rf ${IMAGE_PROGRAMS_DIR}; mv ${partial} ${IMAGE_PROGRAMS_DIR}
fi
${buildInstallCliLauncherScript(site, host, { folder: IMAGE_RELEASE_DIR })}`;
}
