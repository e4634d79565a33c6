// Checks for `doctor` that every crypto-kms could get its protected root key if it restarted now.
import { collectVitals } from '@colonnade/bus';
import { explainRootKeyCheck, type Vitals } from '@colonnade/contracts';
import { TPM_DIR } from '../config/root-key.ts';
import type { DoctorFinding } from '../doctor-finding.ts';
import { runOnHost } from '../hosts/shell.ts';
import { filterReachable, type Installation, listHostsRunningPart } from '../installation.ts';
import { withNats } from '../servers/nats.ts';
import { getErrorMessage } from '../text.ts';

const VITALS_WAIT_MS = 3000;
const REBIND_COMMAND = '"colonnade deploy apply --recovery-key FILE"';
/** tpm.sh binds a key to this PCR by default, because nothing changes it. */
const UNUSED_PCR = '22';

/** Never runs `unwrap` itself, because only crypto-kms knows whether another attempt could lock an HSM. */
export async function checkRootKeyProtector(site: Installation): Promise<DoctorFinding[]> {
  const { root_key } = site.config;
  if (root_key === undefined) return [];
  if (root_key.tpm) {
    const hosts = filterReachable(site, listHostsRunningPart(site, 'crypto-kms'));
    return await Promise.all(hosts.map((host) => checkTpm(site, host)));
  }
  try {
    const vitals = await withNats(site, 'operator', (nats) => collectVitals(nats, VITALS_WAIT_MS));
    return evaluateUnwrapChecks(vitals);
  } catch (error) {
    return [{ check: 'root key', ok: false, detail: `cannot ask crypto-kms: ${getErrorMessage(error)}` }];
  }
}

async function checkTpm(site: Installation, host: string): Promise<DoctorFinding> {
  const check = `root key on ${host}`;
  const script = `for file in ${TPM_DIR}/root-key-*; do
  systemd-creds decrypt "$file" - >/dev/null; tr -d '\\n' <"$file"; echo
done`;
  try {
    const credentials = (await runOnHost(site, host, script)).split('\n');
    return { check, ...evaluateTpmBinding(credentials, site.config.root_key?.pcrs) };
  } catch (error) {
    const detail = `the TPM cannot decrypt it, so crypto-kms could not start: run ${REBIND_COMMAND} (${getErrorMessage(error)})`;
    return { check, ok: false, detail };
  }
}

/**
 * Warns about a key that is bound to a PCR that colonnade.yaml doesn't list.
 * @param credentials files from `systemd-creds encrypt`, which are in base64
 */
export function evaluateTpmBinding(
  credentials: readonly string[],
  configuredPcrs: readonly string[] = [],
): Omit<DoctorFinding, 'check'> {
  const unlisted = new Set(credentials.flatMap(parsePcrs)).difference(
    new Set([...configuredPcrs, UNUSED_PCR]),
  );
  if (unlisted.size === 0) return { ok: true, detail: 'the TPM can decrypt it' };
  const pcrs = [...unlisted].join(', ');
  const detail = `it is bound to PCR ${pcrs}, so a routine update can lock it: run ${REBIND_COMMAND}. To keep the binding, first add it to root_key.pcrs`;
  return { ok: true, warning: true, detail };
}

/** The PCR mask follows a 32-byte header and an IV, whose size is at offset 24 and is padded to a multiple of 8. */
function parsePcrs(credential: string): string[] {
  const bytes = Buffer.from(credential, 'base64');
  const mask = bytes.readUInt32LE(32 + 8 * Math.ceil(bytes.readUInt32LE(24) / 8));
  return Array.from({ length: 24 }, (_, pcr) => (mask & (1 << pcr) ? [String(pcr)] : [])).flat();
}

function evaluateUnwrapChecks(vitals: readonly Vitals[]): DoctorFinding[] {
  const findings = vitals.flatMap(({ host, root_key: lastCheck }): DoctorFinding[] => {
    if (lastCheck === undefined) return [];
    const check = `root key on ${host}`;
    if (lastCheck.state === 'ok')
      return [
        { check, ok: true, detail: `unwrap last worked at ${new Date(lastCheck.at_ms).toISOString()}` },
      ];
    const warning = lastCheck.state === 'warning';
    return [{ check, ok: warning, warning, detail: explainRootKeyCheck(lastCheck.state, lastCheck.cause) }];
  });
  if (findings.length > 0) return findings.sort((a, b) => a.check.localeCompare(b.check));
  return [
    {
      check: 'root key',
      ok: true,
      warning: true,
      detail: 'cannot be checked, because no crypto-kms answers or its regular checks are off',
    },
  ];
}
