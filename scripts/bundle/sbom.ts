import manifest from '../../package.json' with { type: 'json' };
import type { BundledPackage } from './packages.ts';

/**
 * Builds the CycloneDX bill of materials. It can't come from the lockfile, which also lists packages that aren't
 * bundled. It has no timestamp or serial number, because `deploy` restarts every service when any file in the package
 * changes.
 */
export function buildSbom(packages: readonly BundledPackage[]): string {
  const rootComponent = toComponent(manifest, 'application');
  const components = packages.map((pkg) => toComponent(pkg, 'library'));
  const sbom = {
    bomFormat: 'CycloneDX',
    specVersion: '1.6',
    version: 1,
    metadata: { component: rootComponent },
    components,
    dependencies: [
      { ref: rootComponent['bom-ref'], dependsOn: components.map((component) => component['bom-ref']) },
    ],
  };
  return `${JSON.stringify(sbom, undefined, 2)}\n`;
}

function toComponent(
  { name, version, license }: Omit<BundledPackage, 'folder'>,
  type: 'application' | 'library',
) {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${encodeURIComponent(version)}`;
  // In old packages, `license` is an object or missing.
  const licenses = typeof license === 'string' ? [{ expression: license }] : [];
  return { type, 'bom-ref': purl, name, version, purl, licenses };
}
