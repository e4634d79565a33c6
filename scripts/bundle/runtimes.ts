// Adds the archives with Node.js and nats-server to a release.
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import manifest from '../../package.json' with { type: 'json' };
import { hashFile } from '../../packages/deploy/src/hash-file.ts';
import { packShippedPrograms } from '../../packages/deploy/src/shipped/build.ts';
import {
  ARCHITECTURES,
  getNodePackage,
  getPinnedVersion,
  getRuntimeArchiveName,
  type PinnedProgram,
  SHIPPED_PROGRAMS,
} from '../../packages/deploy/src/shipped/pins.ts';
import { NATS_MODULE } from '../../packages/embedded/src/servers/index.ts';

/**
 * Writes an archive for each architecture next to a bill of materials, and lists it there.
 * @returns the names of the archives
 */
export async function writeRuntimes(sbomFile: string): Promise<string[]> {
  const sbom = JSON.parse(readFileSync(sbomFile, 'utf8'));
  for (const arch of ARCHITECTURES) {
    const name = getRuntimeArchiveName(manifest.version, arch);
    const archive = path.join(path.dirname(sbomFile), name);
    const pins = SHIPPED_PROGRAMS.map((program) => ({ name: program, arch }));
    await packShippedPrograms(archive, pins, console.error);
    const hashes = [{ alg: 'SHA-256', content: await hashFile(archive) }];
    sbom.components.push({ type: 'file', 'bom-ref': name, name, hashes, components: pins.map(toComponent) });
  }
  writeFileSync(sbomFile, `${JSON.stringify(sbom, undefined, 2)}\n`);
  return ARCHITECTURES.map((arch) => getRuntimeArchiveName(manifest.version, arch));
}

function toComponent(pin: PinnedProgram) {
  const version = getPinnedVersion(pin);
  const isNode = pin.name === 'node';
  const purl = isNode
    ? `pkg:npm/${getNodePackage(pin.arch).name}@${version}`
    : `pkg:golang/${NATS_MODULE.path}@v${version}`;
  const expression = isNode ? 'MIT' : 'Apache-2.0';
  return { type: 'application', name: pin.name, version, purl, licenses: [{ expression }] };
}
