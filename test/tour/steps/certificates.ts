import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { toPlain } from '@colonnade/value';
import type { TourInstallation } from '../installation.ts';
import { MissingProgram, type TourStep } from '../run-steps.ts';

const NAMESPACES = ['shop', 'billing'];
const STORE_SECRET_COMMAND = `kubectl -n dapp-ingress create secret generic ingress-tls --type kubernetes.io/tls \\
    --from-file tls.crt --from-file tls.key --from-file ca.crt \\
    --dry-run=client -o yaml | kubectl apply -f -`;
const INGRESS_TLS = '/apis/tls.dropapp.ru/v1alpha1/ingresstlses/common-tls';

type Condition = { type: string; status: string; reason: string };
type Status = { conditions: Condition[]; source: { fingerprint: string } };

export const certificatesStep: TourStep<TourInstallation> = {
  title: 'Certificate rotation in Kubernetes (tls-rotator)',
  async run({ narrator, shell, cluster, dir }) {
    if (cluster instanceof MissingProgram) throw cluster;
    const readStatus = async (): Promise<Status> => {
      const { value } = await cluster.call('GET', INGRESS_TLS);
      return (toPlain(value) as { status: Status }).status;
    };
    /** @returns the new certificate's serial number, once tls-rotator reports that it is everywhere */
    const issue = async (): Promise<string> => {
      await shell.run('./issue-certificate.sh');
      await shell.run(STORE_SECRET_COMMAND);
      const { serialNumber, fingerprint256 } = new X509Certificate(await readFile(path.join(dir, 'tls.crt')));
      await shell.waitUntil('tls-rotator to copy the certificate', async () => {
        const { conditions, source } = await readStatus();
        const isReady = conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
        return isReady && source.fingerprint === fingerprint256.replaceAll(':', '').toLowerCase();
      });
      return serialNumber;
    };
    const showCopy = (namespace: string, serial: string) =>
      shell.run(
        `kubectl -n ${namespace} get secret ingress-tls -o 'jsonpath={.data.tls\\.crt}' | base64 -d | openssl x509 -noout -serial`,
        serial,
      );

    narrator.say(
      'An IngressTLS tells tls-rotator to copy one certificate to the namespaces shop and billing.',
    );
    await shell.run('kubectl apply -f ingress-tls.yaml');
    await showCopy('shop', await issue());

    narrator.say('Renew the certificate in that one place, and both copies follow.');
    const renewed = await issue();
    for (const namespace of NAMESPACES) await showCopy(namespace, renewed);
    await shell.run('colonnade tls status', /^common-tls +True/mu);
    const degraded = (await readStatus()).conditions.find(({ type }) => type === 'Degraded');
    if (degraded?.status !== 'False') throw new Error(`common-tls is Degraded: ${degraded?.reason}`);
  },
};
